// @module-tag slow
/**
 * Goal: one request never takes down another. Method: for every pair of plugins, each phase of both plugins throws for one request,
 * while another request waits at the target. Callbacks that throw need a process: see test/processes/plugin-phases.test.ts.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import type { ResponseWriter } from '#gateway/request/phases/response-writer.ts'
import { isWhole, type BodyFilter } from '#gateway/request/phases/body-filter.ts'
import type { CompiledPlugin } from '#gateway/request/phases/plugin.ts'
import { NOT_FOUND } from '#gateway/http/reply.ts'
import { loadPluginCode, type PluginCode } from '#gateway/request/phases/code.ts'
import { api, targets } from '../gateway/support/definitions.ts'
import { startImpatientWorker } from '../gateway/support/one-worker.ts'
import { startRawTarget, startTarget } from '../gateway/support/target.ts'
import { echo, GET, POST, startPairs, type Pair } from './pairs.ts'

const PASSING: BodyFilter = { data: (bytes, from, to, pass) => pass(bytes, from, to) }

/** Added to `cors`, so that every phase fails next to every plugin, whichever phases the plugins have today. */
const EVERY_PHASE: CompiledPlugin = {
  requestHead() {},
  requestBody: () => PASSING,
  respond: () => undefined,
  serve: () => false,
  credential: () => null,
  upstreamHead: () => undefined,
  responseBody: () => PASSING,
  responseWriter: (_context, _owner, out) => out,
  ownResponse: (_context, reply) => reply,
  ownError: (_context, reply) => reply,
  done() {},
}

/** Faults in what a phase returns or registers. */
const LATER: Readonly<Record<string, readonly string[]>> = {
  request: ['rejection', 'watcher'],
  requestBody: ['requestBody-data', 'requestBody-end', 'requestBody-whole'],
  responseBody: ['responseBody-data', 'responseBody-end', 'responseBody-whole'],
  responseWriter: ['start', 'write', 'end'],
  serve: ['served', 'onHead', 'onData'],
}

/** These come after the outcome of the request is decided. */
const HARMLESS = /^(done|watcher)$/

/** Makes plugins throw for requests with the query `PLUGIN.FAULT`. */
class Faults {
  /** Host and query of each request that triggered its fault. */
  readonly thrown = new Set<string>()
  count = 0

  plant(code: PluginCode): PluginCode {
    return new Map(
      [...code].map(([name, compile]) => [
        name,
        (...given) =>
          this.#broken(name, { ...(name === 'cors' && EVERY_PHASE), ...compile(...given) }),
      ]),
    )
  }

  /** The faults of each plugin. Known once the plugin is compiled. */
  readonly byPlugin = new Map<string, readonly string[]>()

  #broken(name: string, plugin: CompiledPlugin): CompiledPlugin {
    // test/processes/plugin-services.test.ts covers `attemptFailed`, which needs a failing target. `tunnel` has its own test below.
    const { allowsOrigin: _, attemptFailed: __, tunnel: ___, effects, ...tested } = plugin
    const { authenticator, around, ...phases } = tested
    const own = Object.keys(tested)
    // Most plugins have only `request`, and its variants do not depend on the plugin.
    const later = own.filter((phase) => phase !== 'request' || name === 'cors')
    this.byPlugin.set(name, [...own, ...later.flatMap((phase) => LATER[phase] ?? [])])
    const broken = <T>(phase: string, run: T): T => this.#phase(name, phase, run as Phase) as T
    return {
      ...Object.fromEntries(Object.entries(phases).map(([key, run]) => [key, broken(key, run)])),
      ...(effects && { effects }),
      ...(authenticator && {
        authenticator: {
          ...authenticator,
          authenticate: broken('authenticator', authenticator.authenticate),
        },
      }),
      ...(around && {
        around: { ...around, check: (inner) => broken('around', around.check(inner)) },
      }),
    }
  }

  #phase(name: string, phase: string, run: Phase): Phase {
    return (...given) => {
      const context = given.find((each) => Object(each).exchange !== undefined) as RequestContext
      const { host, query } = context.exchange
      const [plugin, fault = ''] = query.split('.')
      if (plugin !== name) return run(...given)
      const fail = (): never => {
        this.thrown.add(`${host} ${query}`)
        this.count += 1
        throw new Error('planted')
      }
      if (fault === phase) fail()
      if (fault === 'ownError' && phase === 'request') return NOT_FOUND
      if (LATER[phase]?.includes(fault) !== true) return run(...given)
      return failLater(fault, { context, fail, run, given })
    }
  }
}

type Phase = (...given: unknown[]) => unknown
type Call = { context: RequestContext; fail: () => never; run: Phase; given: unknown[] }

function failLater(fault: string, { context, fail, run, given }: Call): unknown {
  if (fault === 'rejection') return Promise.resolve().then(fail)
  if (fault.includes('-')) return brokenFilter(run(...given) as BodyFilter | null, fault, fail)
  if (fault === 'watcher') context.whenOver({ requestOver: fail })
  if (fault.startsWith('on')) {
    const forwarder = given[1] as Parameters<NonNullable<CompiledPlugin['serve']>>[1]
    const fetch: typeof forwarder.fetch = (copied, headers, taker) =>
      forwarder.fetch(copied, headers, Object.assign(taker, { [fault]: fail }))
    return run(context, { ...forwarder, fetch })
  }
  const result = run(...given)
  // After the plugin has begun to serve the request.
  if (fault === 'served') fail()
  if (!LATER['responseWriter']?.includes(fault)) return result
  const writer = result as ResponseWriter
  const methods = ['start', 'write', 'flush', 'endResponse', 'end', 'abort'] as const
  return Object.fromEntries(
    methods.map((key) => [key, key === fault ? fail : writer[key].bind(writer)]),
  )
}

