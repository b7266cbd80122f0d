import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { UsedByName } from '#gateway/callers/quotas/usage-reporter.ts'

test('adds up by name like a Map, for any names and any number of them', () => {
  const names = fc.oneof(
    fc.constantFrom('ada', 'bob', '', 'Jürgen 🐟'),
    fc.string({ unit: 'grapheme' }),
  )
  fc.assert(
    fc.property(fc.array(fc.tuple(names, fc.nat(9)), { maxLength: 500 }), (counts) => {
      const [used, expected] = [new UsedByName(), new Map<string, number>()]
      for (const [name, count] of counts) {
        const bytes = Buffer.from(`<${name}>`)
        used.add(bytes, 1, bytes.length - 1, count)
        expected.set(name, (expected.get(name) ?? 0) + count)
      }
      expect([...used.entries()]).toEqual([...expected])
    }),
  )
})
