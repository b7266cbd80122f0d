// Goal: a request has one outcome, by its own protocol, and records, metrics, health checks and the breaker agree on it. Method: real
// targets that send each kind of response, beside a target that works.
import type { ServerResponse } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import { connect } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { prometheusText } from '#gateway/base/metrics/prometheus.ts'
import { encodeEnvelope } from '#shared/net/grpc-envelope.ts'
import type { PluginSet } from '#shared/plugins/schema.ts'
import { until } from '../../kit/until.ts'
import { api, targets } from '../support/definitions.ts'
import { connectHttp2 } from '../support/http2-client.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'

const CALLS = 20
/** The default of `health.passive.failuresInRow`. */
const FAILURES_IN_ROW = 5
const GRPC = { ':status': 200, 'content-type': 'application/grpc' }
const MESSAGE = encodeEnvelope(0, Buffer.from('hello'))

type Headers = Readonly<Record<string, string>>
/** `blamed`: the target is ejected, and the breaker opens. */
type Expected = readonly [outcome: string, grpcStatus: number | null, 'blamed' | 'spared']
type Rig = {
  readonly protocol: 'http1' | 'http2'
  /** Starts the target of the case, or one that works. Returns its URL. */
  readonly start: (which: 'case' | 'working') => Promise<string>
  readonly call: (worker: OneWorker) => Promise<unknown>
  readonly plugins?: PluginSet
}

const headOnly =
  (status: number, message = '') =>
  (stream: ServerHttp2Stream): void =>
    stream.respond({ ...GRPC, 'grpc-status': status, 'grpc-message': message }, { endStream: true })

const afterMessage =
  (status: number | null) =>
  (stream: ServerHttp2Stream): void => {
    stream.respond(GRPC, { waitForTrailers: true })
    stream.on('wantTrailers', () =>
      stream.sendTrailers(status === null ? {} : { 'grpc-status': status }),
    )
    stream.end(MESSAGE)
  }

function grpcRig(respond: (stream: ServerHttp2Stream) => void, headers: Headers = {}): Rig {
  return {
    protocol: 'http2',
    async start(which) {
      const target = await startHttp2Target(which === 'case' ? respond : afterMessage(0))
      onTestFinished(() => target.close())
      return target.url
    },
    async call({ url }) {
      const session = await connectHttp2(url)
      const head = { ':method': 'POST', ':path': '/a.B/C', 'content-type': 'application/grpc' }
      const stream = session.request({ ...head, te: 'trailers', ...headers }).end(MESSAGE)
      await new Promise((resolve) => stream.on('error', resolve).on('close', resolve).resume())
      session.destroy()
    },
  }
}

function httpRig(
  respond: (response: ServerResponse) => unknown,
  headers: Headers = {},
  plugins: PluginSet = {},
): Rig {
  return {
    protocol: 'http1',
    plugins,
    async start(which) {
      const target = await startTarget((request, response) => {
        request.resume().on('end', () => (which === 'case' ? respond(response) : response.end()))
      })
      onTestFinished(() => target.close())
      return target.url
    },
    call: ({ url }) =>
      fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...headers },
        body: '{"query":"{ a }"}',
      })
        .then((response) => response.arrayBuffer())
        .catch(() => null),
  }
}

const status = (code: number, headers: Headers = {}): Rig =>
  httpRig((response) => response.writeHead(code).end(), headers)

/** Sends the last envelope in two pieces. */
function endsWith(type: string, flags: number, text: string): Rig {
  const body = Buffer.concat([MESSAGE, encodeEnvelope(flags, Buffer.from(text))])
  return httpRig(
    (response) =>
      response
        .writeHead(200, { 'content-type': type })
        .write(body.subarray(0, 12), () => response.end(body.subarray(12))),
    { 'content-type': type },
  )
}

const graphql = (result: object): Rig =>
  httpRig((response) => response.end(JSON.stringify(result)), {}, { graphql: {} })
