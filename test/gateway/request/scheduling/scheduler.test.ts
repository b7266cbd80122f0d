// Goal: an API whose plugin blocks the worker delays other APIs and callers by a few steps, not by its whole backlog. Method: a plugin
// that blocks in each kind of phase. Tests count its steps, so they do not depend on the speed of the machine.
// @module-tag slow
import '#test/kit/test-plugins.ts'
import { constants } from 'node:http2'
import { connect } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { prometheusText } from '#gateway/base/metrics/prometheus.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import type { CompiledPlugin, PluginSite } from '#gateway/request/phases/plugin.ts'
import { loadPluginCode } from '#gateway/request/phases/code.ts'
import { until } from '#test/kit/until.ts'
import { api, targets } from '../../support/definitions.ts'
import { connectHttp2, fetchHttp2 } from '../../support/http2-client.ts'
import { startImpatientWorker } from '../../support/one-worker.ts'
import { startTarget } from '../../support/target.ts'

const BACKLOG = 30
/** The APIs of one team. */
const MANY = Array.from({ length: 20 }, (_, at) => `many-${at}`)
const CELL = new Int32Array(new SharedArrayBuffer(4))

/** Blocks the thread like a computation, but uses no processor time. */
type Block = (context: RequestContext) => undefined
type Plugin = (block: Block, site: PluginSite) => CompiledPlugin

const whole = (block: Block) => (context: RequestContext) => ({
  bytesMax: 1_000,
  whole: (body: Buffer) => block(context) ?? body,
})
const inCheck: Plugin = (block) => ({ request: block })
const inResponseHead: Plugin = (block) => ({
  response: (context) => block(context),
})
const inRequestBody: Plugin = (block) => ({ requestBody: whole(block) })
const inResponseBody: Plugin = (block) => ({ responseBody: whole(block) })

const PLUGINS: Readonly<Record<string, Plugin>> = {
  'a check': inCheck,
  'a check, after an await': (block) => ({
    request: (context) => Promise.resolve(context).then(block),
  }),
  'the request body': inRequestBody,
  'the response body': inResponseBody,
  'the response head, which cannot wait': inResponseHead,
  'work that it schedules after I/O': (block, { schedule }) => ({
    request: (context) =>
      new Promise(setImmediate).then(() => schedule(context, 0, () => block(context))),
  }),
}

async function start(plugin: Plugin, stepMs = 4) {
  /** The API and the caller of each step. */
  const steps: string[] = []
  /** `extraMs`: the clock advances by this much in the next step of the API `busy`. */
  const hooks = { stepMs, extraMs: 0, onStep: (): void => {} }
  let skippedMs = 0
  const block: Block = ({ route, exchange }) => {
    steps.push(`${route?.api} ${exchange.clientAddress}`)
    Atomics.wait(CELL, 0, 0, hooks.stepMs)
    if (route?.api === 'busy') [skippedMs, hooks.extraMs] = [skippedMs + hooks.extraMs, 0]
    hooks.onStep()
  }
  const pluginCode = new Map(await loadPluginCode()).set('test-code', (_options, site) =>
    plugin(block, site),
  )
  const target = await startTarget((request, response) =>
    request.resume().on('end', () => response.end('ok')),
  )
  const plugins = { 'test-code': {} }
  const worker = await startImpatientWorker(
    { pluginCode, now: () => performance.now() + skippedMs },
    ...['busy', 'other'].map((name) => api(name, `/${name}`, targets(target.url), { plugins })),
    ...MANY.map((name) => ({
      ...api(name, `/${name}`, targets(target.url), { plugins }),
      team: 'many',
    })),
    api('plain', '/plain', targets(target.url)),
    api('public', '/public', targets(target.url), {
      plugins: { ...plugins, 'test-key': {}, 'test-login': { anonymous: 'guest' } },
    }),
    { kind: 'Consumer', name: 'guest', spec: {} },
  )
  onTestFinished(
    async () => void (await Promise.all([worker.stop({ drainMs: 0 }), target.close()])),
  )
  const open = async (localAddress = '127.0.0.1') => {
    const socket = connect({ host: '127.0.0.1', port: worker.port, localAddress })
    const session = await connectHttp2(worker.url, socket)
    onTestFinished(() => session.destroy())
    const send = (path: string, method = 'PUT') =>
      fetchHttp2(session, { ':method': method, ':path': path }, 'body')
    const flood = (path: string, count: number, method = 'PUT') =>
      Promise.all(Array.from({ length: count }, () => send(path, method)))
    return { session, send, flood }
  }
  /** Calls `act` during the first step from now on. Resolves with its result, and with the steps that ran until then. */
  const meanwhile = <T>(act: () => Promise<T>) =>
    new Promise<{ result: T; waited: number }>((resolve) => {
      hooks.onStep = () => {
        hooks.onStep = () => {}
        const before = steps.length
        resolve(act().then((result) => ({ result, waited: steps.length - before })))
      }
    })
  return { worker, steps, hooks, open, meanwhile }
}

