import { expect, test } from 'vitest'
import { importKong } from '../../kong/import.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { call, grpcTarget, webGateway } from '#test/gateway/support/grpc-web.ts'
import { importText } from '../support/run-calls.ts'

const APP = 'https://app.example.com'

test.each([
  [{}, '/rpc/test.Echo/Say', '*'],
  [{ pass_stripped_path: true, allow_origin_header: APP, proto: null }, '/test.Echo/Say', APP],
  [{ proto: 'echo.proto' }, '/rpc/test.Echo/Say', '*'],
])(
  "Kong's grpc-web with %j sends the path %s, and allows the origin %s",
  async (config, path, allowed) => {
    const target = await grpcTarget()
    const routes = [{ paths: ['/rpc/'], plugins: [{ name: 'grpc-web', config }] }]
    const services = [{ name: 'echo', url: target.url.replace('http', 'grpc'), routes }]
    const definitions = importText(importKong, JSON.stringify({ services }))
    const gateway = await webGateway(
      target.upstream,
      { hosts: ['unused.example.com'] },
      ...(definitions as readonly DefinitionInput[]),
    )
    expect(
      await call(gateway, { path: '/rpc/test.Echo/Say', headers: { origin: APP } }),
    ).toMatchObject({
      headers: { 'access-control-allow-origin': allowed },
      trailers: { 'grpc-status': '0' },
    })
    expect(target.requests).toMatchObject([
      { ':path': path, 'content-type': 'application/grpc+proto' },
    ])
  },
)