const RESOLVER_ERROR = { message: 'no database', path: ['a'] }
const AT = { locations: [{ line: 1, column: 3 }] }
const executionError = (message: string): object => ({
  errors: [{ message, ...AT, path: ['a'], extensions: { code: 'INTERNAL_SERVER_ERROR' } }],
  data: null,
})

const CASES: readonly (readonly [string, Rig, Expected])[] = [
  ['200', status(200), ['ok', null, 'spared']],
  ['404', status(404), ['refused', null, 'spared']],
  ['500', status(500), ['failed', null, 'blamed']],
  ['501 for an unknown method', status(501), ['refused', null, 'spared']],
  ['504', status(504), ['failed', null, 'blamed']],
  [
    '504 for the deadline of a Connect client',
    status(504, { 'connect-protocol-version': '1', 'connect-timeout-ms': '1' }),
    ['failed', null, 'spared'],
  ],
  [
    'a body that breaks off after status 200',
    httpRig((response) => response.write('a', () => response.destroy())),
    ['failed', null, 'blamed'],
  ],
  ['gRPC OK', grpcRig(afterMessage(0)), ['ok', 0, 'spared']],
  ['UNAVAILABLE', grpcRig(headOnly(14)), ['failed', 14, 'blamed']],
  ['UNAVAILABLE after a message', grpcRig(afterMessage(14)), ['failed', 14, 'blamed']],
  ['INTERNAL', grpcRig(headOnly(13, 'no%20database')), ['failed', 13, 'blamed']],
  ['a gRPC call without a status', grpcRig(afterMessage(null)), ['failed', null, 'blamed']],
  [
    'INTERNAL for a request that the target cannot parse',
    grpcRig(headOnly(13, 'Error%20deserializing%20request')),
    ['refused', 13, 'spared'],
  ],
  [
    'INTERNAL for a streamed request that the target cannot parse',
    grpcRig(headOnly(13, 'grpc: failed to unmarshal the received message: proto: cannot parse')),
    ['refused', 13, 'spared'],
  ],
  [
    "INTERNAL for the client's deadline",
    grpcRig(headOnly(13, 'query: context deadline exceeded'), { 'grpc-timeout': '1H' }),
    ['failed', 13, 'spared'],
  ],
  [
    "INTERNAL for a deadline of the target's own",
    grpcRig(headOnly(13, 'query: context deadline exceeded')),
    ['failed', 13, 'blamed'],
  ],
  ['INVALID_ARGUMENT', grpcRig(afterMessage(3)), ['refused', 3, 'spared']],
  ['UNIMPLEMENTED', grpcRig(headOnly(12)), ['refused', 12, 'spared']],
  ['CANCELLED', grpcRig(headOnly(1)), ['cancelled', 1, 'spared']],
  ['DEADLINE_EXCEEDED without a deadline', grpcRig(headOnly(4)), ['failed', 4, 'blamed']],
  [
    "DEADLINE_EXCEEDED for the client's deadline",
    grpcRig(headOnly(4), { 'grpc-timeout': '1H' }),
    ['failed', 4, 'spared'],
  ],
  [
    'a deadline that passes at the gateway',
    grpcRig(() => {}, { 'grpc-timeout': '20m' }),
    ['failed', 4, 'spared'],
  ],
  [
    'UNAVAILABLE from a gRPC-Web target',
    endsWith('application/grpc-web+proto', 0x80, 'grpc-status: 14\r\n'),
    ['failed', 14, 'blamed'],
  ],
  [
    'an error at the end of a Connect stream',
    endsWith('application/connect+json', 2, '{"error":{"code":"not_found"}}'),
    ['refused', 5, 'spared'],
  ],
  [
    'the end of a Connect stream',
    endsWith('application/connect+json', 2, '{}'),
    ['ok', 0, 'spared'],
  ],
  [
    'partial GraphQL data',
    graphql({ errors: [RESOLVER_ERROR], data: { a: null } }),
    ['ok', null, 'spared'],
  ],
  [
    'a GraphQL response without data',
    graphql({ errors: [{ ...RESOLVER_ERROR, ...AT }], data: null }),
    ['failed', null, 'blamed'],
  ],
  [
    'an invalid GraphQL query',
    graphql({ data: null, errors: [{ message: 'no such field', ...AT }] }),
    ['refused', null, 'spared'],
  ],
  [
    'a GraphQL field that needs a login',
    graphql({ errors: [{ ...RESOLVER_ERROR, extensions: { code: 'UNAUTHENTICATED' } }] }),
    ['refused', null, 'spared'],
  ],
  [
    'an invalid argument that a GraphQL server finds during execution',
    graphql(executionError('Argument "id" of non-null type "ID!" must not be null.')),
    ['refused', null, 'spared'],
  ],
  [
    'a GraphQL lookup that finds nothing for a non-null field',
    graphql(executionError('Cannot return null for non-nullable field Query.a.')),
    ['failed', null, 'spared'],
  ],
  [
    'a GraphQL subscription that the server cannot serve',
    graphql(executionError('Subscription field must return Async Iterable. Received: undefined.')),
    ['failed', null, 'spared'],
  ],
  [
    'a GraphQL error of unknown origin',
    graphql({ errors: [{ message: 'too complex' }] }),
    ['failed', null, 'spared'],
  ],
]