function brokenFilter(
  filter: BodyFilter | null,
  fault: string,
  fail: () => never,
): BodyFilter | null {
  const method = fault.split('-')[1] ?? ''
  if (filter === PASSING && method === 'whole')
    return { bytesMax: 100_000, whole: async () => fail() }
  if (filter === null || isWhole(filter) !== (method === 'whole')) return filter
  if (isWhole(filter)) return { bytesMax: filter.bytesMax, whole: fail }
  return { data: (...piece) => filter.data(...piece), [method]: fail }
}

test(
  'an exception in any phase fails one request, is counted, and releases what the request held',
  { timeout: 600_000 },
  async () => {
    const faults = new Faults()
    const held = new Map<string, (release: () => void) => void>()
    const pairs = await startPairs({
      // One slot for the waiting request, and one that each failing request must release.
      always: { 'concurrency-limit': { limit: 2, by: 'api' } },
      worker: { pluginCode: faults.plant(await loadPluginCode()) },
      respond(request, response) {
        const onHeld = held.get(String(request.headers['x-held']))
        if (onHeld === undefined) echo(request, response)
        else onHeld(() => echo(request, response))
      },
    })
    let sent = pairs.worker.allRecords().length
    const statusOf = (pair: Pair, query: string, headers = {}): Promise<number | 'broken'> => {
      sent += 1
      // The cache serves only GET, and only POST has a body.
      const request = /requestBody|credential|upstreamHead|beforeLimits/.test(query)
        ? POST
        : { ...GET, headers }
      return pairs.send(pair, { ...request, path: `${request.path}?${query}` }).then(
        ({ status }) => status,
        () => 'broken',
      )
    }
    await pairs.forEach(async (pair) => {
      const arrived = new Promise<() => void>((resolve) => held.set(pair.name, resolve))
      const concurrent = statusOf(pair, 'concurrent', { 'x-held': pair.name })
      const release = await Promise.race([arrived, concurrent.then(() => () => {})])
      for (const name of pair.name.split('--')) {
        for (const fault of faults.byPlugin.get(name) ?? []) {
          const query = `${name}.${fault}`
          const status = await statusOf(pair, query, fault === 'end' ? { connection: 'close' } : {})
          const hasFailed =
            faults.thrown.has(`${pair.name}.pairs.test ${query}`) && !HARMLESS.test(fault)
          // When `end` throws, the client may already have all bytes. The connection is closed after them.
          const failures = [500, 'broken', ...(fault === 'end' ? [pair.status] : [])]
          expect(hasFailed ? failures : [pair.status], `fault ${query}`).toContain(status)
        }
      }
      expect(await statusOf(pair, 'following'), 'following').toBe(pair.status)
      release()
      expect(await concurrent, 'concurrent').toBe(pair.status)
    })
    const met = new Set([...faults.thrown].map((each) => each.split('.').at(-1)))
    expect(met).toEqual(new Set([...faults.byPlugin.values()].flat()))
    expect(pairs.worker.slots[SLOT.pluginFailures]).toBe(faults.count)
    expect(pairs.worker.warnings.filter((each) => 'phase' in each)).toHaveLength(faults.count)
    expect(pairs.worker.allRecords()).toHaveLength(sent)
  },
)

test('a plugin that cannot be compiled closes its routes, and no others', async ({
  onTestFinished,
}) => {
  const target = await startTarget((_request, response) => response.end())
  const pluginCode = new Map(await loadPluginCode()).set('key-auth', () => {
    throw new Error('planted')
  })
  const worker = await startImpatientWorker(
    { pluginCode },
    api('closed', '/closed', targets(target.url), { plugins: { 'key-auth': {} } }),
    api('open', '/open', targets(target.url)),
  )
  onTestFinished(async () => void (await Promise.all([worker.stop(), target.close()])))
  expect((await fetch(`${worker.url}/closed`)).status).toBe(500)
  expect((await fetch(`${worker.url}/open`)).status).toBe(200)
})

function planted(): never {
  throw new Error('planted')
}

test.for<[string, NonNullable<CompiledPlugin['tunnel']>]>([
  ['tunnel', planted],
  ['fromClient', () => ({ fromClient: async () => planted(), fromTarget() {} })],
  ['fromTarget', (_context, { toTarget }) => ({ fromClient: toTarget, fromTarget: planted })],
])(
  'an exception in %s aborts its tunnel, and the client gets nothing unfiltered',
  async ([, tunnel], { onTestFinished }) => {
    const upgrade = 'Connection: Upgrade\r\nUpgrade: echo\r\n\r\n'
    const target = await startRawTarget((socket, data) => {
      socket.write(data.includes('GET') ? `HTTP/1.1 101 Switching Protocols\r\n${upgrade}` : data)
    })
    const pluginCode = new Map(await loadPluginCode()).set('headers', () => ({ tunnel }))
    const plugins = { headers: { request: { remove: ['X-A'] } } }
    const worker = await startImpatientWorker(
      { pluginCode },
      api('echo', '/', targets(target.url), { plugins }),
    )
    onTestFinished(async () => void (await Promise.all([worker.stop(), target.close()])))
    const client = connect(worker.port, '127.0.0.1').on('error', () => {})
    let received = ''
    client.on('data', (data: Buffer) => (received += data.toString()))
    client
      .once('data', () => client.write('hello'))
      .write(`GET / HTTP/1.1\r\nHost: a\r\n${upgrade}`)
    await once(client, 'close').catch(() => {})
    expect(received).not.toContain('hello')
    await expect.poll(() => worker.allRecords()).toMatchObject([{ status: 101, code: 'INTERNAL' }])
    expect(worker.slots[SLOT.pluginFailures]).toBe(1)
  },
)
