import { RaftwayError } from '#shared/base/errors.ts'
import { ALL_GROUPS, groupsText } from '#shared/base/groups.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { GroupIndex } from '#shared/routing/groups/group-index.ts'
import { sizeChange, sizeOf } from '../../base/stored-definition.ts'
import type { AppliedChange, StoredChange } from '../../ports.ts'
import { isExempt, onlyTakesAway } from '../exemptions.ts'
import type { ProposedWrite } from '../rule.ts'
import { toIndexChange } from '../rollouts.ts'

type Change = Pick<StoredChange, 'kind' | 'name' | 'after'>

/** `--config-size-max` and `--group-size-max`, as `sizeOf` counts. */
export type SizeOptions = { readonly configBytesMax: number; readonly groupBytesMax: number }

/** Refuses writes that make the config, or that of a gateway group, too large. */
export class SizeLimits {
  readonly #options: SizeOptions
  /** Null while all definitions together would fit into one group. */
  #groups: GroupSizes | null = null

  constructor(options: SizeOptions) {
    this.#options = options
  }

  /** Throws CONFIG_TOO_LARGE. */
  *check(write: ProposedWrite): Generator<undefined, readonly never[]> {
    if (isExempt(write)) return []
    const { configBytesMax, groupBytesMax } = this.#options
    const { size } = write.stored
    const placed = write.changes.filter(({ kind }) => kind !== 'Consumer')
    const growth = growthOf(write.changes)
    const isTooLarge = growth > 0 && size.consumers + size.others + growth > configBytesMax
    const mayOverflow = placed.length > 0 && size.others + growthOf(placed) > groupBytesMax
    if (!(isTooLarge || mayOverflow) || (yield* onlyTakesAway(write))) return []
    if (isTooLarge) throw tooLarge('The config', configBytesMax, '--config-size-max')
    if (this.#groups === null || this.#groups.isIncomplete) this.#groups = new GroupSizes(write)
    const full = yield* this.#groups.findOverflowing(write, groupBytesMax)
    if (full.length === 0) return []
    // A shared definition reaches the groups of other teams.
    const which = write.request.scope === undefined ? groupsText(full) : 'a gateway group'
    throw tooLarge(`The config of ${which}`, groupBytesMax, '--group-size-max')
  }

  onApplied({ changes }: AppliedChange): void {
    this.#groups?.invalidate(changes.map((each) => (each.op === 'put' ? each.definition : each)))
  }

  /** Frees the index. Call it when the state was replaced, or the node no longer leads. */
  reset(): void {
    this.#groups = null
  }
}

/** The bytes that changes add to the config. Negative if it shrinks. */
export function growthOf(changes: readonly StoredChange[]): number {
  return changes.reduce((sum, change) => sum + sizeChange(change), 0)
}

/**
 * The size of each group, with all that its definitions refer to. A write is tried out on an index of its own. The next check first
 * compares those definitions with the stored ones, so it costs O(changes).
 */
class GroupSizes {
  /** A check was abandoned, and has left the index in the middle of a change. */
  isIncomplete = false
  readonly #index = new GroupIndex()
  readonly #sizes = new Map<string, number>()
  /** The definitions whose stored version may differ from that in the index. */
  readonly #stale = new Map<string, Omit<Change, 'after'>>()

  constructor({ stored }: ProposedWrite) {
    for (const kind of kindNames()) if (kind !== 'Consumer') this.invalidate(stored.listOf(kind))
  }

  invalidate(subjects: readonly Omit<Change, 'after'>[]): void {
    for (const { kind, name } of subjects)
      if (kind !== 'Consumer') this.#stale.set(definitionKey(kind, name), { kind, name })
  }

  /** The groups that a write enlarges to more than `bytesMax`. */
  *findOverflowing(
    { stored, changes, pending }: ProposedWrite,
    bytesMax: number,
  ): Generator<undefined, string[]> {
    this.isIncomplete = true
    for (const each of pending) this.invalidate(each.changes)
    const outdated = [...this.#stale].flatMap(([key, { kind, name }]) => {
      const after = stored.find(kind, name) ?? null
      return after && after.text === this.#index.placementOf(key).definition?.text
        ? []
        : { kind, name, after }
    })
    this.#stale.clear()
    // None of these is certain to commit.
    for (const each of [...pending, { changes }]) this.invalidate(each.changes)
    yield* this.#apply(outdated)
    const growth = yield* this.#apply(changes)
    this.isIncomplete = false
    return [...(growth.get(ALL_GROUPS) ? this.#sizes : growth).keys()].filter(
      (group) => bytesIn(growth, group) > 0 && bytesIn(this.#sizes, group) > bytesMax,
    )
  }

  /** Returns the growth of each group. */
  *#apply(changes: readonly Change[]): Generator<undefined, ReadonlyMap<string, number>> {
    const growth = new Map<string, number>()
    for (const { before, after } of yield* this.#index.apply(changes.map(toIndexChange))) {
      for (const [{ definition, groups }, sign] of [
        [before, -1],
        [after, 1],
      ] as const) {
        const bytes = sign * sizeOf(definition)
        for (const group of groups) addBytes(growth, group, bytes)
      }
      yield
    }
    for (const [group, bytes] of growth) addBytes(this.#sizes, group, bytes)
    return growth
  }
}

function addBytes(sizes: Map<string, number>, group: string, bytes: number): void {
  sizes.set(group, (sizes.get(group) ?? 0) + bytes)
  if (sizes.get(group) === 0) sizes.delete(group)
}

function bytesIn(sizes: ReadonlyMap<string, number>, group: string): number {
  return (sizes.get(ALL_GROUPS) ?? 0) + (group === ALL_GROUPS ? 0 : (sizes.get(group) ?? 0))
}

function tooLarge(subject: string, bytesMax: number, option: string): RaftwayError {
  const detail = `${subject} would exceed its limit of ${bytesMax} bytes. Delete or shrink definitions, or raise ${option} on every node.`
  return new RaftwayError('CONFIG_TOO_LARGE', detail)
}
