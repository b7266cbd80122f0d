import { expect, test } from 'vitest'
import {
  HTTP2_ABUSE_BUDGET_MAX,
  HTTP2_ABUSE_BUDGET_PER_SECOND,
  AbuseBudget,
} from '#gateway/http/http2/abuse-budget.ts'

test('the budget can be used up, and refills with time', () => {
  const budget = new AbuseBudget(0)
  expect(budget.spend(HTTP2_ABUSE_BUDGET_MAX, 0)).toBe(true)
  expect(budget.spend(1, 0)).toBe(false)
  expect(budget.spend(1, (2_000 / HTTP2_ABUSE_BUDGET_PER_SECOND) * 1)).toBe(true)
  expect(budget.spend(1, (2_000 / HTTP2_ABUSE_BUDGET_PER_SECOND) * 1)).toBe(false)
})

test('useful work refills the budget, but not beyond its start value', () => {
  const budget = new AbuseBudget(0)
  budget.refill(100)
  expect(budget.spend(HTTP2_ABUSE_BUDGET_MAX, 0)).toBe(true)
  budget.refill(5)
  expect(budget.spend(5, 0)).toBe(true)
  expect(budget.spend(1, 0)).toBe(false)
})

test('the amount that refills with time can be used forever', () => {
  const budget = new AbuseBudget(0)
  for (let second = 1; second < 1_000; second++) {
    expect(budget.spend(HTTP2_ABUSE_BUDGET_PER_SECOND, second * 1_000)).toBe(true)
  }
})
