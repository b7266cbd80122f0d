// Goal: history returns each revision exactly as it was written, for all kinds of changes, and takes little space.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { HistoryChange, HistoryRecord } from '#control-plane/ports.ts'
import {
  historyHead,
  historyPart,
  historyTexts,
} from '#control-plane/storage/history/history-values.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { StoredDefinition } from '#control-plane/base/stored-definition.ts'
import { api } from '../../state-machine/samples.ts'

type Numbers = Pick<Definition, 'revision' | 'createdRevision'>

function definition(numbers: Numbers, labels: Record<string, string>): Definition {
  const { kind, name, spec } = api('a')
  return { kind, name, labels, spec, ...numbers } as Definition
}

function recordOf(...changes: (readonly [Definition | null, Definition | null])[]): HistoryRecord {
  return {
    revision: 1_000,
    atMs: 5,
    author: 'ann',
    message: 'two\nlines',
    changes: changes.map(([before, after]): HistoryChange => {
      const { kind, name } = (after ?? before)!
      return { op: after === null ? 'delete' : 'put', kind, name, after, before }
    }),
  }
}

function textsOf(record: HistoryRecord): { readonly at: number; readonly text: string }[] {
  const changes = record.changes.map(({ before, after, ...change }) => ({
    ...change,
    before: before && StoredDefinition.of(before),
    after: after && StoredDefinition.of(after),
  }))
  return [...historyTexts({ ...record, changes })]
}

/** The record after a round trip through its stored values, and the number of those values. */
function stored(record: HistoryRecord): { readonly record: unknown; readonly values: number } {
  const values = textsOf(record).map(({ at, text }) => ({ at, bytes: Buffer.from(text) }))
  const parts = values.map(({ at, bytes }) => historyPart(at, bytes.toString()))
  const { count, ...head } = parts[0]!.head!
  expect(historyHead(values[0]!.bytes)).toEqual({ ...head, count })
  const changes = parts.flatMap((part) => part.changes)
  expect([changes.length, parts.slice(1).every((part) => part.head === null)]).toEqual([
    count,
    true,
  ])
  return { record: { ...head, changes }, values: values.length }
}

test('a definition is restored exactly, whatever it shares with its previous version', () => {
  // Characters that share half of their bytes, and characters that other formats use as line ends.
  const text = fc.array(
    fc.constantFrom('a', 'b', 'é', '😀', '😁', '\u2028', '\r\n', '"', '\ud83d', '{'),
    {
      maxLength: 200,
      size: 'max',
    },
  )
  const numbers = fc.constantFrom(
    { revision: 7, createdRevision: 7 },
    { revision: 99, createdRevision: 7 },
    { revision: 99, createdRevision: 50 },
  )
  const some = fc.option(fc.tuple(numbers, fc.constantFrom('x', 'y'), text, text))
  fc.assert(
    fc.property(some, some, (first, second) => {
      const [before, after] = [first, second].map((made, at) => {
        if (made === null) return null
        const [old, label, start, end] = made
        const revision = at === 1 ? 1_000 : old.revision
        return definition({ ...old, revision }, { [label]: start.join('') + end.join('') })
      }) as [Definition | null, Definition | null]
      if (before === null && after === null) return
      const record = recordOf([before, after])
      const back = stored(record).record as HistoryRecord
      expect(back).toEqual(record)
      // The hash depends on the text, so the order of members matters.
      expect(JSON.stringify(back.changes)).toBe(JSON.stringify(record.changes))
    }),
    { numRuns: 1_000 },
  )
})

test('unchanged parts are stored once', () => {
  const labels = { x: 'x'.repeat(10_000), y: '1', z: 'z'.repeat(10_000) }
  const before = definition({ revision: 7, createdRevision: 7 }, labels)
  const after = definition({ revision: 1_000, createdRevision: 7 }, { ...labels, y: '2' })
  const [value] = textsOf(recordOf([before, after]))
  expect(value!.text.length).toBeLessThan(JSON.stringify(after).length + 200)
})

test('the size of a stored value does not depend on the number of changes', () => {
  const changes = Array.from({ length: 1_000 }, (_, i): readonly [null, Definition] => [
    null,
    definition({ revision: 1_000, createdRevision: 1_000 }, { n: `${i}`, x: 'x'.repeat(300) }),
  ])
  const record = recordOf(...changes)
  for (const { text } of textsOf(record)) expect(text.length).toBeLessThan(70_000)
  const back = stored(record)
  expect(back.record).toEqual(record)
  expect(back.values).toBeGreaterThan(3)
})
