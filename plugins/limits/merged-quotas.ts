import type { Consumer, Entitlements, Identity } from 'raftway/callers'
import {
  countsTokens,
  isFor,
  isForModels,
  sharedName,
  type QuotaOwner,
  type QuotaSpec,
} from 'raftway/counters'
import type { RequestContext } from 'raftway/plugin'

/** A quota as it applies on a route. */
export type MergedQuota = {
  readonly spec: QuotaSpec
  /** The name that its use is counted under. */
  readonly counted: string
  /** Whether it applies only to calls of models, and whether it counts their tokens. */
  readonly isForModels: boolean
  readonly countsTokens: boolean
  /** Whether it comes from the Consumer or its Plan, not from the route. */
  readonly isConsumers: boolean
  /**
   * For a quota of a route: the client's quota of the same name, if that replaces it for some requests only. Else null.
   */
  readonly takenBy: QuotaSpec | null
}

/** Whether a quota applies to a request. */
export function holds({ spec, takenBy }: MergedQuota, context: RequestContext): boolean {
  return isFor(spec, context) && (takenBy === null || !isFor(takenBy, context))
}

/**
 * Returns a function that merges a Consumer's quotas with those of a route, and caches the result. The cluster keeps one count, with
 * one period, for each name. So the names of route quotas include their API: another API may use the same name differently.
 */
export function mergedQuotas(
  own: readonly QuotaSpec[],
  api: string,
): (entitlements: Entitlements) => readonly MergedQuota[] {
  const merged = new WeakMap<Entitlements, readonly MergedQuota[]>()
  return (entitlements) => {
    const known = merged.get(entitlements)
    if (known !== undefined) return known
    const given = new Map(entitlements.quotas.map((spec) => [spec.name, spec]))
    const all: MergedQuota[] = entitlements.quotas.map((spec) => {
      return { ...unitOf(spec), counted: spec.name, isConsumers: true, takenBy: null }
    })
    for (const spec of own) {
      const takenBy = given.get(spec.name) ?? null
      if (takenBy !== null && takenBy.only === undefined) continue
      all.push({ ...unitOf(spec), counted: `${spec.name}@${api}`, isConsumers: false, takenBy })
    }
    merged.set(entitlements, all)
    return all
  }
}

function unitOf(spec: QuotaSpec): Pick<MergedQuota, 'spec' | 'isForModels' | 'countsTokens'> {
  return { spec, isForModels: isForModels(spec), countsTokens: countsTokens(spec) }
}

/** Returns the owner that a Consumer's quota is charged to, given the credential. */
export function ownerOf(
  { counted, spec }: MergedQuota,
  { name: consumer, labels }: Consumer,
  { credential }: Identity,
): QuotaOwner {
  // Key names are unique within a Consumer.
  const name =
    spec.by === 'key' ? `${counted}/${credential ?? ''}` : sharedName(counted, spec, labels)
  return { consumer, name }
}
