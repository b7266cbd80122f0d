import { expect, test } from 'vitest'
import { rateLimitsSchema } from '#shared/schemas/rate-limit.ts'

const PLAIN = { name: 'a', limit: 10, window: '1s' }

function issuesOf(...limits: readonly object[]): readonly string[] {
  const parsed = rateLimitsSchema.safeParse(limits)
  return parsed.success ? [] : parsed.error.issues.map(({ path }) => path.join('.'))
}

test.each([
  [PLAIN],
  [{ ...PLAIN, limit: 0 }],
  [{ name: 'a', unlimited: true }],
  [{ ...PLAIN, algorithm: 'token-bucket', burst: 100 }],
  [{ ...PLAIN, algorithm: 'fixed-window' }],
  [{ name: 'a', limit: 4, algorithm: 'concurrency', by: 'key' }],
  [{ name: 'a', limit: 4, algorithm: 'concurrency', scope: 'cluster' }],
  [{ ...PLAIN, by: ['ip', { header: 'X-Tenant' }, { claim: 'org' }, 'route'] }],
  [{ ...PLAIN, by: { label: 'org' } }],
  [{ ...PLAIN, cost: { header: 'X-Cost', max: 10 }, bucket: 'search', scope: 'cluster' }],
  [{ ...PLAIN, onFailure: 'closed', absent: 'skip', authenticated: 'skip', shown: true }],
  [{ ...PLAIN, exempt: { consumers: ['probe'], networks: ['10.0.0.0/8'], roles: ['staff'] } }],
  [{ ...PLAIN, exempt: { labels: { tier: 'internal' } } }],
])('%j is a valid limit', (limit) => {
  expect(issuesOf(limit)).toEqual([])
})

test.each([
  [{ name: 'a' }, ['0.limit', '0.window']],
  [{ name: 'a', limit: 1 }, ['0.window']],
  [{ ...PLAIN, unlimited: true }, ['0.limit', '0.window']],
  [{ ...PLAIN, unlimited: false }, ['0.unlimited']],
  [{ ...PLAIN, limit: -1 }, ['0.limit']],
  [{ ...PLAIN, window: '0s' }, ['0.window']],
  [{ ...PLAIN, window: '31d1ms' }, ['0.window']],
  [{ ...PLAIN, burst: 5 }, ['0.burst']],
  [{ ...PLAIN, algorithm: 'concurrency' }, ['0.window']],
  [{ ...PLAIN, by: [] }, ['0.by']],
  [{ ...PLAIN, cost: 0 }, ['0.cost']],
  [{ ...PLAIN, cost: { header: 'X-Cost' } }, ['0.cost']],
  [{ ...PLAIN, exempt: { labels: {} } }, ['0.exempt.labels']],
])('%j is not a valid limit', (limit, issues) => {
  expect(issuesOf(limit)).toEqual(issues)
})

test('limit names are unique', () => {
  expect(issuesOf(PLAIN, { ...PLAIN, limit: 5 })).toEqual([''])
  expect(issuesOf(PLAIN, { ...PLAIN, name: 'b' })).toEqual([])
})
