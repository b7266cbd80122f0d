// Goal: the fields and metrics of an operator's plugin reach logs, analytics and /metrics without further code.
// Method: real nodes and gateways with a plugin folder.
// @module-tag processes
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { call, Fleet } from './processes.ts'

const MANIFEST = {
  flags: { 'shop-size': { type: 'integer', max: 9, description: 'a size' } },
  fields: {
    tenant: { type: 'text', cardinality: 'low', description: 'the tenant' },
    order: { type: 'count', description: 'a word of SQL' },
    lookupMs: { type: 'millis', description: 'a duration' },
  },
  metrics: {
    seen: {
      type: 'counter',
      name: 'shop_seen_total',
      help: 'Requests.',
      labels: { tenant: 'text', result: ['good', 'bad'] },
    },
    lookups: { type: 'histogram', name: 'shop_lookup_seconds', help: 'Lookups.' },
  },
}

/** Returns the source of the plugin `shop`, with these further members. */
const sourceOf = (members: object | null): string => `import { definePlugin } from 'raftway/plugin'
export default definePlugin({
  name: 'shop',
  ...${JSON.stringify(members)},
  setup: (_options, { metrics }) => ({
    done(context) {
      const tenant = context.exchange.header('x-tenant')
      context.record({ tenant, order: context.response.status + 0.4, lookupMs: 20 })
      metrics.seen.add(1, { tenant, result: 'good' })
      metrics.lookups.observe(20)
    },
  }),
})`

let fleet: Fleet

beforeEach(() => {
  fleet = new Fleet()
})
afterEach(() => fleet.close())

/** Writes the plugin `shop`, and returns the option that loads it. */
async function pluginWith(manifest: object | null, folder = 'plugins'): Promise<string[]> {
  const dir = join(fleet.dir, folder)
  await mkdir(dir)
  await writeFile(join(dir, 'shop.mjs'), sourceOf(manifest))
  return ['--plugins', dir]
}

/** Sends two requests through a gateway with the plugin. Returns the gateway, and the URL of the node's analytics. */
async function serve(ofNode: object | null) {
  await fleet.form(1, ['--analytics', 'on', ...(await pluginWith(ofNode, 'of-node'))])
  const node = fleet.nodes[0]?.url ?? ''
  const upstream = { targets: [{ url: await fleet.target('a') }] }
  const spec = { routes: [{ path: '/' }], upstream, plugins: { shop: {} } }
  await call(`${node}/v1/apis/a`, 'PUT', { spec })
  const log = join(fleet.dir, 'access.log')
  const gateway = await fleet.gateway([...(await pluginWith(MANIFEST)), '--access-log', log])
  await gateway.ready()
  for (const tenant of ['acme', 'two words']) {
    await (await fetch(gateway.traffic, { headers: { 'x-tenant': tenant } })).text()
  }
  return { gateway, log, analytics: `${node}/v1/analytics` }
}

test('declared fields reach the access log and analytics, and declared metrics reach /metrics', async () => {
  const { gateway, log, analytics } = await serve(MANIFEST)
  await expect
    .poll(() => readFile(log, 'utf8'))
    .toContain(
      '"callerService":null,"calledService":null,"tenant":"acme","order":200,"lookupMs":20.000}\n',
    )
  const metrics = await (await fetch(`${gateway.url}/metrics`)).text()
  expect(metrics).toContain('raftway_gateway_shop_seen_total{tenant="acme",result="good"} 1\n')
  expect(metrics).toContain('raftway_gateway_shop_seen_total{tenant="other",result="good"} 1\n')
  expect(metrics).toContain('raftway_gateway_shop_lookup_seconds_sum 0.04\n')
  await expect
    .poll(async () => (await call(`${analytics}?by=tenant&filter=tenant:ac*`)).body['rows'])
    .toMatchObject([{ tenant: 'acme', order: 200, lookupP50Ms: expect.closeTo(20, -0.5) }])
  const { body } = await call(`${analytics}/fields`)
  expect(body['groups']).toContainEqual({ name: 'tenant', title: 'tenant' })
  expect(body['totals']).toContainEqual({ name: 'lookupP50Ms', title: 'lookupMs', type: 'millis' })
})

test('a node that does not know the fields stores the records without them', async () => {
  const { analytics } = await serve(null)
  await expect
    .poll(async () => (await call(`${analytics}?by=api`)).body['rows'])
    .toMatchObject([{ api: 'a', requests: 2 }])
})

const TEXT = { type: 'text', description: 'a' }
const COUNTER = { type: 'counter', help: 'a' }

test.for([
  [{ fields: { Status: TEXT } }, 'fields.Status: the name must be in camelCase'],
  [{ fields: { useragent: TEXT } }, 'fields.useragent: Raftway uses this name'],
  [{ fields: { team: TEXT } }, 'fields.team: the plugin "model" uses this name'],
  [{ metrics: { a: { ...COUNTER, name: 'requests_total' } } }, 'Raftway reserves the name'],
  [{ flags: { 'data-dir': { type: 'text', description: 'a' } } }, 'this flag already exists'],
  [{ errors: { A: { status: 200, message: 'a' } } }, 'errors.A: status must be 400 to 599'],
  [{ name: 'store' }, 'its name must be "shop"'],
  [{ error: {} }, '"error" is not one of name, '],
  [{ stage: 'last' }, 'stage must be one of access, '],
  [{ options: { a: 1 } }, 'must be a zod schema'],
] as const)('a gateway does not start with the manifest %j', async ([manifest, reason]) => {
  const gateway = await fleet.gateway([...(await pluginWith(manifest)), '--definitions', fleet.dir])
  await expect.poll(() => gateway.exitCode).toBeGreaterThan(0)
  expect(gateway.output).toMatch(/PLUGIN_UNUSABLE: .*("shop"|shop\.mjs)/)
  expect(gateway.output).toContain(reason)
})

test('a declared option becomes a flag of the gateway, and is validated', async () => {
  const gateway = await fleet.gateway([...(await pluginWith(MANIFEST)), '--shop-size', '10'])
  await expect.poll(() => gateway.exitCode).toBe(2)
  expect(gateway.output).toContain('--shop-size: must be at most 9')
})