test.each(Object.entries(PLUGINS))(
  'other APIs do not wait for a backlog in %s',
  async (_name, plugin) => {
    const { open, meanwhile, worker, steps } = await start(plugin)
    const [flooder, neighbour] = [await open(), await open()]
    // Opens the connections to the target, and shows what the plugin costs.
    await Promise.all([
      flooder.flood('/busy', BACKLOG),
      neighbour.send('/plain'),
      neighbour.send('/other'),
    ])
    for (const path of ['/plain', '/other']) {
      const [{ result, waited }, all] = await Promise.all([
        meanwhile(() => neighbour.send(path)),
        flooder.flood('/busy', BACKLOG),
      ])
      expect(new Set([result, ...all].map(({ status }) => status))).toEqual(new Set([200]))
      expect(waited).toBeLessThan(BACKLOG / 2)
    }
    const gauges = {
      revision: 1,
      swaps: 0,
      workers: 1,
      workerRestarts: 0,
      routes: 1,
      quarantined: 0,
      alarms: 0,
    }
    const text = prometheusText(worker.metricsMemory, {
      ...gauges,
      version: '',
      group: '',
      isConnected: true,
      recordsLost: 0,
    })
    const seconds = Number(
      /plugin_seconds_total\{api="busy",plugin="test-code"\} (\S+)/.exec(text)?.[1],
    )
    // The first backlog may have run before its cost was known.
    expect(seconds).toBeGreaterThan(0.003 * (steps.length - BACKLOG - 2))
  },
)

test.each([
  ['without authentication', '/busy', inCheck],
  ['with an anonymous Consumer', '/public', inRequestBody],
])(
  'within an API %s, another caller does not wait for the backlog',
  async (_name, path, plugin) => {
    const { open, meanwhile } = await start(plugin)
    const [flooder, neighbour] = [await open(), await open('127.0.0.2')]
    await flooder.flood(path, BACKLOG)
    const [{ waited }] = await Promise.all([
      meanwhile(() => neighbour.send(path)),
      flooder.flood(path, BACKLOG),
    ])
    expect(waited).toBeLessThan(BACKLOG / 2)
  },
)

test('one very long step does not cause a 503 in another API', async () => {
  const { open, meanwhile, hooks } = await start(inCheck)
  const { flood, send } = await open()
  await Promise.all([flood('/other', BACKLOG), send('/busy')])
  hooks.extraMs = 3_000
  const [{ result }, others] = await Promise.all([
    meanwhile(() => send('/busy')),
    flood('/other', BACKLOG),
  ])
  expect(new Set([result, ...others].map(({ status }) => status))).toEqual(new Set([200]))
})

