// Goal: clients of gRPC and gRPC-Web can read the error of a script that fails on a response.
// @module-tag slow
import { expect, onTestFinished, test } from 'vitest'
import { call, grpcTarget, respond } from '#test/gateway/support/grpc-web.ts'
import { targets } from '#test/gateway/support/definitions.ts'
import { connectHttp2, fetchHttp2 } from '#test/gateway/support/http2-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { gatewayWith } from '#test/gateway/request/errors/rpc-headers.ts'

test('an error that replaces a complete response is readable', async () => {
  const target = await startTarget((_request, response) => response.end('ok'))
  onTestFinished(() => target.close())
  const plugins = { script: { source: "function responseBody() { throw new Error('no') }" } }
  const { trailers } = await call(await gatewayWith({ upstream: targets(target.url), plugins }))
  expect(trailers['grpc-status']).toBe('13')
})

test("an error that replaces a complete gRPC response is not followed by the target's status", async () => {
  const { upstream } = await grpcTarget((stream) => {
    respond(stream)
    stream.end()
  })
  const source = "function responseHead() { throw new Error('no') }"
  const gateway = await gatewayWith({ upstream, plugins: { script: { source } } })
  const session = await connectHttp2(gateway.url)
  onTestFinished(() => session.destroy())
  // The script usually fails after the response has ended, but not always.
  for (let i = 0; i < 10; i++) {
    const { headers, trailers } = await fetchHttp2(
      session,
      { ':method': 'POST', 'content-type': 'application/grpc' },
      'x',
    )
    expect([headers['grpc-status'], trailers['grpc-status']]).toEqual(['13', undefined])
  }
})
