// Goal: `raftway gateway reload` replaces the process, and neither clients nor nodes notice. Method: real processes, with clients
// that open a new connection for every request on every kind of port.
// @module-tag processes
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { get } from 'node:http'
import { get as getSecurely } from 'node:https'
import { connect } from 'node:net'
import { join } from 'node:path'
import { request } from 'undici'
import { expect, test } from 'vitest'
import { WebSocket } from 'ws'
import { freePort } from '../free-port.ts'
import { eventually, until } from '../kit/until.ts'
import { isGone, LAUNCHER, pasteWell } from './command.ts'
import { call, Process } from './processes.ts'
import {
  admin,
  fleet,
  prepareReloads,
  reload,
  shop,
  standalone,
  started,
  target,
  tryReload,
  yaml,
} from './reloads.ts'

prepareReloads()

/** Requests each URL without pause, on a new connection each time. */
function connectOften(urls: readonly string[]) {
  const failures: string[] = []
  const counts = new Map(urls.map((url) => [url, 0]))
  const stopping = new AbortController()
  const visit = (url: string) =>
    new Promise<void>((resolve, reject) => {
      const options = { agent: false, rejectUnauthorized: false }
      const send = url.startsWith('https') ? getSecurely : get
      send(url, options, (response) => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`))
        response.on('error', reject).on('end', resolve).resume()
      }).on('error', reject)
    })
  const clients = [...urls, ...urls].map(async (url) => {
    while (!stopping.signal.aborted) {
      await visit(url).catch((error: unknown) => failures.push(`${url}: ${String(error)}`))
      counts.set(url, (counts.get(url) ?? 0) + 1)
    }
  })
  return {
    /** Waits for some more requests to each URL. */
    async more(): Promise<void> {
      const before = new Map(counts)
      await until(() => urls.every((url) => counts.get(url)! > before.get(url)! + 30))
    },
    async stop(): Promise<readonly string[]> {
      stopping.abort()
      await Promise.all(clients)
      return failures
    },
  }
}

/** The inodes of the sockets that listen on these ports. Only Linux lists them. */
async function listeningSockets(ports: readonly number[]): Promise<readonly string[]> {
  if (process.platform !== 'linux') return []
  const rows = (await readFile('/proc/net/tcp', 'utf8'))
    .split('\n')
    .map((row) => row.trim().split(/ +/))
  const found = rows.filter(
    ([, local = '', , state]) =>
      state === '0A' && ports.includes(Number.parseInt(local.slice(9), 16)),
  )
  return [...new Set(found.map((row) => row[9] ?? ''))].toSorted()
}

test.for([1, 2])(
  'with %i workers, reloads pass on every socket, and no connection fails',
  async (workers) => {
    const [https, listener, stream] = [await freePort(), await freePort(), await freePort()]
    await pasteWell(
      'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a -addext subjectAltName=DNS:a -keyout k -out c; cat c k > pair.pem',
      fleet.dir,
    )
    const tcp = { targets: [{ url: `tcp://${target.address}` }] }
    const gateway = await standalone(
      [
        shop(),
        { kind: 'Listener', name: 'extra', spec: { port: listener, protocol: 'http' } },
        { kind: 'Stream', name: 'raw', spec: { port: stream, upstream: tcp } },
      ],
      `--drain 3600s --workers ${workers} --https 127.0.0.1:${https} --https-certificate ${fleet.dir}/pair.pem --stream-host 127.0.0.1 --listener-ports ${listener} --stream-ports ${stream}`.split(
        ' ',
      ),
    )
    const urls = [gateway.traffic, `${gateway.url}/readyz`, `https://127.0.0.1:${https}`]
    urls.push(`http://127.0.0.1:${listener}`, `http://127.0.0.1:${stream}`)
    const ports = urls.map((url) => Number(new URL(url).port))
    const sockets = await listeningSockets(ports)
    const clients = connectOften(urls)
    const events = await request(`${gateway.traffic}/events`, { reset: true })
    await clients.more()

    const second = await reload(gateway)
    await clients.more()
    await reload(gateway)
    await until('the second process ends', () => isGone(second))
    expect(gateway.isRunning).toBe(true)
    target.endStreams()
    expect(await events.body.text()).toBe('data: first\n\ndata: last\n\n')
    await until('the first process ends', () => !gateway.isRunning)
    expect(gateway.exitCode).toBe(0)
    await clients.more()
    expect(await clients.stop()).toEqual([])
    expect(await listeningSockets(ports)).toEqual(sockets)
    expect(gateway.output).not.toMatch(/"level":"(warn|error)"|Warning/)
  },
)

test('a reload runs the program that is installed now, and the old process stays if that one fails', async () => {
  const program = join(fleet.dir, 'raftway.mjs')
  const working = `await import(${JSON.stringify(LAUNCHER)})`
  await writeFile(program, working)
  fleet.launcher = program
  await fleet.form(1)
  await admin('apply -f -', yaml([shop()]))
  const gateway = await started(await fleet.gateway())
  const clients = connectOften([gateway.traffic, `${gateway.url}/readyz`])

  await writeFile(program, 'process.exit(3)')
  expect(await tryReload(gateway)).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/exit code 3[^]*keeps serving/),
  })
  // The old process saves its config again.
  await admin('apply --wait -f -', yaml([shop({ routes: [{ path: '/' }, { path: '/later' }] })]))
  const saved = join(gateway.dataDir, 'last-good.json')
  await eventually('the save', async () => (await readFile(saved, 'utf8')).includes('/later'))

  await fleet.nodes[0]?.kill('SIGKILL')
  const forgetful = `fs.rmSync('${saved}')`
  await writeFile(program, `import fs from 'node:fs'\n${forgetful}\n${working}`)
  expect(await tryReload(gateway)).toMatchObject({
    exit: 1,
    said: expect.stringContaining('no config'),
  })

  await writeFile(program, working)
  await reload(gateway)
  await until('the old process ends', () => !gateway.isRunning)
  await clients.more()
  expect(await clients.stop()).toEqual([])
})

