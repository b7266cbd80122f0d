// Method: random changes, compared with a plain map.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { NameTable } from '#control-plane/state-machine/name-table.ts'

test('the table equals a plain map under random changes', () => {
  // The table is small and mostly full, so searches and deletions meet long runs.
  const step = fc.record({
    name: fc.integer({ min: 1, max: 90 }).map(String),
    isDelete: fc.boolean(),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 400 }), (steps) => {
      const table = new NameTable((id, name) => String(id) === name)
      const known = new Set<string>()
      for (const { name, isDelete } of steps) {
        const deleted = isDelete ? table.delete(name) : 0
        expect(deleted).toBe(isDelete && known.delete(name) ? Number(name) : 0)
        if (isDelete || known.has(name)) continue
        table.add(name, Number(name))
        known.add(name)
      }
      expect(table.count).toBe(known.size)
      for (const { name } of steps)
        expect(table.find(name)).toBe(known.has(name) ? Number(name) : 0)
    }),
  )
})
