// Goal: the interop suite of gRPC passes through the gateway. Method: the client and the server of grpc-go.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { freePort } from '../../free-port.ts'
import { pathOf } from '../../programs.ts'
import { needs } from '../../skips/needs.ts'
import { api, targets } from '../support/definitions.ts'
import { connectHttp2, fetchHttp2, responseOf } from '../support/http2-client.ts'
import { startHttp2Target } from '../support/http2-target.ts'
import { startOneWorker, type OneWorker } from '../support/one-worker.ts'
import { openRaw } from '../support/raw-client.ts'
import { until } from '../../kit/until.ts'

const CASES = [
  'empty_unary',
  'large_unary',
  'client_streaming',
  'server_streaming',
  'ping_pong',
  'empty_stream',
  'timeout_on_sleeping_server',
  'cancel_after_begin',
  'cancel_after_first_response',
  'status_code_and_message',
  'special_status_message',
  'custom_metadata',
  'unimplemented_method',
  'unimplemented_service',
]

const CALL = { ':method': 'POST', 'content-type': 'application/grpc' }
const DUPLEX = { ...CALL, ':path': '/grpc.testing.TestService/FullDuplexCall' }
const SLOW = { ...CALL, ':path': '/grpc.testing.TestService/StreamingOutputCall' }

/** A request for one empty response after this many microseconds, as a varint. */
function after(...varint: readonly number[]): Buffer {
  return Buffer.of(0, 0, 0, 0, varint.length + 3, 0x12, varint.length + 1, 0x10, ...varint)
}
const AFTER_33_S = after(0x80, 0x80, 0x80, 0x10)

describe('grpc-go', needs('grpc-interop-client', 'grpc-interop-server'), () => {
  let gateway: OneWorker
  let upstream: UpstreamSpec

  beforeAll(async () => {
    const port = await freePort()
    const server = spawn(pathOf('grpc-interop-server'), [`--port=${port}`], { stdio: 'ignore' })
    upstream = { ...targets(`http://127.0.0.1:${port}`), protocol: 'http2' }
    gateway = await startOneWorker(api('a', '/', upstream))
    const socket = await until('the server listens', () => openRaw(port).catch(() => null))
    socket.destroy()
    return async () => {
      await gateway.stop()
      server.kill()
      await once(server, 'exit')
    }
  })

  test.each(CASES)('the case %s passes', async (name) => {
    const args = ['--server_host=127.0.0.1', `--server_port=${gateway.port}`, `--test_case=${name}`]
    await expect(promisify(execFile)(pathOf('grpc-interop-client'), args)).resolves.toBeDefined()
  })

  /** A client of a gateway whose route to the slow method has these timeouts. */
  async function clientWith(timeouts: { readonly firstByte?: string }) {
    const routes = [{ path: '/' }, { path: SLOW[':path'], timeouts }]
    const own = await startOneWorker(api('a', '/', upstream, { routes }))
    const session = await connectHttp2(own.url)
    onTestFinished(async () => {
      session.destroy()
      await own.stop({ drainMs: 0 })
    })
    return session
  }

  test('timeouts at a quiet server end no other stream', async () => {
    const session = await clientWith({ firstByte: '100ms' })
    const stream = session.request(DUPLEX)
    const response = responseOf(stream)
    stream.write(after(0))
    await once(stream, 'data')
    for (let i = 0; i < 8; i++)
      expect((await fetchHttp2(session, SLOW, AFTER_33_S)).headers['grpc-status']).toBe('4')
    stream.end()
    expect((await response).trailers['grpc-status']).toBe('0')
  })

  test('calls that expire together all end with DEADLINE_EXCEEDED', async () => {
    const session = await clientWith({})
    const call = { ...SLOW, 'grpc-timeout': '300m' }
    const responses = await Promise.all(
      Array.from({ length: 240 }, () => fetchHttp2(session, call, AFTER_33_S)),
    )
    expect(new Set(responses.map(({ headers }) => headers['grpc-status']))).toEqual(new Set(['4']))
  })

  test('a call outlasts the default of firstByte if its deadline allows', async () => {
    const call = { ...SLOW, 'grpc-timeout': '90S' }
    const { trailers } = await fetchHttp2(await clientWith({}), call, AFTER_33_S)
    expect(trailers['grpc-status']).toBe('0')
  })
})

test('a connection that is silent until a long deadline gets no further calls', async () => {
  const target = await startHttp2Target(() => {})
  const own = await startOneWorker(api('a', '/', { ...targets(target.url), protocol: 'http2' }))
  const session = await connectHttp2(own.url)
  onTestFinished(async () => {
    session.destroy()
    await own.stop({ drainMs: 0 })
    await target.close()
  })
  await fetchHttp2(session, { ...SLOW, 'grpc-timeout': '15S' }, 'x')
  session.request(SLOW).on('error', () => {})
  await until(() => target.requests.length === 2)
  expect(target.sessions).toHaveLength(2)
})