test('a reload reads the file of --config again, and fails if it cannot apply it', async () => {
  const file = join(fleet.dir, 'gateway.yaml')
  await mkdir(join(fleet.dir, 'empty'))
  await writeFile(file, `plugins: ${fleet.dir}/empty`)
  const gateway = await standalone([shop()], ['--config', file])

  await writeFile(file, `https: 127.0.0.1:${await freePort()}`)
  expect((await tryReload(gateway)).said).toContain('a reload cannot change https: restart')
  await writeFile(file, `plugins: ${fleet.dir}/missing`)
  expect((await tryReload(gateway)).exit).toBe(1)
  await until('the reason', () => gateway.output.includes(`${fleet.dir}/missing`))

  await writeFile(file, 'access-log: stdout')
  await reload(gateway)
  await until('the old process ends', () => !gateway.isRunning)
  expect(await (await request(gateway.traffic)).body.text()).toBe('ok')
  await until('its record', () => gateway.output.includes('"status":200'))
  expect(gateway.output).toContain('{"level":"info",')
})

test('nodes see one connected gateway, and a revocation reaches the streams of the old process', async () => {
  await fleet.form(1)
  await admin('apply -f -', yaml([shop({ plugins: { 'key-auth': {} } })]))
  await admin('consumer create alice')
  const headers = { 'x-api-key': (await admin('key create alice --name laptop')).trim() }
  const gateway = await started(await fleet.gateway())
  const listed = async () => (await call(`${fleet.nodes[0]?.url}/v1/gateways`)).body['items']
  const events = await request(`${gateway.traffic}/events`, { headers })
  const ending = events.body.text().catch(() => 'cut off')

  await reload(gateway)
  await admin('key revoke alice laptop --wait')
  expect(await ending).toBe('cut off')
  await until('the old process ends', () => !gateway.isRunning)
  expect(await listed()).toMatchObject([{ name: 'gw1', connected: true }])
  await admin('apply --wait -f -', yaml([shop()]))
  expect(await (await request(gateway.traffic)).body.text()).toBe('ok')
})

