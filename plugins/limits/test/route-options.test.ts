// Goal: limits and quotas of routes refuse the fields that are for Consumers and Plans.
import { expect, test } from 'vitest'
import { parseDefinition } from '#shared/definitions/parse.ts'

function issuesOf(kind: string, spec: unknown, name = 'one'): readonly string[] {
  const parsed = parseDefinition({ kind, name, spec })
  return parsed.ok ? [] : parsed.issues.map(({ path, message }) => `${path}: ${message}`)
}

test('quotas of routes cannot have alerts, because nodes send those for Consumers and Plans', () => {
  const quota = { name: 'calls', limit: 10, period: 'day' }
  const alerts = { percents: [100], url: 'https://billing.example.com/hook' }
  const shop = (quotas: readonly object[]): object => ({
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
    plugins: { quota: { quotas } },
  })
  expect(issuesOf('Api', shop([quota]))).toEqual([])
  expect(issuesOf('Plan', { quotas: [{ ...quota, alerts }] })).toEqual([])
  expect(issuesOf('Api', shop([quota, { ...quota, name: 'more', alerts }]))).toEqual([
    'spec.plugins.quota.quotas: has alerts, which are for quotas of Consumers and Plans',
  ])
})

test('limits and quotas of routes cannot have `only`, which is for Consumers and Plans', () => {
  const only = [{ api: 'shop', routes: ['/'], methods: ['GET'] }]
  const limits = [{ name: 'a', limit: 1, window: '1s', only }]
  const quotas = [{ name: 'b', limit: 1, period: 'day', only }]
  expect(issuesOf('Plan', { limits, quotas })).toEqual([])
  expect(issuesOf('Consumer', { limits, quotas })).toEqual([])
  const upstream = { targets: [{ url: 'http://127.0.0.1:1' }] }
  const plugins = { 'rate-limit': { limits }, quota: { quotas } }
  expect(issuesOf('Api', { routes: [{ path: '/' }], upstream, plugins })).toEqual([
    'spec.plugins.rate-limit.limits: has `only`, which is for limits of Consumers and Plans',
    'spec.plugins.quota.quotas: has `only`, which is for quotas of Consumers and Plans',
  ])
})