test('work that has accumulated since the last request does not cause a 503 in an idle worker', async () => {
  const { open, hooks } = await start(inResponseHead)
  const { flood, send } = await open()
  // Like the filter of a tunnel or a stream that has been open for hours.
  hooks.extraMs = 20_000
  await send('/busy')
  const responses = await flood('/busy', 10)
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200]))
})

test.each([inCheck, inRequestBody, inResponseBody])(
  'work for clients that have left is dropped (%#)',
  async (plugin) => {
    const { open, meanwhile, steps, worker } = await start(plugin)
    const { flood, session } = await open()
    await flood('/busy', BACKLOG)
    const cancelled = meanwhile(() =>
      Promise.resolve(session.destroy(undefined, constants.NGHTTP2_CANCEL)),
    )
    for (let sent = 0; sent < BACKLOG; sent++)
      session
        .request({ ':method': 'PUT', ':path': '/busy' })
        .on('error', () => {})
        .end('body')
    await cancelled
    await until('all requests have ended', () => worker.allRecords().length === 2 * BACKLOG)
    expect(steps.length).toBeLessThan(1.5 * BACKLOG)
    const outcomes = worker.allRecords().map(({ outcome }) => outcome)
    expect(new Set(outcomes)).toEqual(new Set(['ok', 'cancelled']))
  },
)

test('only the caller that causes an overload gets 503, and no processed POST does', async () => {
  const { open, meanwhile, worker, hooks } = await start(inResponseBody)
  const [flooder, neighbour] = [await open(), await open('127.0.0.2')]
  await flooder.flood('/busy', BACKLOG)
  hooks.stepMs = 250
  const [{ result }, reads, writes] = await Promise.all([
    meanwhile(() => Promise.all([neighbour.send('/busy'), neighbour.send('/other')])),
    flooder.flood('/busy', 12),
    flooder.flood('/busy', 2, 'POST'),
  ])
  expect([...result, ...writes].map(({ status }) => status)).toEqual([200, 200, 200, 200])
  const refused = reads.filter(({ status }) => status !== 200)
  expect(refused).not.toEqual([])
  for (const response of refused)
    expect(response).toMatchObject({ status: 503, headers: { 'retry-after': '1' } })
  expect(worker.allRecords().find(({ status }) => status === 503)).toMatchObject({
    code: 'OVERLOADED',
    reason: expect.stringContaining('more processor time'),
  })
})

test('the API whose waiting requests hold the most memory gets 503', async () => {
  let arrived = 0
  const all = Promise.withResolvers<void>()
  const { open, worker } = await start(
    (block, { schedule }) => ({
      async request(context) {
        // The first two show what the step costs.
        if (++arrived > 2) await (arrived === 8 ? all.resolve() : all.promise)
        return schedule(context, 16_000_000, () => block(context))
      },
    }),
    20,
  )
  const { flood, send } = await open()
  await Promise.all([send('/busy'), send('/other')])
  const [busy, other] = await Promise.all([flood('/busy', 5), send('/other')])
  expect([other.status, busy.map(({ status }) => status).toSorted((a, b) => a - b)]).toEqual([
    200,
    [200, 200, 200, 503, 503],
  ])
  expect(worker.allRecords().find(({ status }) => status === 503)?.reason).toContain('memory')
})

test('a team with many APIs gets no more turns than a team with one', async () => {
  const { open, steps } = await start(inCheck)
  const [{ flood }, neighbour] = [await open(), await open()]
  const floodAll = (count: number) => Promise.all(MANY.map((name) => flood(`/${name}`, count)))
  // Shows what the plugin costs.
  await Promise.all([floodAll(1), neighbour.send('/other')])
  steps.length = 0
  await Promise.all([floodAll(4), neighbour.flood('/other', 8)])
  const isOther = (step: string): boolean => step.startsWith('other')
  // In turns by API, it would wait for all 80 steps of the team.
  expect(steps.findLastIndex(isOther) - steps.findIndex(isOther)).toBeLessThan(50)
})
