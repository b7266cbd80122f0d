// Goal: an operator's plugin can own a service and per-request state, and can fail over, as built-in plugins do. Method: the plugin
// `standby` in a gateway process with two workers.
// @module-tag processes
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { connect, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startTarget } from '../gateway/support/target.ts'
import { ROOT } from './command.ts'
import { Fleet } from './processes.ts'

const PLUGINS = join(ROOT, 'test/processes/custom-plugins/services')

let fleet: Fleet
let gateway: Awaited<ReturnType<Fleet['gateway']>>
let targets: Awaited<ReturnType<typeof startTarget>>[]
let file: string
/** A gRPC server that never responds. */
const silent = createServer().on('stream', (stream) => stream.on('error', () => {}))
let sent = 0

beforeAll(async () => {
  targets = [
    await startTarget((request, response) => {
      const status = Number(request.url?.split('/')[2]?.slice(0, 3))
      if (status === 0) request.socket.destroy()
      else void text(request).then(() => response.writeHead(status).end('first'))
    }),
    await startTarget(
      (request, response) => void text(request).then((body) => response.end(`spare${body}`)),
    ),
  ]
  const [first, spare] = targets.map(({ url }) => ({
    targets: [{ url }],
    retries: { attempts: 0 },
  }))
  const routes = [undefined, 'throws', 'loops'].map((fault) => ({
    path: `/${fault ?? 'a'}/`,
    plugins: { standby: { upstream: 'spare', fault } },
  }))
  await once(silent.listen(0, '127.0.0.1'), 'listening')
  const grpc = {
    protocol: 'http2',
    targets: [{ url: `http://127.0.0.1:${(silent.address() as AddressInfo).port}` }],
  }
  const more = [
    {
      path: '/grpc/',
      upstream: grpc,
      plugins: { buffer: { bytesMax: 100 }, standby: { upstream: 'spare' } },
    },
    { path: '/cached/', plugins: { cache: {}, standby: { upstream: 'spare' } } },
    { path: '/mcp/', plugins: { standby: { upstream: 'tools' } } },
  ]
  fleet = new Fleet()
  file = join(fleet.dir, 'definitions.json')
  await writeFile(
    file,
    JSON.stringify([
      { kind: 'Upstream', name: 'spare', spec: spare },
      { kind: 'Upstream', name: 'tools', spec: { ...spare, mcp: true } },
      { kind: 'Api', name: 'a', spec: { routes: [...routes, ...more], upstream: first } },
    ]),
  )
  gateway = await fleet.gateway(['--definitions', file, '--plugins', PLUGINS, '--workers', '2'])
  await mkdir(gateway.dataDir, { recursive: true })
  await gateway.ready()
})

afterAll(async () => {
  await fleet.close()
  silent.close()
  for (const target of targets) await target.close()
})

async function send(path: string, init: RequestInit = {}) {
  sent += 1
  const response = await fetch(gateway.traffic + path, {
    ...init,
    headers: { connection: 'close' },
  })
  const seen = JSON.parse(response.headers.get('x-seen') ?? '{}') as {
    total: number
    worker: number
    failures: string[]
  }
  return { status: response.status, body: await response.text(), ...seen }
}

test('all workers and the supervisor share the memory of a service', async () => {
  const workers = new Set<number>()
  while (workers.size < 2) {
    const { total, worker } = await send('/a/200')
    expect(total).toBe(sent)
    workers.add(worker)
  }
})

test.each([
  ['503', '503'],
  ['429', '429'],
  ['000', 'UPSTREAM_UNREACHABLE'],
])('attemptFailed sends a request that got %s to another upstream', async (status, failure) => {
  expect(await send(`/a/${status}`)).toMatchObject({
    status: 200,
    body: 'spare',
    failures: [failure],
  })
})

test('attemptFailed is not called for other errors, or after a streamed body was sent', async () => {
  expect(await send('/a/404')).toMatchObject({ status: 404, failures: [] })
  expect(await send('/a/503', { method: 'POST', body: 'x' })).toMatchObject({
    status: 503,
    failures: [],
  })
})

test('the client gets the failure if attemptFailed throws or never gives up', async () => {
  expect(await send('/throws/503')).toMatchObject({ status: 503, body: 'first' })
  expect(await send('/loops/503')).toMatchObject({ status: 503, failures: Array(16).fill('503') })
})

test('upstreamHead can replace the response of a target', async () => {
  expect(await send('/a/418')).toMatchObject({
    status: 502,
    body: expect.stringContaining('TEAPOT'),
  })
})

test('upstreamHead and attemptFailed also run when the cache calls the target', async () => {
  expect(await send('/cached/418')).toMatchObject({ status: 502 })
  expect(await send('/cached/503')).toMatchObject({ status: 200, body: 'spare', failures: ['503'] })
})

test("a gRPC call does not fail over after the client's deadline", async () => {
  sent += 1
  const session = connect(gateway.traffic)
  const head = {
    ':method': 'POST',
    ':path': '/grpc/Call',
    'content-type': 'application/grpc',
    'grpc-timeout': '50m',
  }
  const [headers] = await once(session.request(head).end(Buffer.alloc(5)), 'response')
  session.destroy()
  // The spare upstream speaks no gRPC, so a failover would end in another status.
  expect(headers['grpc-status']).toBe('4')
})

test('a request cannot fail over to an MCP server, whose checks it has not passed', async () => {
  expect(await send('/mcp/503')).toMatchObject({ status: 503, body: 'first' })
})

test('a service that cannot share its data, or does not close, does not keep the process alive', async () => {
  const start = (STANDBY: string) =>
    fleet.gateway(['--definitions', file, '--plugins', PLUGINS], [], { STANDBY })
  const broken = await start('uncloneable')
  await expect.poll(() => broken.isRunning).toBe(false)
  expect(broken.output).toMatch(/the service of the plugin \\?"standby\\?" cannot start/)
  const hanging = await start('hangs')
  await mkdir(hanging.dataDir, { recursive: true })
  await hanging.ready()
  expect(await hanging.kill('SIGTERM')).toBe(0)
  expect(hanging.output).toMatch(/"plugin":"standby".*did not close/)
})

test('a subrequest reaches a named upstream', async () => {
  expect(await send('/a/200?ask')).toMatchObject({ status: 200, body: 'sparesub' })
})

test('an exception in a service fails at most one request', async () => {
  expect(await send('/a/200?fail')).toMatchObject({ status: 500 })
  expect(await send('/a/200?uncloneable')).toMatchObject({ status: 500 })
  expect(await send('/a/200')).toMatchObject({ status: 200, total: sent })
  await expect
    .poll(() => gateway.output)
    .toMatch(/planted in a worker[^]*planted in the supervisor/)
})

test('a service is closed after the last request', async () => {
  await gateway.kill('SIGTERM')
  expect(await readFile(join(gateway.dataDir, 'total'), 'utf8')).toBe(String(sent))
})
