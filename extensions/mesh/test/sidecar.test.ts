// Goal: `raftway sidecar` needs only the port of its application, and runs that application from its first call to its last. Method: the
// command as processes, against a cluster in the test's process.
// @module-tag processes
import { existsSync } from 'node:fs'
import { appendFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { hasCode } from '#shared/process/files.ts'
import { raftway } from '#test/cli/terminal.ts'
import { freePort } from '#test/free-port.ts'
import { sendRaw } from '#test/gateway/support/raw-client.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { until } from '#test/kit/until.ts'
import { Command, LAUNCHER } from '#test/processes/command.ts'
import { TestMesh } from './test-mesh.ts'

/** It responds to /held only after SIGHUP. On SIGTERM, it makes a last call, and exits with 3. */
const SERVER = `
import { createServer } from 'node:http'
import { once } from 'node:events'
createServer(async ({ url }, response) => {
  if (url === '/held') await Promise.all([once(process, 'SIGHUP'), console.log('holding')])
  response.end(JSON.stringify({ name: process.env.PORT }))
}).listen(process.env.PORT, '127.0.0.1')
process.on('SIGTERM', async () => {
  console.log('last call:', (await fetch('http://payments/')).status)
  process.exit(3)
})`

let mesh: TestMesh
beforeAll(async () => {
  mesh = await TestMesh.start()
  await mesh.addService('payments', { callers: ['orders'] })
  await mesh.addSidecar('payments')
  const spec = { groups: ['orders'], callers: ['web'], routes: [{ path: '/' }], upstream: 'app' }
  await mesh.putApi('orders', spec)
  await mesh.whenReady('payments', 1)
})
afterAll(() => mesh.close())

async function startSidecar(folder: string, words: readonly string[]): Promise<Command> {
  const env = [
    `RAFTWAY_CONTROL=${mesh.cluster.url(0)}`,
    `RAFTWAY_TOKEN=${await mesh.tokenOf('orders')}`,
  ]
  const line = [...env, process.execPath, LAUNCHER, 'sidecar', 'orders', ...words]
  const command = new Command('sh', ['-c', 'umask 022; exec env "$@"', 'sh', ...line], folder)
  onTestFinished(async () => {
    if (command.process.kill(0)) command.signalGroup('SIGKILL')
    await command.ended
  })
  return command
}

async function listReplicas() {
  return (await mesh.services()).find(({ name }) => name === 'orders')?.replicas ?? []
}

test('replicas differ only in --app, drain before their application stops, and keep their name and address', async () => {
  const folder = temporaryFolder()
  await writeFile(join(folder, 'server.mjs'), SERVER)
  const [port, otherPort] = [await freePort(), await freePort()]
  const run = ['--', process.execPath, 'server.mjs']
  const first = await startSidecar(folder, ['--app', String(port), ...run])
  const other = await startSidecar(folder, ['--app', String(otherPort)])
  const web = await mesh.addSidecar('web')
  await other.says(/the application is not ready/)
  await mesh.whenReady('orders', 1)
  const before = (await listReplicas()).find(({ ready }) => ready)
  const dataDir = join(folder, '.raftway', `sidecar-orders-${port}`)
  expect((await raftway(['gateway', 'reload', '--data-dir', dataDir])).said).toContain(
    'it runs its application',
  )
  const twin = ['sidecar', 'orders', '--app', String(port), '--data-dir', dataDir]
  expect(await raftway(twin)).toMatchObject({
    exit: 4,
    said: expect.stringContaining('already running'),
  })

  const held = web.call('http://orders/held')
  await first.says(/holding/)
  await mesh.addApplication('other', otherPort)
  await mesh.whenReady('orders', 2)
  first.process.kill('SIGTERM')
  const meshPort = Number(before?.address.split(':').at(-1))
  await until('the mesh port to close', () =>
    sendRaw(meshPort, 'x').then(
      () => false,
      (error: unknown) => hasCode(error, 'ECONNREFUSED'),
    ),
  )
  await mesh.whenReady('orders', 1)
  first.process.kill('SIGHUP')
  expect((await held).status).toBe(200)
  expect((await first.ended).code).toBe(3)
  expect(first.out).toContain('last call: 200')
  expect((await web.call('http://orders/')).echo.name).toBe('other')

  await startSidecar(folder, ['--app', String(port), ...run])
  await mesh.whenReady('orders', 2)
  expect(await listReplicas()).toContainEqual(before)
})

test('a sidecar that has reused its ports can be reloaded, and reads --config again', async () => {
  const folder = temporaryFolder()
  const file = join(folder, 'sidecar.yaml')
  await writeFile(file, `app: ${await freePort()}\ndata-dir: data\n`)
  const first = await startSidecar(folder, ['--config', file])
  await first.says(/"listening"/)
  await until(() => existsSync(join(folder, 'data', 'ports')))
  first.process.kill('SIGTERM')
  await first.ended
  await (await startSidecar(folder, ['--config', file])).says(/"listening"/)
  const reload = () =>
    raftway(['gateway', 'reload', '--data-dir', join(folder, 'data'), '-o', 'json'])
  const { out, said } = await reload()
  expect(said).toBe('')
  onTestFinished(() => void process.kill(JSON.parse(out).pid, 'SIGKILL'))
  await appendFile(file, 'name: another\n')
  expect((await reload()).said).toContain('a reload cannot change name')
})

test('a job can call at once, gets its own arguments and no token, and ends its sidecar with its exit code', async () => {
  const folder = temporaryFolder()
  const script = `console.log((await fetch('http://payments/')).status, process.argv.slice(2).join(), process.env.RAFTWAY_TOKEN, process.umask().toString(8)); process.exit(42)`
  await writeFile(join(folder, 'job.mjs'), script)
  const job = await startSidecar(folder, [
    '--',
    process.execPath,
    'job.mjs',
    '--help',
    '--plugins=x',
  ])
  expect((await job.ended).code).toBe(42)
  expect(job.out).toBe('200 --help,--plugins=x undefined 22\n')
  expect(existsSync(join(folder, '.raftway'))).toBe(false)
})

test('a gateway without an application quarantines `upstream: app`, and has no address with --http off', async () => {
  const { options } = await mesh.addSidecar('plain', { http: 'off', status: ':0' })
  const spec = { groups: ['plain'], routes: [{ path: '/' }], upstream: 'app' }
  await mesh.admin('PUT /v1/apis/plain?wait=applied', { spec })
  const { items } = (await mesh.admin('GET /v1/gateways')).body
  const quarantined = [
    expect.objectContaining({ reason: expect.stringContaining('Start it with --app PORT') }),
  ]
  expect(items).toContainEqual(
    expect.objectContaining({ name: options.name, http: null, quarantined }),
  )
})

test('no Upstream can be named app', async () => {
  const spec = { targets: [{ url: 'http://10.0.0.1' }] }
  expect((await mesh.admin('PUT /v1/upstreams/app', { spec })).text).toContain(
    'is reserved for the application of a sidecar',
  )
})

test('a team can use the application in its own group, but in a shared one it needs the target app', async () => {
  const write = async (
    name: string,
    group: string,
    targets: readonly string[],
  ): Promise<number> => {
    const token = await mesh.addTeam(name, { groups: [group], hosts: [`${name}.test`], targets })
    const spec = {
      groups: [group],
      hosts: [`${name}.test`],
      routes: [{ path: '/' }],
      upstream: 'app',
    }
    return (await mesh.admin(`PUT /v1/apis/${name}`, { spec }, token)).status
  }
  expect([
    await write('a', 'a', []),
    await write('b', 'default', ['app']),
    await write('c', 'default', ['c.test']),
  ]).toEqual([201, 201, 422])
})

test.each([
  ['orders', 'specify the port of the application with --app PORT'],
  ['Orders --app 3000', 'a service name has 1 to 63 characters'],
  ['orders --app http://localhost:3000/api', '--app: must be a port, or a URL without a path'],
  ['orders --app 3000 node', 'put -- before a command to run'],
])('"raftway sidecar %s" is a usage error', async (line, reason) => {
  expect(await raftway(['sidecar', ...line.split(' ')])).toMatchObject({
    exit: 2,
    said: expect.stringContaining(reason),
  })
})
