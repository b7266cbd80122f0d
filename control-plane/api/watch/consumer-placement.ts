import { ConfigHash, digestText } from '#shared/definitions/config-hash.ts'
import { ALL_GROUPS, hasGroup, unionOfGroups } from '#shared/base/groups.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import {
  extractAudienceKey,
  parseAudience,
  type Audience,
} from '#shared/routing/groups/audience.ts'
import type { ConsumerAudiences } from '../../ports/state.ts'

/** Consumers that are hashed in one step of `load`. */
const HASHED_AT_ONCE = 16

/** The Consumers with one key of `extractAudienceKey`, the sum of their digests, and the groups that receive them. */
type Members = {
  readonly audience: Audience
  readonly sum: ConfigHash
  count: number
  groups: readonly string[]
}

type HashedText = { readonly text: string; readonly digest: string }

/** Consumers that did not change, but reach other groups now. `key` is that of `extractAudienceKey`. */
export type RegroupedConsumers = {
  readonly key: string
  readonly before: readonly string[]
  readonly after: readonly string[]
}

/**
 * Knows which gateway groups receive the Consumers, and their part of each group's config hash. Consumers with the same team,
 * `groups` and Plans are handled together. The cost of a change therefore does not depend on the number of Consumers.
 */
export class ConsumerPlacement {
  readonly #groupsOf: (audience: Audience) => readonly string[]
  readonly #members = new Map<string, Members>()
  /** By group, or `*`. */
  readonly #sums = new Map<string, ConfigHash>()

  /** `groupsOf` returns the groups that receive a Consumer now. Call `regroup` when its results may have changed. */
  constructor(groupsOf: (audience: Audience) => readonly string[]) {
    this.#groupsOf = groupsOf
  }

  /** Adds the Consumers of a state, and yields in between. `total` is the sum of all their digests, and is modified. */
  *load(
    { largest, others: view }: CapturedConsumers,
    total: ConfigHash,
  ): Generator<undefined, void> {
    for (let at = 0; at < view.count; at++) {
      const text = view.textAt(at)
      const digest = digestText(text)
      this.add({ text, digest })
      total.removeDigest(digest)
      if (at % HASHED_AT_ONCE === 0) yield
    }
    if (largest !== undefined) this.#count(largest.key, total.toDigest(), largest.count)
  }

  /** Adds a Consumer. Returns the groups that receive it. */
  add({ text, digest }: HashedText): readonly string[] {
    return this.#count(extractAudienceKey(text), digest, 1)
  }

  /** Removes a Consumer. Returns the groups that had it. */
  remove({ text, digest }: HashedText): readonly string[] {
    return this.#count(extractAudienceKey(text), digest, -1)
  }

  /** Computes the groups of all Consumers again, and returns the differences. */
  regroup(): RegroupedConsumers[] {
    const moved: RegroupedConsumers[] = []
    for (const [key, members] of this.#members) {
      const [before, after] = [members.groups, this.#groupsOf(members.audience)]
      if (before.join() === after.join()) continue
      const digest = members.sum.toDigest()
      for (const group of before) this.#computeHash(group).removeDigest(digest)
      for (const group of after) this.#computeHash(group).addDigest(digest)
      members.groups = after
      moved.push({ key, before, after })
    }
    return moved
  }

  /** The keys of `extractAudienceKey` whose Consumers a group receives. */
  audiencesOf(group: string): string[] {
    return [...this.#members].flatMap(([key, { groups }]) => (hasGroup(groups, group) ? [key] : []))
  }

  /** The groups that have a Consumer in common with a group. */
  peersOf(group: string): readonly string[] {
    const shared = [...this.#members.values()].filter(({ groups }) => hasGroup(groups, group))
    return unionOfGroups(shared.flatMap(({ groups }) => groups))
  }

  /** Adds the Consumers of a group to its config hash. */
  addTo(sum: ConfigHash, group: string): void {
    for (const each of [ALL_GROUPS, group]) {
      const own = this.#sums.get(each)
      if (own !== undefined) sum.addDigest(own.toDigest())
    }
  }

  #count(key: string, digest: string, count: number): readonly string[] {
    const members = getOrCreate(this.#members, key, () => {
      const audience = parseAudience(key)
      return { audience, sum: new ConfigHash(), count: 0, groups: this.#groupsOf(audience) }
    })
    for (const sum of [members.sum, ...members.groups.map((group) => this.#computeHash(group))])
      sum[count > 0 ? 'addDigest' : 'removeDigest'](digest)
    members.count += count
    if (members.count === 0) this.#members.delete(key)
    return members.groups
  }

  #computeHash(group: string): ConfigHash {
    return getOrCreate(this.#sums, group, () => new ConfigHash())
  }
}

/** The Consumers of a state at one moment. The hash of the largest audience follows from the total, so its Consumers are never read. */
export type CapturedConsumers = {
  readonly largest: { readonly key: string; readonly count: number } | undefined
  readonly others: ReturnType<ConsumerAudiences['viewOf']>
}

/** Captures the current Consumers for `ConsumerPlacement.load`. Later writes do not affect the result. */
export function captureConsumers(consumers: ConsumerAudiences): CapturedConsumers {
  const sizes = Array.from(consumers.audiences, ([key, { count }]) => ({ key, count }))
  const [largest, ...others] = sizes.toSorted((a, b) => b.count - a.count)
  return { largest, others: consumers.viewOf(others.map(({ key }) => key)) }
}
