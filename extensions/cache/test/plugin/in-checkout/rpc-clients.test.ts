// Goal: the errors for clients of gRPC-Web and Connect are not cached.
import { expect, test } from 'vitest'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { deadUrl } from '#test/gateway/support/target.ts'
import { gatewayWith, RPC_HEADERS } from '#test/gateway/request/errors/rpc-headers.ts'

test('a content type cannot put the error of an internal API into the cache', async () => {
  const gateway = await gatewayWith({})
  gateway.adopt(
    api('inner', '/', targets(await deadUrl()), { internal: true }),
    api('a', '/', { api: 'inner' }, { plugins: { cache: { defaultTtl: '1m' } } }),
  )
  for (const headers of RPC_HEADERS) {
    await (await fetch(gateway.url, { headers })).arrayBuffer()
    expect((await fetch(gateway.url)).status).toBe(502)
  }
})
