// Goal: a Consumer's overview has every rate limit that applies to it, once, in the right bucket.
// test/gateway/request/limits/readings.test.ts shows that gateways count there.
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import type { RateLimitSpec } from '#shared/definitions/consumers/rate-limit.ts'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'
import { HeldLimits } from '#control-plane/fleet/held-limits.ts'

const MINUTE = { name: 'minute', limit: 60, window: '1m' }
const KNOWN = { 'test-key': {} }

type Around = {
  readonly plan?: PlanSpec
  readonly labels?: Readonly<Record<string, string>>
  readonly apis?: Readonly<Record<string, Partial<ApiSpec>>>
}

/** Formats each limit that applies to ada as `NAME=LIMIT BUCKET FROM KEYS`. */
function held(spec: ConsumerSpec, { plan, labels = {}, apis = {} }: Around = {}): string[] {
  const plans = new Map(plan === undefined ? [] : [['gold', plan] as const])
  const caller = { name: 'ada', labels, spec: { plans: [...plans.keys()], ...spec } }
  const limits = new HeldLimits(caller, mergeEntitlements(caller.spec, plans))
  for (const [name, api] of Object.entries(apis)) {
    limits.addApi(name, { routes: [{ path: '/' }], plugins: KNOWN, ...api }, null)
  }
  return limits.all().map(({ limit, bucket, from, counters }) => {
    const source = from.type === 'consumer' ? 'consumer' : from.name
    const keys = counters?.map(({ key }) => key.join('+')).join(',') ?? 'unknown'
    return `${limit.name}=${limit.limit} ${bucket} ${source} ${keys}`
  })
}

const limited = (...limits: NonNullable<PlanSpec['limits']>): Partial<ApiSpec> => ({
  plugins: { ...KNOWN, 'test-limit': { limits } },
})

test('limits of the Consumer and its Plans count across all APIs, even without any API', () => {
  const plan = { limits: [MINUTE, { ...MINUTE, name: 'day', limit: 9 }] }
  const own = { limits: [{ ...MINUTE, limit: 5 }] }
  const all = ['minute=5 * consumer ada', 'day=9 * gold ada']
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
    'minute=60 shop shop ada',
    'other=60 cart cart ada',
    'minute=60 pets /a pets ada',
  ])
  expect(held({ limits: [{ ...MINUTE, limit: 5 }] }, { apis })).toEqual([
    'minute=5 shop consumer ada',
    'minute=5 * consumer ada',
    'minute=5 pets /a consumer ada',
    'other=60 cart cart ada',
  ])
  expect(held({ limits: [{ name: 'minute', unlimited: true }] }, { apis })).toEqual([
    'minute=undefined * consumer unknown',
    'other=60 cart cart ada',
  ])
})

test('a limit for some requests leaves the one of the route to all others', () => {
  const apis = { shop: limited(MINUTE), cart: limited(MINUTE) }
  const tight = (methods?: ['GET']): ConsumerSpec => ({
    limits: [{ ...MINUTE, limit: 5, only: [{ api: 'shop', ...(methods && { methods }) }] }],
  })
  expect(held(tight(['GET']), { apis })).toEqual([
    'minute=5 * consumer ada',
    'minute=60 shop shop ada',
    'minute=60 cart cart ada',
  ])
  expect(held(tight(), { apis })).toEqual(['minute=5 * consumer ada', 'minute=60 cart cart ada'])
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
    'minute=60 open open ada',
  ])
})

test('keys, APIs, routes and labels are counted separately, and counters that depend on a request are unknown', () => {
  const keys = ['a', 'b'].map((name) => ({ name, hash: `hash-${name}` }))
  const by = (name: string, parts: RateLimitSpec['by']): RateLimitSpec => ({
    ...MINUTE,
    name,
    by: parts,
  })
  const limits = [
    by('key', 'key'),
    by('api', ['consumer', 'api']),
    by('org', { label: 'org' }),
    by('team', { label: 'team' }),
    by('ip', ['consumer', 'ip']),
  ]
  const apis = { shop: { routes: [{ path: '/' }, { path: '/a' }] }, cart: {} }
  const labels = { org: 'acme' }
  expect(held({ limits, credentials: { keys } }, { labels, apis })).toEqual([
    'key=60 * consumer hash-a,hash-b',
    'api=60 * consumer ada+shop',
    'api=60 * consumer ada+cart',
    'org=60 * consumer acme',
    'team=60 * consumer unknown',
    'ip=60 * consumer unknown',
  ])
  // Credentials other than API keys may be counted.
  expect(held({ limits: limits.slice(0, 1) })).toEqual(['key=60 * consumer unknown'])
})
