import { expect, test } from 'vitest'
import { allowedName, Names } from '../../parts/names.ts'
import { nameSchema } from '#shared/schemas/common.ts'

test('names stay close to the original, and are unique', () => {
  const names = new Names()
  expect(names.allocate('Orders API (v2)', 'api')).toBe('orders-api-v2')
  expect(names.allocate('orders api v2', 'api')).toBe('orders-api-v2-2')
  expect(names.allocate('…', 'api')).toBe('api')
  expect(names.allocate('x'.repeat(80), 'api')).toBe('x'.repeat(63))
  const second = names.allocate('x'.repeat(80), 'api')
  expect(second).toMatch(/^x+-2$/)
  expect(nameSchema.safeParse(second).success).toBe(true)
})

test('a long name does not end with a dot', () => {
  expect(allowedName(`${'x'.repeat(62)}.more`)).toBe('x'.repeat(62))
})
