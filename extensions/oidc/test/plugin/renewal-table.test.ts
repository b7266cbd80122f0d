import { expect, test } from 'vitest'
import { RENEWALS_CHARS_MAX, RenewalTable } from '../../plugin/renewal-table.ts'
import { SESSION_OVERLAP_MS } from '../../plugin/bounds.ts'

const claim = (owner: string, key = 'k') =>
  ({ type: 'claim', key, owner, forMs: 100, dueForMs: 0 }) as const

test('a renewal whose owner never finishes is not granted to anybody else', () => {
  const table = new RenewalTable()
  const states = [
    table.apply(claim('a'), 0),
    table.apply(claim('a'), 1),
    table.apply(claim('b'), 99),
    table.apply(claim('b'), 100),
    table.apply(claim('b'), 100 + SESSION_OVERLAP_MS),
  ]
  expect(states.map(({ type }) => type).join()).toBe('granted,granted,pending,unknown,granted')
})

test('an account that has used its share keeps its results, and is granted nothing until they expire', () => {
  const table = new RenewalTable()
  const result = 'x'.repeat(0.8 * RENEWALS_CHARS_MAX - 256)
  table.apply({ type: 'finish', key: 'k', owner: 'a', forMs: 50, result }, 0)
  expect(table.apply(claim('b', 'other'), 49).type).toBe('unknown')
  expect(table.apply(claim('b', 'third'), 49, 'another account').type).toBe('granted')
  expect(table.apply(claim('b'), 49).type).toBe('done')
  expect(table.apply(claim('b', 'other'), 50).type).toBe('granted')
})
