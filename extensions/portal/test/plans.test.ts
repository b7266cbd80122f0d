// Goal: a portal tells developers and operators the truth about Plans, and its commands work. Method: a node, a gateway, and a shell with curl.
// @module-tag slow
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { RunningGateway } from '#gateway/main.ts'
import { call } from '#test/conformance/api-client.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { put } from '#test/kit/put.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { TestPortal } from './leader.ts'
import { startPortalGateway, Visitor } from './visitor.ts'

const CITY = { name: 'city', in: 'path', required: true, example: "l'aquila $(exit)" }
const DAYS = { name: 'days', in: 'query', required: true, schema: { default: 3 } }
const VERSION = { name: 'X-Version', in: 'header', required: true, schema: { enum: ['2'] } }
const ORDER = { content: { 'application/json': { example: { item: "Ann's tea" } } } }
const PATHS = {
  '/all': { delete: {} },
  '/old': { get: { deprecated: true } },
  '/orders': { post: { requestBody: ORDER } },
  '/orders/{id}': { get: { parameters: [{ name: 'id', in: 'path' }] } },
  '/health': { get: {} },
  '/stores/{city}': { parameters: [CITY], get: { parameters: [DAYS, VERSION] } },
}
const OPENAPI = JSON.stringify({ openapi: '3.1.0', servers: [{ url: '/v1' }], paths: PATHS })
const STORES = "GET /v1/stores/l'aquila%20%24(exit)?days=3 2"

let cluster: Cluster
let gateway: RunningGateway
let target: Awaited<ReturnType<typeof startTarget>>
let url: string

beforeAll(async () => {
  cluster = await startCluster(1, () => ({ sealKeys: SEAL_KEYS }))
  url = cluster.url(0)
  gateway = await startPortalGateway(cluster, 'first')
  target = await startTarget(({ method, url: path, headers }, response) =>
    response.end(`${method} ${path} ${String(headers['x-version'] ?? headers['content-length'])}`),
  )
})

afterAll(async () => {
  await gateway.stop()
  await Promise.all([cluster.close(), target.close()])
})

/** Returns the warnings of a write. */
async function write(line: string, spec?: object): Promise<unknown> {
  const { status, text, body } = await call(url, `${line}?wait=applied`, spec && { json: { spec } })
  if (status >= 300) throw new Error(text)
  return body.warnings ?? []
}

/** Publishes the API `shop` in a new portal, and logs in. */
async function open({ keyAuth = {}, plan = {}, publication = {} } = {}) {
  const address = `http://127.0.0.1:${gateway.httpPort}`
  const portal = await TestPortal.open(url, { url: `${address}/portal` })
  onTestFinished(async () => void (await write(`DELETE /v1/apis/${portal.name}`)))
  const routes = [
    { path: '/shop/', rewrite: { prefix: '/' } },
    { path: '/shop/v1/health', rewrite: { prefix: '/v1/health' }, plugins: { 'key-auth': false } },
    { path: '/shop/v1/orders', rewrite: { prefix: '/v1/orders' } },
  ]
  const plugins = { 'key-auth': keyAuth }
  await put(url, 'apis/shop', { hosts: ['127.0.0.1'], routes, upstream: target.url, plugins })
  await put(url, 'plans/free', { access: [{ api: 'shop' }], ...plan })
  const spec = { api: 'shop', title: 'Shop', openapi: OPENAPI, ...publication }
  await put(url, 'publications/shop?wait=applied', spec)
  const ann = new Visitor(gateway, `${portal.name}.test`)
  ann.cookies.set('raftway-portal', (await portal.logIn('ann@example.com')).session)
  return { portal, ann }
}

function unescape(text: string): string {
  return text.replaceAll(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code)))
}

function readText({ page }: Visitor): string {
  return unescape(page.replaceAll(/<[^>]*>/g, ' ').replaceAll(/\s+/g, ' '))
}

async function paste({ page }: Visitor, env: object = {}): Promise<string> {
  const [, command = ''] = /<pre class="command">(.*?)<\/pre>/s.exec(page) ?? []
  const options = { env: { PATH: process.env['PATH'], ...env } }
  return (await promisify(execFile)('sh', ['-c', unescape(command)], options)).stdout
}

const only = (rule: object) => ({ plan: { access: [{ api: 'shop', ...rule }] } })

