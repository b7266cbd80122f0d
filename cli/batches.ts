import { lazy } from '#shared/base/lazy.ts'
import { API_BODY_BYTES_MAX, OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { kindNames, type Kind } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { compileLoaded } from './documents/load-definitions.ts'
import type { PlacedDefinition } from '#shared/documents/placed-definitions.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'

/** One operation of a transaction, as it is sent. */
export type WrittenOperation =
  | (Comparable & { readonly op: 'put'; readonly ifChanged?: true })
  | { readonly op: 'delete'; readonly kind: string; readonly name: string }

/** Leaves room for the rest of the body. */
const BATCH_BYTES_MAX = (API_BODY_BYTES_MAX * 3) / 4

/**
 * Definitions in each of several transactions. Small ones are quick, so that a cluster on busy machines keeps its
 * leader. Transactions of 20,000 definitions cost three nodes on two cores their leader every time.
 */
const BATCH_OPERATIONS_MAX = 2_000

/** Kinds that others refer to come first. */
const FIRST: readonly Kind[] = ['Secret', 'Certificate', 'Plan', 'Upstream', 'Consumer']
const kindOrder = lazy((): readonly string[] => [
  ...FIRST,
  ...kindNames().filter((kind) => !FIRST.includes(kind)),
])

/**
 * Splits operations into as few transactions as possible. Nearly always that is one, in the given order. Otherwise definitions that
 * others refer to come first.
 *
 * If Defaults change, they and the APIs go into one transaction, as far as it has room. Protection may move between them, and no API
 * may be without it in between.
 */
export function splitIntoBatches(
  operations: readonly WrittenOperation[],
  standing: readonly Comparable[] = [],
): readonly (readonly WrittenOperation[])[] {
  const whole = split(operations, OPERATIONS_PER_TRANSACTION_MAX)
  if (whole.length <= 1) return whole
  const place = ({ op, kind }: WrittenOperation): number =>
    op === 'put' ? kindOrder().indexOf(kind) : 2 * kindOrder().length - kindOrder().indexOf(kind)
  const sorted = operations.toSorted((a, b) => place(a) - place(b))
  const isMoving = ({ op, kind }: WrittenOperation): boolean =>
    op === 'put' && (kind === 'Defaults' || kind === 'Api')
  const areChanged =
    standing.some(({ kind }) => kind === 'Defaults') &&
    sorted.some((each) => isMoving(each) && each.kind === 'Defaults')
  if (!areChanged) return split(sorted, BATCH_OPERATIONS_MAX)
  const from = sorted.findIndex(isMoving)
  const to = sorted.findLastIndex(isMoving) + 1
  return [
    ...split(sorted.slice(0, from), BATCH_OPERATIONS_MAX),
    ...split(sorted.slice(from, to), OPERATIONS_PER_TRANSACTION_MAX),
    ...split(sorted.slice(to), BATCH_OPERATIONS_MAX),
  ]
}

function split(
  operations: readonly WrittenOperation[],
  countMax: number,
): readonly (readonly WrittenOperation[])[] {
  const batches: WrittenOperation[][] = []
  let bytes = Infinity
  for (const operation of operations) {
    const size = Buffer.byteLength(JSON.stringify(operation)) + 1
    const last = batches.at(-1)
    const fits = bytes + size <= BATCH_BYTES_MAX && (last?.length ?? 0) < countMax
    if (last !== undefined && fits) {
      last.push(operation)
      bytes += size
    } else {
      batches.push([operation])
      bytes = size
    }
  }
  return batches
}

/**
 * Checks the combined result of several transactions before the first one is written: all references exist, and everything compiles.
 * Throws InvalidInput with every location.
 */
export function checkTogether(
  loaded: readonly PlacedDefinition[],
  standing: readonly Comparable[],
  operations: readonly WrittenOperation[],
): void {
  const gone = new Set(operations.map(({ kind, name }) => definitionKey(kind, name)))
  for (const { definition } of loaded) gone.add(definitionKey(definition.kind, definition.name))
  const others = standing.flatMap((each): readonly PlacedDefinition[] => {
    const key = definitionKey(each.kind, each.name)
    const parsed = gone.has(key) ? null : parseDefinition(each)
    return parsed?.ok === true
      ? [{ definition: parsed.value, place: () => `${key} in the cluster` }]
      : []
  })
  compileLoaded([...loaded, ...others])
}
