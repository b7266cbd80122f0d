// Goal: clients of gRPC-Web and Connect can read the refusals of forward-auth, and cannot avoid them.
import { expect, onTestFinished, test } from 'vitest'
import { call } from '#test/gateway/support/grpc-web.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { gatewayWith, RPC_HEADERS } from '#test/gateway/request/errors/rpc-headers.ts'

test('a content type cannot turn the refusal of a gateway into a permission for forward-auth', async () => {
  const service = await gatewayWith({ plugins: { 'key-auth': {} } })
  const plugins = { 'forward-auth': { url: service.url }, reply: { status: 200 } }
  const { url } = await gatewayWith({ plugins })
  for (const headers of RPC_HEADERS) expect((await fetch(url, { headers })).status).toBe(401)
})

test('a refusal of forward-auth gives a status, and not the login page', async () => {
  const service = await startTarget((_request, response) => response.writeHead(401).end('<p>'))
  onTestFinished(() => service.close())
  const plugins = { 'forward-auth': { url: service.url, loginUrl: 'https://login.example.com/' } }
  const { trailers } = await call(await gatewayWith({ plugins }))
  expect(trailers).toMatchObject({ 'grpc-status': '16', 'grpc-message': 'HTTP 401' })
})