test.for<[string, object, string]>([
  ['the default header', {}, STORES],
  ['a list of headers', { keyAuth: { header: ['Authorization', 'X-Key'] } }, STORES],
  ['a query parameter', { keyAuth: { header: false, query: 'key' } }, STORES],
  ['a cookie', { keyAuth: { header: false, cookie: 'key' } }, STORES],
  ['basic authentication', { keyAuth: { header: false, basic: true } }, STORES],
  ['a Plan for one route', only({ routes: ['/shop/v1/orders'] }), 'GET /v1/orders/1 undefined'],
  ['a Plan for POST', only({ methods: ['POST'] }), 'POST /v1/orders 20'],
  ['no document', { publication: { openapi: undefined } }, 'GET / undefined'],
])('the commands of a new key and of the account work with %s', async ([, setup, expected]) => {
  const { ann } = await open(setup)
  await ann.change('choose-plan', { plan: 'free' })
  const API_KEY = /rwk_[\w-]+/.exec(ann.page)?.[0]
  expect(await paste(ann)).toBe(expected)
  await ann.send('GET /portal/account')
  expect(await paste(ann, { API_KEY })).toBe(expected)
})

test('the card of a Plan shows its limits, and only its published APIs', async () => {
  const secret = [{ api: 'unpublished' }]
  const plan = {
    access: [{ api: 'shop', methods: ['GET'] }, ...secret],
    quotas: [
      { name: 'monthly', limit: 10_000, period: 'month' },
      { name: 'trial', limit: 1, period: 'forever', by: 'key', only: secret },
      { name: 'budget', limit: 50, period: 'day', count: 'cost' },
    ],
    limits: [
      { name: 'burst', limit: 5, window: '10s', only: [{ api: 'shop' }] },
      { name: 'parallel', limit: 2, algorithm: 'concurrency' },
      { name: 'route', unlimited: true },
    ],
  }
  const { ann } = await open({ plan })
  for (const path of ['', 'account']) {
    await ann.send(`GET /portal/${path}`)
    expect(readText(ann)).toContain(
      'free Limits 10,000 requests per month 1 request in total for each key for some operations ' +
        '50 USD of model usage per day 5 requests per 10 seconds for Shop 2 requests at a time APIs Shop (some operations)',
    )
    expect(ann.page).not.toContain('unpublished')
  }
})

test('a Plan that does not exist is neither active, nor offered, nor awaited', async () => {
  const { portal, ann } = await open()
  await ann.change('choose-plan', { plan: 'free' })
  await ann.change('choose-plan', { plan: 'business' })
  await write('DELETE /v1/plans/business')
  await ann.send('GET /portal/account')
  expect(readText(ann)).toContain('business , which you requested, no longer exists')
  expect(readText(ann)).not.toMatch(/waiting|Request business/)

  const [consumer] = await portal.consumers()
  const json = { labels: consumer?.labels, spec: { ...consumer?.spec, plans: ['gone'] } }
  expect((await call(url, `PUT /v1/consumers/${consumer?.name}`, { json })).status).toBe(200)
  await ann.send('GET /portal/account')
  expect(readText(ann)).toMatch(/Your plan gone no longer exists.*Choose free.*No plan/)
  expect(readText(ann)).not.toMatch(/Active|Create key|curl/)
  expect((await ann.change('create-key')).status).toBe(403)
  await ann.change('choose-plan', { plan: 'free' })
  await ann.send('GET /portal/account')
  expect(readText(ann)).toMatch(/Active.*free Your plan/)
})

test('a write warns once if it leaves a published API without a Plan of the portal', async () => {
  const { portal } = await open()
  const warning = [
    `Publication/maps: no Plan of the portal "${portal.name}" allows the API "maps", so developers cannot get a key for it: ` +
      'add {api: maps} to `access` of one of its Plans',
  ]
  const api = { routes: [{ path: '/maps' }], upstream: target.url }
  await write('PUT /v1/apis/maps', api)
  expect(await write('PUT /v1/publications/maps', { api: 'maps', title: 'Open' })).toEqual([])
  expect(await write('PUT /v1/apis/maps', { ...api, plugins: { 'key-auth': {} } })).toEqual(warning)
  expect(await write('PUT /v1/plans/unlisted', { access: [{ api: 'maps' }] })).toEqual([])
  expect(await write('PUT /v1/publications/maps', { api: 'maps', title: 'Maps' })).toEqual(warning)
  expect(await write('PUT /v1/plans/plus', { access: [{ api: 'maps' }] })).toEqual([])
  expect(await write('PUT /v1/publications/maps', { api: 'maps', title: 'Atlas' })).toEqual([])
  expect(await write('DELETE /v1/plans/plus')).toEqual(warning)
})