async function gatewayTo(rig: Rig, urls: readonly string[], options: object): Promise<OneWorker> {
  const upstream = { ...targets(...urls), protocol: rig.protocol, ...options }
  const worker = await startOneWorker(api('a', '/', upstream, { plugins: rig.plugins ?? {} }))
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  return worker
}

async function recordsAfter(calls: number, rig: Rig, worker: OneWorker) {
  for (let sent = 0; sent < calls; sent++) await rig.call(worker)
  await until('all calls are recorded', () => worker.allRecords().length === calls)
  return worker.allRecords()
}

function metricsOf({ metricsMemory }: OneWorker): string {
  const counts = { revision: 1, swaps: 0, workers: 1, workerRestarts: 0, routes: 1 }
  const rest = { version: '', quarantined: 0, alarms: 0, isConnected: true, recordsLost: 0 }
  return prometheusText(metricsMemory, { ...counts, ...rest })
}

const CLASSES: Headers = { ok: '2xx', refused: '4xx', failed: '5xx', cancelled: 'aborted' }

describe.each(CASES)('%s', (_name, rig, [outcome, grpcStatus, blame]) => {
  test(`is ${outcome}, and the target is ${blame}`, async () => {
    const [url, other] = [await rig.start('case'), await rig.start('working')]
    const worker = await gatewayTo(rig, [url, other], { health: { passive: {} } })
    const records = (await recordsAfter(CALLS, rig, worker)).filter(({ target }) => target === url)
    expect(records).toHaveLength(blame === 'blamed' ? FAILURES_IN_ROW : CALLS / 2)
    for (const record of records) {
      expect(record).toMatchObject({ outcome, grpcStatus })
      expect(record.reason === null).toBe(outcome === 'ok')
    }
    // A short deadline may also pass at the target that works.
    const count = worker.allRecords().filter((record) => record.outcome === outcome).length
    const metrics = metricsOf(worker)
    expect(metrics).toContain(`_gateway_requests_total{class="${CLASSES[outcome]}"} ${count}\n`)
    const series = `route="a/0",grpc_status="${grpcStatus}"} ${count}\n`
    expect(metrics).toContain(grpcStatus ? series : '')

    const alone = await gatewayTo(rig, [url], { breaker: { requestsMin: 3 } })
    const last = (await recordsAfter(4, rig, alone)).at(-1)
    expect(last?.code === 'UPSTREAM_OPEN').toBe(blame === 'blamed')
  })
})

test('an error of the gateway has the gRPC status that the client got', async () => {
  const rig: Rig = { ...grpcRig(afterMessage(0)), plugins: { 'key-auth': {} } }
  const worker = await gatewayTo(rig, [await rig.start('case')], {})
  expect(await recordsAfter(1, rig, worker)).toMatchObject([{ outcome: 'refused', grpcStatus: 16 }])
})

