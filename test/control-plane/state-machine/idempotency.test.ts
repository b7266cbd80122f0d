import { expect, test } from 'vitest'
import type { IdempotencyRecord } from '#control-plane/ports.ts'
import { IdempotencyWindow } from '#control-plane/state-machine/idempotency.ts'
import { hash } from 'node:crypto'
import { kindNames } from '#shared/definitions/kinds.ts'
import { NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { Random } from '#shared/base/random.ts'

const KEYS_MAX = 50
const RESULTS_MAX = 200

/** A write of some operations without guards. */
function made(random: Random, at: number): IdempotencyRecord {
  const revision = at + 2 ** 40
  const results = Array.from({ length: random.below(9) }, () => ({
    op: random.below(2) === 0 ? ('put' as const) : ('delete' as const),
    kind: kindNames()[random.below(kindNames().length)] ?? 'Api',
    name: 'n'.repeat(1 + random.below(NAME_CHARS_MAX)),
    revision,
    created: random.below(2) === 0,
  }))
  const key = `schlüssel-${at}-${'k'.repeat(random.below(100))}`
  const result = { ok: true as const, revision, results, isRepeat: false }
  return { key, fingerprint: hash('sha256', key), result }
}

test('the window behaves like a list of all writes from which the oldest are dropped', () => {
  const random = new Random(7)
  const bounds = { keysMax: KEYS_MAX, resultsMax: RESULTS_MAX }
  let window = new IdempotencyWindow([], bounds)
  let list: (IdempotencyRecord & { readonly index: number })[] = []
  for (let at = 1; at <= 1_000; at++) {
    const record = made(random, at)
    const index = at * 3
    list.push({ ...record, index })
    const forgotten: number[] = []
    const count = () => list.reduce((sum, { result }) => sum + result.results.length, 0)
    while (list.length > KEYS_MAX || (count() > RESULTS_MAX && list.length > 1))
      forgotten.push(list.shift()?.index ?? 0)
    expect(window.remember(record, index)).toEqual([
      { type: 'idempotency', index, result: record },
      ...forgotten.map((each) => ({ type: 'idempotency-forgotten', index: each })),
    ])
    // A restart continues with the same window.
    if (at % 300 === 0) window = new IdempotencyWindow(list.toReversed(), bounds)
  }
  expect(window.size).toBe(list.length)
  for (const { key, fingerprint, result } of list) {
    expect(window.find({ key, fingerprint }, 0)).toEqual({ ...result, isRepeat: true })
    const other = { key, fingerprint: hash('sha256', 'another write') }
    expect(window.find(other, 9)).toMatchObject({
      code: 'IDEMPOTENCY_KEY_REUSED',
      currentRevision: 9,
    })
  }
})
