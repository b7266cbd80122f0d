// Goal: numbers are formatted consistently everywhere.
import { expect, test } from 'vitest'
import {
  formatCounted,
  formatFound,
  formatShort,
} from '#extensions/console/web/components/format.ts'

test('a count of one uses the singular', () => {
  expect(formatCounted(1, 'definition')).toBe('1 definition')
  expect(formatCounted(5_000, 'Api')).toBe('5,000 Apis')
  expect(formatFound(2, 2, 'Api')).toBe('2 Apis')
  expect(formatFound(0, 2, 'Api')).toBe('0 of 2')
})

test('fractions keep two digits, so that axes have no duplicate labels', () => {
  expect([0, 0.05, 0.123, 1.25, 12_345].map(formatShort)).toEqual([
    '0',
    '0.05',
    '0.12',
    '1.3',
    '12.3K',
  ])
})
