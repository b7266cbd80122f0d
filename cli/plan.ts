import { definitionKey } from '#shared/definitions/changes.ts'
import { isSame, type Comparable } from '#shared/definitions/comparable.ts'

/** The effect of applying files to one definition. `before` or `after` is null where it does not exist. */
export type PlannedChange = {
  readonly change: 'created' | 'changed' | 'unchanged' | 'deleted'
  readonly kind: string
  readonly name: string
  readonly before: Comparable | null
  readonly after: Comparable | null
}

/**
 * Compares wanted definitions with the current ones. Returns changes in the order of `wanted`, then the deletions that
 * `prune` selects.
 */
export function planChanges(
  wanted: readonly Comparable[],
  standing: readonly Comparable[],
  /** Selects which other definitions to delete. Null: none. */
  prune: ((definition: Comparable) => boolean) | null,
): readonly PlannedChange[] {
  const left = new Map(standing.map((one) => [definitionKey(one.kind, one.name), one]))
  const plan: PlannedChange[] = wanted.map((after) => {
    const key = definitionKey(after.kind, after.name)
    const before = left.get(key) ?? null
    left.delete(key)
    const { kind, name } = after
    const change = before === null ? 'created' : isSame(before, after) ? 'unchanged' : 'changed'
    return { change, kind, name, before, after }
  })
  if (prune === null) return plan
  const surplus = [...left.values()].filter(prune).map((before): PlannedChange => ({
    change: 'deleted',
    kind: before.kind,
    name: before.name,
    before,
    after: null,
  }))
  return [...plan, ...surplus]
}
