// Goal: a request has one outcome, by its own protocol, and records, metrics, health checks and the breaker agree on it. Method: real
// targets that send each kind of response, beside a target that works.
// @module-tag slow
/* oxlint-disable vitest/expect-expect -- A helper asserts. */
import '../../kit/test-plugins.ts'
import type { ServerHttp2Stream } from 'node:http2'
import { connect } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { encodeEnvelope } from '#gateway/http/grpc-envelope.ts'
import { until } from '../../kit/until.ts'
import { api, targets } from '../support/definitions.ts'
import { connectHttp2 } from '../support/http2-client.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startOneWorker } from '../support/one-worker.ts'
import { startTarget } from '../support/target.ts'
import {
  CALLS,
  type Headers,
  type Expected,
  type Rig,
  httpRig,
  gatewayTo,
  recordsAfter,
  expectOutcome,
} from './outcome-rig.ts'

const GRPC = { ':status': 200, 'content-type': 'application/grpc' }
const MESSAGE = encodeEnvelope(0, Buffer.from('hello'))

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
]

describe.each(CASES)('%s', (_name, rig, expected) => {
  test(`is ${expected[0]}, and the target is ${expected[2]}`, () => expectOutcome(rig, expected))
})

test('an error of the gateway has the gRPC status that the client got', async () => {
  const rig: Rig = { ...grpcRig(afterMessage(0)), plugins: { 'test-key': {} } }
  const worker = await gatewayTo(rig, [await rig.start('case')], {})
  expect(await recordsAfter(1, rig, worker)).toMatchObject([{ outcome: 'refused', grpcStatus: 16 }])
})

test('a refusal stays one if the API gives it another status', async () => {
  const errors = { statuses: { API_KEY_MISSING: 503 } }
  const rig = status(200)
  const options = { plugins: { 'test-key': {} }, errors }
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

describe('a pause of more than the idle timeout', () => {
  const quiet = (type: string, method = 'GET'): Rig => ({
    ...httpRig((response) => response.writeHead(200, { 'content-type': type }).write(':\n\n')),
    call: ({ url }) =>
      fetch(url, { method })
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
    [
      'does not count in the event stream of a POST',
      quiet('text/event-stream', 'POST'),
      'UPSTREAM_TIMEOUT',
    ],
    ['does not count in a gRPC stream', quietCall, 'UPSTREAM_TIMEOUT'],
  ])('%s', async (_name, rig, code) => {
    const options = { timeouts: { idle: '50ms' }, breaker: { requestsMin: 3 } }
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
