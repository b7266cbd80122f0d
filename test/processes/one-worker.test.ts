// Goal: a gateway with one worker is one light process. Method: real gateways, with a plugin that misbehaves on request.
// @module-tag slow
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasOneWorker } from '#cli/start/one-worker.ts'
import { REPORT_MS } from '#shared/base/bounds.ts'
import { eventually } from '../kit/until.ts'
import { call, Fleet } from './processes.ts'

const PLUGINS = ['--plugins', join(import.meta.dirname, 'custom-plugins/faults')]

/** Logs the delay of each timer that fires. */
const TIMER_LOG = `for (const name of ['setTimeout', 'setInterval']) {
  const start = globalThis[name]
  globalThis[name] = (run, ms, ...args) => start(() => (console.log('timer', ms), run(...args)), ms)
}`

let fleet: Fleet
let target = ''

beforeAll(async () => {
  fleet = new Fleet()
  target = await fleet.target('a')
})
afterAll(() => fleet.close())

async function faultyGateway(options: readonly string[] = [], env: NodeJS.ProcessEnv = {}) {
  const file = join(fleet.dir, `api-${fleet.gateways.length}.json`)
  const spec = {
    routes: [{ path: '/' }],
    plugins: { faulty: {} },
    upstream: { targets: [{ url: target }] },
  }
  await writeFile(file, JSON.stringify({ kind: 'Api', name: 'a', spec }))
  const gateway = await fleet.gateway(['--definitions', file, ...PLUGINS, ...options], [], env)
  await gateway.ready()
  return gateway
}

test.each([
  ['gateway start --workers 1', {}, true],
  ['gateway start --workers=1', { RAFTWAY_WORKERS: '2' }, true],
  ['gateway start', { RAFTWAY_WORKERS: '1' }, true],
  ['proxy 8080 http://localhost', {}, true],
  ['gateway start --workers 2', { RAFTWAY_WORKERS: '1' }, false],
  ['gateway start --workers=10', {}, false],
  ['server start', { RAFTWAY_WORKERS: '1' }, false],
])('"%s" with %o has one worker: %s', async (line, env, isOne) => {
  expect(await hasOneWorker(line.split(' '), env)).toBe(isOne)
})

describe('one worker', () => {
  let gateway: Awaited<ReturnType<typeof faultyGateway>>
  beforeAll(async () => {
    gateway = await faultyGateway()
  })

  test('runs in the main thread of the process that was started, with a small young generation', async () => {
    expect((await call(`${gateway.traffic}/in-main-thread`)).status).toBe(418)
    await expect.poll(() => gateway.output).toContain(`"pid":${gateway.pid},`)
    expect(await readFile(`/proc/${gateway.pid}/cmdline`, 'utf8')).toContain(
      '--max-semi-space-size=2',
    )
  })

  test('fails only the request whose plugin throws in a callback', async () => {
    expect((await call(`${gateway.traffic}/stray`)).status).toBe(500)
    expect((await call(gateway.traffic)).status).toBe(200)
  })

  test('ends after SIGTERM, although a plugin has left a timer', async () => {
    expect(await gateway.kill('SIGTERM')).toBe(0)
  })
})

test('a crash of the only worker ends the process with exit code 1', async () => {
  const gateway = await faultyGateway()
  await call(`${gateway.traffic}/crash`).catch(() => null)
  expect(await eventually('the gateway ends', () => gateway.exitCode)).toBe(1)
  await expect.poll(() => gateway.output).toContain('a bug outside of any request')
})

test('a plugin that cannot be loaded ends the start', async () => {
  const dir = join(fleet.dir, 'broken')
  await mkdir(join(dir, 'broken'), { recursive: true })
  await writeFile(join(dir, 'broken/plugin.mjs'), 'export const other = 1')
  const gateway = await fleet.gateway(['--plugins', dir, '--control', 'http://127.0.0.1:1'], [])
  expect(await eventually('the gateway ends', () => gateway.exitCode)).toBe(1)
  await expect.poll(() => gateway.output).toContain('must be the result of definePlugin()')
})

test("the operator's size of the young generation is kept, and a client that asks to close is not waited for", async () => {
  const gateway = await faultyGateway([], { NODE_OPTIONS: '--max-semi-space-size=16' })
  expect(await readFile(`/proc/${gateway.pid}/cmdline`, 'utf8')).not.toContain('semi-space')
  const port = Number(new URL(gateway.traffic).port)
  const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true })
  let response = ''
  socket.on('data', (bytes) => (response += bytes.toString()))
  socket.write('GET /last HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n')
  await once(socket, 'end')
  expect(response).toContain('"path":"/last"}')
  const metrics = await (await fetch(`${gateway.url}/metrics`)).text()
  expect(metrics).toContain('raftway_gateway_client_connections 0')
  socket.destroy()
})

test('an idle gateway wakes up only for its heartbeat', async () => {
  await fleet.form(1)
  const spec = { routes: [{ path: '/' }], upstream: { targets: [{ url: target }] } }
  await call(`${fleet.nodes[0]?.url}/v1/apis/a`, 'PUT', { spec })
  const hook = join(fleet.dir, 'timers.cjs')
  await writeFile(hook, TIMER_LOG)
  const gateway = await fleet.gateway([], fleet.nodes, { NODE_OPTIONS: `--require=${hook}` })
  await gateway.ready()
  expect((await call(gateway.traffic)).status).toBe(200)
  // The heartbeat and the checks fire together. Two such pairs in a row have no other timer between them.
  await expect.poll(() => gateway.output).toContain(`timer ${REPORT_MS}\n`.repeat(4))
})
