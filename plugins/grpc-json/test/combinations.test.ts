// Goal: `grpc-json` works with the rest of a route. Method: a real gRPC server behind a worker.
import { promisify } from 'node:util'
import { credentials, makeGenericClientConstructor, Metadata } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { testGateway } from 'raftway/testing'
import { api } from '#test/gateway/support/definitions.ts'
import { call } from '#test/gateway/support/grpc-web.ts'
import { DESCRIPTORS, sender, SHOP, startGateway, startShop } from './shop-server.ts'

const RULES = { 'grpc-json': { descriptors: DESCRIPTORS } }

test('clients of gRPC and gRPC-Web use the same route', async () => {
  const { upstream } = await startShop()
  const gateway = await startGateway(upstream, { plugins: { 'grpc-web': {}, compress: {} } })
  const Client = makeGenericClientConstructor(SHOP, 'Shop')
  const client = new Client(new URL(gateway.url).host, credentials.createInsecure())
  onTestFinished(() => client.close())
  const native = promisify((done: () => void) => client['Unmapped']?.({ id: 'a' }, done))
  expect(await native()).toEqual({ id: 'a' })
  const body = Buffer.from([0, 0, 0, 0, 3, 10, 1, 97])
  expect(await call(gateway, { path: '/shop.Shop/Get', body })).toMatchObject({
    messages: ['\n\u0001a'],
    trailers: { 'grpc-status': '0' },
  })
})

test('validate and transform get the JSON of the request, and compress that of the response', async () => {
  const { send } = await startGateway((await startShop()).upstream, {
    plugins: {
      validate: { body: { type: 'object', required: ['name'] } },
      transform: { request: { template: '{"displayName":{{json .name}}}' } },
      compress: { bytesMin: 1 },
    },
  })
  expect((await send('POST /items', '{}')).status).toBe(400)
  expect(await send('POST /items', '{"name":"a"}', { 'accept-encoding': 'gzip' })).toMatchObject({
    json: { displayName: 'a' },
    headers: { 'content-encoding': 'gzip' },
  })
})

const HIDING = { transform: { response: { template: '{"name":{{json .id}}}' } } }

test('a response that transform cannot change is not sent', async () => {
  const { calls, upstream } = await startShop()
  const { send } = await startGateway(upstream, { plugins: HIDING })
  expect([(await send('GET /items/1')).status, calls]).toEqual([500, []])
})

test('cache and transform work in front of an internal API, and cache skips the route itself', async () => {
  const { calls, upstream } = await startShop({
    unary(unary, done) {
      unary.sendMetadata(Metadata.fromHttp2Headers({ 'cache-control': 'max-age=600' }))
      done(null, unary.request)
    },
  })
  const inner = api('inner', '/', upstream, { internal: true, plugins: RULES })
  const plugins = { ...HIDING, cache: {}, 'grpc-json': undefined }
  const { send } = await startGateway({ api: 'inner' }, { plugins }, inner)
  for (const id of ['1', '1', '2'])
    expect((await send(`GET /items/${id}`)).json).toEqual({ name: id })
  expect(calls).toHaveLength(2)
  const direct = await startGateway(upstream, { plugins: { cache: {} } })
  for (const id of ['1', '2']) expect((await direct.send(`GET /items/${id}`)).json).toEqual({ id })
})

test('the rules apply to the rewritten path', async () => {
  const routes = [{ path: '/shop/', rewrite: { prefix: '/items/' } }]
  const { send } = await startGateway((await startShop()).upstream, { routes })
  expect((await send('GET /shop/7?active=1')).json).toEqual({ id: '7', active: true })
})

test('no other spelling of a path avoids its stricter route', async () => {
  const { calls, upstream } = await startShop()
  const plugins = { 'key-auth': {} }
  const strict = ['/admin/', '/items/a@b', '/files/secret/'].map((path) => ({ path, plugins }))
  const { send } = await startGateway(upstream, { routes: [{ path: '/' }, ...strict] })
  for (const line of [
    'POST /admin/reset',
    'POST /%61dmin/reset',
    'POST /admin%2Freset',
    'POST //admin/reset',
    'POST /shop.Admin/Reset',
    'GET /items/a%40b',
    'GET /files/%73ecret/a',
    'GET /files/secret%2Fa',
    'GET /files/a/..%2Fsecret/a',
  ])
    expect([line, (await send(line)).status >= 400]).toEqual([line, true])
  expect(calls).toEqual([])
})

test('a GET is retried, and a POST is not', async () => {
  const { calls, upstream } = await startShop({ unary: (_call, done) => done({ code: 14 }) })
  const retries = { attempts: 1, statuses: [503] }
  const { send } = await startGateway({ ...upstream, retries })
  expect((await send('GET /items/1')).status).toBe(503)
  expect((await send('POST /items', '{}')).status).toBe(503)
  expect(calls.map(({ path }) => path.split('/')[2])).toEqual(['Get', 'Get', 'Create'])
})

test('an upstream without HTTP/2 gets an error that says so', async () => {
  const { targets } = (await startShop()).upstream
  const { json } = await (await startGateway({ targets })).send('GET /items/1')
  expect(json).toMatchObject({ error: { code: 'UPSTREAM_PROTOCOL' } })
})

test('records have the request of the client, and the outcome of the call', async () => {
  const { upstream } = await startShop({
    unary(unary, done) {
      unary.sendMetadata(new Metadata())
      done({ code: 5 })
    },
    stream(stream) {
      stream.write({})
      stream.emit('error', { code: 13 })
    },
  })
  const gateway = await testGateway({ definitions: [api('a', '/', upstream, { plugins: RULES })] })
  onTestFinished(() => gateway.stop())
  const { text } = await sender(gateway.url)('GET /items/1')
  await sender(gateway.url)('GET /watch')
  expect(gateway.records()).toMatchObject([
    { method: 'GET', path: '/items/1', status: 404, grpcStatus: 5, responseBytes: text.length },
    { path: '/watch', status: 200, grpcStatus: 13, outcome: 'failed' },
  ])
})
