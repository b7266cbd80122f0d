// Goal: the entitlements of a Consumer are merged as documented. Method: a table, then random cases against a simple
// second merge that looks up each item separately.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { mergeEntitlements } from '#shared/callers/entitlements.ts'

const limit = (name: string, most: number) => ({ name, limit: most, window: '1s' })

test('the limit of the Consumer comes first, then the Plan with the highest priority, then the first by name', () => {
  const plans = new Map<string, PlanSpec>([
    ['b', { limits: [limit('x', 1), limit('y', 1), limit('z', 1)], roles: ['r'] }],
    ['a', { limits: [limit('y', 2), limit('z', 2)], access: [{ api: 'one' }] }],
    ['top', { limits: [limit('z', 3)], priority: 1 }],
  ])
  const spec = { limits: [limit('x', 0)], roles: ['own', 'r'], plans: ['b', 'a', 'none', 'top'] }
  const { limits, roles, access, plans: told } = mergeEntitlements(spec, plans)
  expect(limits.map(({ limit: { name, limit: most }, from }) => [name, most, from])).toEqual([
    ['x', 0, { type: 'consumer' }],
    ['z', 3, { type: 'plan', name: 'top' }],
    ['y', 2, { type: 'plan', name: 'a' }],
  ])
  expect(roles).toEqual([
    { role: 'own', from: { type: 'consumer' } },
    { role: 'r', from: { type: 'consumer' } },
  ])
  expect(told.map(({ name, plan }) => [name, plan !== null])).toEqual([
    ['top', true],
    ['a', true],
    ['b', true],
    ['none', false],
  ])
  expect(access).toBeNull()
})

test('access rules add up; without Plans every API is open, and with only missing Plans none is', () => {
  const plans = new Map<string, PlanSpec>([
    ['a', { access: [{ api: 'one' }] }],
    ['b', { access: [{ api: 'two', methods: ['GET'] }] }],
  ])
  const rulesOf = (names: readonly string[]) =>
    mergeEntitlements(null, plans, names).access?.map(({ rule }) => rule) ?? null
  expect(rulesOf([])).toBeNull()
  expect(rulesOf(['none'])).toEqual([])
  expect(rulesOf(['b', 'a'])).toEqual([{ api: 'one' }, { api: 'two', methods: ['GET'] }])
})

test('limits and quotas agree with a search by name', () => {
  const name = fc.constantFrom('a', 'b', 'c')
  const limits = fc.uniqueArray(fc.tuple(name, fc.nat(9)), { selector: ([key]) => key })
  const given = fc.record({ limits, priority: fc.nat(2) })
  const spec = ({ limits: all, priority }: { limits: [string, number][]; priority: number }) => ({
    limits: all.map(([key, most]) => limit(key, most)),
    quotas: all.map(([key, most]) => ({ name: key, limit: most, period: 'day' as const })),
    priority,
  })
  const plansOf = fc.dictionary(fc.constantFrom('p', 'q', 'r', 's'), given)
  fc.assert(
    fc.property(given, plansOf, (own, named) => {
      const { priority: _, ...consumer } = spec(own)
      const plans = new Map(Object.entries(named).map(([key, each]) => [key, spec(each)]))
      const merged = mergeEntitlements({ ...consumer, plans: [...plans.keys()] }, plans)
      for (const key of ['a', 'b', 'c']) {
        const holders = Array.from(plans).filter(([, { limits: all }]) =>
          all.some((each) => each.name === key),
        )
        const highest = Math.max(...holders.map(([, each]) => each.priority))
        const names = holders.filter(([, each]) => each.priority === highest).map(([each]) => each)
        const best = ['p', 'q', 'r', 's'].find((each) => names.includes(each))
        const source = consumer.limits.some((each) => each.name === key)
          ? consumer
          : plans.get(best ?? '')
        const wanted = source?.limits.find((each) => each.name === key)?.limit
        expect(merged.limits.find((each) => each.limit.name === key)?.limit.limit).toBe(wanted)
        expect(merged.quotas.find((each) => each.quota.name === key)?.quota.limit).toBe(wanted)
      }
    }),
  )
})
