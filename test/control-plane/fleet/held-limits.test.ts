// Goal: a Consumer's overview has every rate limit that applies to it, once, in the right bucket.
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'
import { HeldLimits } from '#control-plane/fleet/held-limits.ts'

const MINUTE = { name: 'minute', limit: 60, window: '1m' }
const KNOWN = { 'test-key': {} }

type Around = {
  readonly plan?: PlanSpec
  readonly labels?: Readonly<Record<string, string>>
  readonly apis?: Readonly<Record<string, Partial<ApiSpec>>>
}

/** Formats each limit that applies to ada as `NAME=LIMIT BUCKET FROM`. */
function held(spec: ConsumerSpec, { plan, labels = {}, apis = {} }: Around = {}): string[] {
  const plans = new Map(plan === undefined ? [] : [['gold', plan] as const])
  const caller = { name: 'ada', labels, spec: { plans: [...plans.keys()], ...spec } }
  const limits = new HeldLimits(caller, mergeEntitlements(caller.spec, plans))
  for (const [name, api] of Object.entries(apis)) {
    limits.addApi(name, { routes: [{ path: '/' }], plugins: KNOWN, ...api }, null)
  }
  return limits.all().map(({ limit, bucket, from }) => {
    const source = from.type === 'consumer' ? 'consumer' : from.name
    return `${limit.name}=${limit.limit} ${bucket} ${source}`
  })
}

const limited = (...limits: NonNullable<PlanSpec['limits']>): Partial<ApiSpec> => ({
  plugins: { ...KNOWN, 'test-limit': { limits } },
})

test('limits of the Consumer and its Plans count across all APIs, even without any API', () => {
  const plan = { limits: [MINUTE, { ...MINUTE, name: 'day', limit: 9 }] }
  const own = { limits: [{ ...MINUTE, limit: 5 }] }
  const all = ['minute=5 * consumer', 'day=9 * gold']
  expect(held(own, { plan })).toEqual(all)
  expect(held(own, { plan, apis: { shop: {}, cart: {} } })).toEqual(all)
})

test('a limit that replaces the one of a route counts in the bucket of the route', () => {
  const apis = {
    shop: limited(MINUTE),
    cart: limited({ ...MINUTE, name: 'other' }),
    pets: {
      routes: [{ path: '/' }, { path: '/a', plugins: { 'test-limit': { limits: [MINUTE] } } }],
    },
    free: { plugins: { 'test-limit': { limits: [MINUTE] } } },
  }
  expect(held({}, { apis })).toEqual([
    'minute=60 shop shop',
    'other=60 cart cart',
    'minute=60 pets /a pets',
  ])
  expect(held({ limits: [{ ...MINUTE, limit: 5 }] }, { apis })).toEqual([
    'minute=5 shop consumer',
    'minute=5 * consumer',
    'minute=5 pets /a consumer',
    'other=60 cart cart',
  ])
  expect(held({ limits: [{ name: 'minute', unlimited: true }] }, { apis })).toEqual([
    'minute=undefined * consumer',
    'other=60 cart cart',
  ])
})

test('a limit for some requests leaves the one of the route to all others', () => {
  const apis = { shop: limited(MINUTE), cart: limited(MINUTE) }
  const tight = (methods?: ['GET']): ConsumerSpec => ({
    limits: [{ ...MINUTE, limit: 5, only: [{ api: 'shop', ...(methods && { methods }) }] }],
  })
  expect(held(tight(['GET']), { apis })).toEqual([
    'minute=5 * consumer',
    'minute=60 shop shop',
    'minute=60 cart cart',
  ])
  expect(held(tight(), { apis })).toEqual(['minute=5 * consumer', 'minute=60 cart cart'])
})

test('limits that exempt the Consumer are omitted', () => {
  const labels = { org: 'acme' }
  const apis = {
    exempt: limited({ ...MINUTE, exempt: { consumers: ['ada'] } }),
    friends: limited({ ...MINUTE, exempt: { labels } }),
    staff: limited({ ...MINUTE, exempt: { roles: ['admin'] } }),
    strangers: limited({ ...MINUTE, authenticated: 'skip' }),
    addresses: limited({ ...MINUTE, by: 'ip' }),
    closed: limited(MINUTE),
    told: { plugins: { ...limited(MINUTE).plugins, 'test-reply': {} } },
    open: limited(MINUTE),
  }
  const access = Object.keys(apis)
    .filter((api) => api !== 'closed')
    .map((api) => ({ api }))
  expect(held({ roles: ['admin'] }, { plan: { access }, labels, apis })).toEqual([
    'minute=60 open open',
  ])
})

test('a limit that counts each API or route separately is listed once', () => {
  const limits: ConsumerSpec['limits'] = [
    { ...MINUTE, name: 'api', by: ['consumer', 'api'] },
    { ...MINUTE, name: 'route', by: ['consumer', 'route'] },
  ]
  const apis = { shop: { routes: [{ path: '/' }, { path: '/a' }] }, cart: {} }
  expect(held({ limits }, { apis })).toEqual(['api=60 * consumer', 'route=60 * consumer'])
})
