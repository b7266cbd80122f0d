// Goal: the clients of grpc-gateway and of Google's generators keep working. Method: a real gRPC server.
// @module-tag slow
import { expect, test } from 'vitest'
import { DESCRIPTORS, startGateway, startShop } from './shop-server.ts'

async function start(
  dialect: 'grpc-gateway' | 'grpc-gateway-v2' | 'google' | undefined,
  handlers: Parameters<typeof startShop>[0] = {},
) {
  const shop = await startShop(handlers)
  const headers = {
    request: { set: { 'x-set': 'gateway', 'x-unset': '{{header.absent}}' }, remove: ['x-removed'] },
  }
  const plugins = {
    headers,
    'grpc-json': { descriptors: DESCRIPTORS, ...(dialect && { dialect }) },
  }
  return { ...shop, ...(await startGateway(shop.upstream, { plugins })) }
}

const FORM = { 'content-type': 'application/x-www-form-urlencoded' }

test.for([
  ['grpc-gateway', { item: { display_name: 'a', price: 19.99 }, update_mask: 'displayName,price' }],
  ['grpc-gateway-v2', { item: { displayName: 'a', tags: [] }, updateMask: 'displayName,price' }],
] as const)(
  '%s has its own names, and reads any body that does not come from a page',
  async ([dialect, json]) => {
    const { send } = await start(dialect)
    const body = '{"displayName":"a","price":19.99}'
    expect((await send('PATCH /items/1', body, FORM)).json).toMatchObject(json)
    expect(
      (await send('PATCH /items/1', body, { ...FORM, origin: 'https://other.example' })).status,
    ).toBe(415)
  },
)

test('Grpc-Metadata- sets metadata, but none that the gateway or a plugin controls', async () => {
  const { send, calls } = await start('grpc-gateway')
  const names =
    'tenant x-set x-unset x-removed x-consumer-name x-real-ip x-forwarded-for x-caller-service authorization host te grpc-timeout'
  await send(
    'GET /items/1',
    undefined,
    Object.fromEntries(names.split(' ').map((name) => [`Grpc-Metadata-${name}`, 'client'])),
  )
  expect(
    Object.entries(calls[0]?.metadata ?? {}).filter(([, value]) =>
      String(value).includes('client'),
    ),
  ).toEqual([['tenant', 'client']])
})

test('a body is the only message of a stream, and a Struct in the query is JSON', async () => {
  const { send } = await start(undefined, {
    unary: (call, done) =>
      call.request ? done(null, call.request) : call.on('data', (item) => done(null, item)),
  })
  expect((await send('POST /collect', '{"id":"7"}')).json).toEqual({ id: '7' })
  expect((await send('GET /items/1?extra={"a":1}')).json).toEqual({ id: '1', extra: { a: 1 } })
  expect((await send('GET /items/1?extra={')).text).toContain('query.extra')
})

test('google names the status of every error, and sends a stream as one array', async () => {
  const { send } = await start('google', {
    unary: (_call, done) => done({ code: 6, details: 'taken' }),
    stream(call) {
      const { tags = [], id } = call.request as { tags?: string[]; id?: string }
      for (const tag of tags) call.write({ id: tag })
      if (id === undefined) call.end()
      else call.emit('error', { code: 6, details: 'taken' })
    },
  })
  const taken = { error: { code: 409, message: 'taken', status: 'ALREADY_EXISTS', details: [] } }
  expect((await send('GET /items/1')).json).toEqual(taken)
  expect((await send('POST /items', '{')).json).toMatchObject({
    error: { code: 400, status: 'INVALID_ARGUMENT' },
  })
  expect((await send('GET /watch')).json).toEqual([])
  expect((await send('GET /watch?tags=a&tags=b')).json).toEqual([{ id: 'a' }, { id: 'b' }])
  expect((await send('GET /watch?tags=a&id=1')).json).toEqual([{ id: 'a' }, taken])
})
