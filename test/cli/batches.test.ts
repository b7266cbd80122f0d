import { expect, test } from 'vitest'
import { splitIntoBatches, type WrittenOperation } from '#cli/batches.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'

function deletions(count: number): readonly WrittenOperation[] {
  return Array.from({ length: count }, (_, at) => ({ op: 'delete', kind: 'Api', name: `a${at}` }))
}

test('operations that fit into one transaction are sent as one', () => {
  const whole = deletions(OPERATIONS_PER_TRANSACTION_MAX)
  expect(splitIntoBatches(whole)).toEqual([whole])
})

test('operations that do not fit are sent in small transactions, so that a busy leader survives them', () => {
  const many = deletions(OPERATIONS_PER_TRANSACTION_MAX + 1)
  const batches = splitIntoBatches(many)
  expect(batches.flat()).toEqual(many)
  expect(Math.max(...batches.map(({ length }) => length))).toBe(2_000)
})

test('changed Defaults are sent together with all APIs, because protection may move between them', () => {
  const put = (kind: string, name: string) => ({ op: 'put', kind, name, spec: {} }) as const
  const consumers = Array.from({ length: OPERATIONS_PER_TRANSACTION_MAX }, (_, at) =>
    put('Consumer', `c${at}`),
  )
  const apis = Array.from({ length: 3_000 }, (_, at) => put('Api', `a${at}`))
  const defaults = put('Defaults', 'default')
  const batches = splitIntoBatches([...apis, defaults, ...consumers], [defaults])
  expect(batches.filter((batch) => batch.some(({ kind }) => kind !== 'Consumer'))).toEqual([
    [defaults, ...apis],
  ])
  // New ones only add protection, so they come first.
  const [first] = splitIntoBatches([...apis, defaults, ...consumers]).slice(-2)
  expect(first?.find(({ kind }) => kind !== 'Consumer')).toBe(defaults)
})
