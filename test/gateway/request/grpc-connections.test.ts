// Goal: what one gRPC call does, such as expire or be cancelled, ends no other call of its connection. Method: node:http2 as client and
// target, which grpc-js is built on. grpc-interop.real.test.ts has grpc-go.
// @module-tag slow
import { once } from 'node:events'
import { constants, type ClientHttp2Session, type ServerHttp2Stream } from 'node:http2'
import { expect, onTestFinished, test } from 'vitest'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { callTimeouts } from '#gateway/request/forward/upstream-request.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { until } from '../../kit/until.ts'
import { api, targets } from '../support/definitions.ts'
import { connectHttp2, fetchHttp2, responseOf } from '../support/http2-client.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'

const CALL = { ':method': 'POST', 'content-type': 'application/grpc' }

async function gatewayTo(url: string, more: UpstreamSpec = {}): Promise<OneWorker> {
  const gateway = await startOneWorker(
    api('a', '/', { ...targets(url), protocol: 'http2', ...more }),
  )
  onTestFinished(() => gateway.stop({ drainMs: 0 }))
  return gateway
}

/** Echoes `/chat`, and passes other calls to `onCall`. */
async function echoTarget(onCall: (stream: ServerHttp2Stream) => void = () => {}) {
  const target = await startHttp2Target((stream, headers) => {
    if (headers[':path'] !== '/chat') return onCall(stream)
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' })
    return void stream.pipe(stream)
  })
  onTestFinished(() => target.close())
  return target
}

async function clientOf({ url }: OneWorker): Promise<ClientHttp2Session> {
  const session = await connectHttp2(url)
  onTestFinished(() => session.destroy())
  return session
}

/** Opens a long call. The returned function ends it, and returns all that was echoed: `ab`. */
async function openChat(session: ClientHttp2Session): Promise<() => Promise<string>> {
  const stream = session.request({ ...CALL, ':path': '/chat' })
  const response = responseOf(stream)
  stream.write('a')
  await once(stream, 'data')
  return async () => {
    stream.end('b')
    return (await response).body
  }
}

/** Cancels calls as soon as the target has them, and reconnects after GOAWAY. */
async function cancelCalls(gateway: OneWorker, first: ClientHttp2Session, seen: unknown[]) {
  let session = first
  while (seen.length < 1_200) {
    if (session.closed || session.destroyed) session = await clientOf(gateway)
    const before = seen.length
    const streams = Array.from({ length: 40 }, () =>
      session.request({ ...CALL, ':path': '/' }, { endStream: true }).on('error', () => {}),
    )
    await until(() => seen.length >= before + 40 || streams.some(({ closed }) => closed))
    for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL)
  }
}

test('cancelled calls end no other stream: of the client, between gateways, or at the target', async () => {
  const target = await echoTarget()
  const gateway = await gatewayTo((await gatewayTo(target.url)).url)
  const [caller, other] = [await clientOf(gateway), await clientOf(gateway)]
  const chats = [await openChat(caller), await openChat(other)]
  await cancelCalls(gateway, caller, target.requests)
  expect(await Promise.all(chats.map((end) => end()))).toEqual(['ab', 'ab'])
})

test('timeouts at a quiet target cause one PING for each connection, and end no other stream', async () => {
  const target = await echoTarget()
  const gateway = await gatewayTo(target.url)
  const routes = [{ path: '/chat' }, { path: '/', timeouts: { firstByte: '50ms' } }]
  gateway.adopt(api('a', '/', { ...targets(target.url), protocol: 'http2' }, { routes }))
  const session = await clientOf(gateway)
  const endChat = await openChat(session)
  const pinged: number[] = []
  for (let i = 0; i < 6; i++) {
    const response = fetchHttp2(session, { ...CALL, ':path': '/' }, 'x')
    await until(() => target.requests.length === i + 2)
    const at = target.sessions.length
    target.sessions
      .at(-1)
      ?.removeAllListeners('ping')
      .on('ping', () => pinged.push(at))
    expect((await response).headers['grpc-status']).toBe('4')
  }
  expect(pinged).toEqual([...new Set(pinged)])
  expect(await endChat()).toBe('ab')
})

test('a stopping gateway sends GOAWAY at once if a connection carries gRPC', async () => {
  const gateway = await gatewayTo((await echoTarget()).url)
  const session = await clientOf(gateway)
  const endChat = await openChat(session)
  const goAway = once(session, 'goaway', { signal: AbortSignal.timeout(20_000) })
  const stopped = gateway.stop({ drainMs: 600_000 })
  expect((await goAway)[0]).toBe(constants.NGHTTP2_NO_ERROR)
  expect(await endChat()).toBe('ab')
  await stopped
})

test('a target that resets an expired call causes DEADLINE_EXCEEDED, and has not failed', async () => {
  const target = await echoTarget((stream) => {
    // Blocks the gateway too, so that the reset and its own timer are due together.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_990)
    stream.close(constants.NGHTTP2_CANCEL)
  })
  const gateway = await gatewayTo(target.url, { health: { passive: { failuresInRow: 1 } } })
  const call = { ...CALL, ':path': '/', 'grpc-timeout': '2S' }
  const { headers } = await fetchHttp2(await clientOf(gateway), call, 'x')
  expect(headers['grpc-status']).toBe('4')
  expect(gateway.slots[SLOT.upstreamErrors]).toBe(0)
})

test.each([
  ['no deadline', {}, null, [30_000, 60_000]],
  ['a short deadline', {}, 100, [30_000, 60_000]],
  ['a long deadline', {}, 120_000, [121_000, 121_000]],
  ['timeouts of the upstream', { firstByte: '30s', idle: '5ms' }, 120_000, [30_000, 5]],
])('a deadline replaces only default timeouts: %s', (_what, timeouts, callMs, expected) => {
  const upstream = compileUpstream('Upstream/a', { ...targets('http://a'), timeouts })
  const { firstByteMs, idleMs } = callTimeouts(upstream, callMs)
  expect([firstByteMs, idleMs]).toEqual(expected)
})