test('a WebSocket that outlasts the drain is closed with 1001, and nothing counts as a failure', async () => {
  const options = ['--drain', '4s', '--access-log', 'stdout']
  const gateway = await standalone([shop()], options)
  const socket = new WebSocket(gateway.traffic.replace('http', 'ws'))
  await once(socket, 'open')
  const closed = once(socket, 'close')
  await reload(gateway)
  socket.on('message', (data) => socket.send(data)).send(Buffer.alloc(200_000))
  expect((await closed)[0]).toBe(1001)
  await until('the old process ends', () => !gateway.isRunning)
  expect(gateway.exitCode).toBe(0)
  await until('its record', () => gateway.output.includes('"status":101'))
  expect(gateway.output).not.toContain('GATEWAY_STOPPING')
})

test('a data directory with a long path works, and without a gateway the command names the remedy', async () => {
  const dataDir = join(fleet.dir, 'long'.repeat(30))
  const dir = join(fleet.dir, 'all.yaml')
  await writeFile(dir, yaml([shop()]))
  const args = `gateway start --definitions ${dir} --http 127.0.0.1:0 --status 127.0.0.1:0 --workers 2 --data-dir ${dataDir}`
  const gateway = new Process('gw', '', dataDir, args.split(' '))
  fleet.gateways.push(Object.assign(gateway, { traffic: '' }))
  gateway.start()
  const [, port] = await until(() => /"httpPort":(\d+).*"listening"/.exec(gateway.output))
  const pid = await reload(gateway)
  await until('the old process ends', () => !gateway.isRunning)
  expect(await (await request(`http://127.0.0.1:${port}`)).body.text()).toBe('ok')
  process.kill(pid, 'SIGTERM')
  await until('the new process ends', () => isGone(pid))
  expect(existsSync(join(dataDir, 'reload.sock'))).toBe(false)
  expect(await tryReload(gateway)).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/no gateway is running in .*--data-dir/),
  })
})

test('with --share-port, a process takes no connection until it has a config', async () => {
  await fleet.addFounders(1, [])
  const gateway = await fleet.gateway(['--share-port'])
  await until('the start is complete', () => gateway.output.includes('"listening"'))
  await expect(request(gateway.traffic)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  fleet.nodes[0]?.start()
  await gateway.ready()
  expect((await call(gateway.traffic)).status).toBe(404)
})

test('on SIGINT, which a restart sends, endless streams do not keep the port closed, and other requests finish', async () => {
  const gateway = await standalone([shop()], ['--drain', '3600s'])
  const events = await request(`${gateway.traffic}/events`)
  const completion = await request(`${gateway.traffic}/events`, { method: 'POST', body: '{}' })
  const socket = new WebSocket(gateway.traffic.replace('http', 'ws'))
  await once(socket, 'open')
  const closed = once(socket, 'close')
  const stopped = gateway.kill('SIGINT')
  await expect(events.body.text()).rejects.toThrow(/./)
  expect((await closed)[0]).toBe(1001)
  target.endStreams()
  expect(await completion.body.text()).toBe('data: first\n\ndata: last\n\n')
  expect(await stopped).toBe(0)
})

test('an idle connection gets a response from the old process, and is told to close', async () => {
  const gateway = await standalone([shop()], ['--drain', '3600s'])
  const { port } = new URL(gateway.traffic)
  const socket = connect(Number(port), '127.0.0.1').setEncoding('utf8')
  const exchange = async (): Promise<string> => {
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
    const [answer] = await Promise.race([once(socket, 'data'), once(socket, 'close')])
    return String(answer)
  }
  expect(await exchange()).not.toMatch(/connection: close/i)
  await reload(gateway)
  const reloadedMs = Date.now()
  await until('a stop would have closed it', () => Date.now() > reloadedMs + 2_000)
  expect(await exchange()).toMatch(/^HTTP\/1.1 200[^]*connection: close/i)
  await until('the first process ends', () => !gateway.isRunning)
})

test('a reload is not a restart for --stored-config-max-age', async () => {
  await fleet.form(1)
  await admin('apply -f -', yaml([shop()]))
  const gateway = await started(await fleet.gateway(['--stored-config-max-age', '1s']))
  await fleet.nodes[0]?.kill('SIGKILL')
  const cutOffMs = Date.now()
  await until('the config is older than the limit', () => Date.now() > cutOffMs + 1_000)
  await reload(gateway)
  await reload(gateway)
  expect((await request(gateway.traffic, { reset: true })).statusCode).toBe(200)
})