test('a refusal stays one if the API gives it another status', async () => {
  const errors = { statuses: { API_KEY_MISSING: 503 } }
  const rig = status(200)
  const options = { plugins: { 'key-auth': {} }, errors }
  const worker = await startOneWorker(api('a', '/', targets(await rig.start('case')), options))
  onTestFinished(() => worker.stop())
  expect(await recordsAfter(1, rig, worker)).toMatchObject([{ status: 503, outcome: 'refused' }])
})

test('a client that disconnects has cancelled its request', async () => {
  const client = new AbortController()
  const rig = httpRig(() => client.abort())
  const worker = await gatewayTo(rig, [await rig.start('case')], {})
  const call = () => fetch(worker.url, { signal: client.signal }).catch(() => null)
  expect(await recordsAfter(1, { ...rig, call }, worker)).toMatchObject([{ outcome: 'cancelled' }])
})

describe('a pause of more than idleMs', () => {
  const quiet = (type: string): Rig => ({
    ...httpRig((response) => response.writeHead(200, { 'content-type': type }).write(':\n\n')),
    call: ({ url }) =>
      fetch(url)
        .then((response) => response.text())
        .catch(() => null),
  })
  const quietCall = grpcRig((stream) => {
    stream.respond(GRPC)
    stream.write(MESSAGE)
  })

  test.each([
    ['counts against the target in a document', quiet('text/html'), 'UPSTREAM_OPEN'],
    ['does not count in an event stream', quiet('text/event-stream'), 'UPSTREAM_TIMEOUT'],
    ['does not count in a gRPC stream', quietCall, 'UPSTREAM_TIMEOUT'],
  ])('%s', async (_name, rig, code) => {
    const options = { timeouts: { idleMs: 50 }, breaker: { requestsMin: 3 } }
    const worker = await gatewayTo(rig, [await rig.start('case')], options)
    expect((await recordsAfter(4, rig, worker)).at(-1)?.code).toBe(code)
  })
})

test('a target that gives up on a stalled upload has not failed', async () => {
  const target = await startTarget((request) => {
    request.resume().setTimeout(1_200, () => request.socket.destroy())
  })
  onTestFinished(() => target.close())
  const worker = await gatewayTo(status(200), [target.url], { breaker: { requestsMin: 3 } })
  const upload = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\na'
  const sockets = [1, 2, 3].map(() => connect(worker.port, '127.0.0.1').on('error', () => {}))
  for (const socket of sockets) socket.write(upload)
  await until('the uploads have ended', () => worker.allRecords().length === 3)
  for (const socket of sockets) socket.destroy()
  await fetch(worker.url)
  expect(target.requests.at(-1)?.method).toBe('GET')
})

test('a gRPC call ejects no target of a mirror that speaks only HTTP/1.1', async () => {
  const [rig, plain] = [grpcRig(afterMessage(0)), status(200)]
  const urls = [await plain.start('working'), await plain.start('working')]
  const worker = await startOneWorker(
    { kind: 'Upstream', name: 'web', spec: { ...targets(...urls), health: { passive: {} } } },
    {
      kind: 'Api',
      name: 'a',
      spec: {
        upstream: { ...targets(await rig.start('case')), protocol: 'http2' },
        routes: [
          { path: '/a.B', mirror: { upstream: 'web' } },
          { path: '/', upstream: 'web' },
        ],
      },
    },
  )
  onTestFinished(() => worker.stop({ drainMs: 0 }))
  await recordsAfter(CALLS, rig, worker)
  for (let sent = 0; sent < 4; sent++) await plain.call(worker)
  await until('all requests are recorded', () => worker.allRecords().length === CALLS + 4)
  const used = worker.allRecords().map(({ target }) => target)
  expect(used).toEqual(expect.arrayContaining(urls))
})
