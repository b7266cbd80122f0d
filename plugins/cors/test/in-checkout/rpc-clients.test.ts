// Goal: pages can read the errors for clients of gRPC-Web.
import { expect, test } from 'vitest'
import { call } from '#test/gateway/support/grpc-web.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { gatewayWith } from '#test/gateway/request/errors/rpc-headers.ts'

test('a page can read the error of an internal API if the calling API has cors', async () => {
  const origin = 'https://app.example.com'
  const gateway = await gatewayWith({})
  gateway.adopt(
    api('inner', '/', targets(await deadUrl()), { internal: true }),
    api('a', '/', { api: 'inner' }, { plugins: { cors: { origins: [origin] } } }),
  )
  expect((await call(gateway, { headers: { origin } })).headers).toMatchObject({
    'grpc-status': '14',
    'access-control-expose-headers': expect.stringContaining('grpc-status, grpc-message'),
  })
})
