// Goal: Google's REST client understands errors and streams. Method: google-gax, with a real gRPC server behind the gateway.
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { pathOf } from '#test/programs.ts'
import { needs } from '#test/skips/needs.ts'
import { DESCRIPTORS, startGateway, startShop } from './shop-server.ts'

test(
  'google-gax reads a stream, and the codes of the service and of the gateway',
  needs('google-gax'),
  async () => {
    const gax = createRequire(pathOf('google-gax'))('google-gax')
    const { upstream } = await startShop({
      unary: (_call, done) => done({ code: 6, details: 'taken' }),
      stream(call) {
        for (const id of ['a', 'b']) call.write({ id })
        call.end()
      },
    })
    const { url } = await startGateway(upstream, {
      plugins: {
        'grpc-json': { descriptors: DESCRIPTORS, dialect: 'google' },
        'rate-limit': { limits: [{ name: 'a', limit: 2, window: '1h' }] },
      },
    })
    const root = new gax.GoogleProtoFilesRoot().loadSync(join(import.meta.dirname, 'shop.proto'))
    root.resolveAll()
    const client = new gax.fallback.GrpcClient({ apiKey: 'key' })
    const shop = await client.createStub(root.lookupService('shop.Shop'), {
      servicePath: '127.0.0.1',
      port: Number(new URL(url).port),
      protocol: 'http',
    })
    const fail = () => new Promise((resolve) => shop.get({ id: '1' }, {}, {}, resolve))
    expect(await Array.fromAsync(shop.watch({}, {}, {}, () => {}))).toMatchObject([
      { id: 'a' },
      { id: 'b' },
    ])
    expect([await fail(), await fail()]).toMatchObject([{ code: 6 }, { code: 8 }])
  },
)
