import { isForCall } from '../../../shared/callers/model-counts.ts'
import type { RateLimitSpec } from '../../../shared/definitions/consumers/rate-limit.ts'
import { placeOf } from './limit-namespace.ts'
import type { PluginServices } from '../phases/plugin.ts'
import { countByGroups } from './client-groups.ts'
import { KeyHash } from '../../../shared/callers/key-hash.ts'
import { limitFields, type LimitState } from './limit-fields.ts'
import { MergedLimits } from './merged-limits.ts'
import type { CompiledLimit } from './compiled-limit.ts'
import { PAGE_FULL, type Counters } from '../../callers/limits/counters.ts'
import type { SharedCounts } from '../../callers/limits/shared-counts.ts'
import { StoreKey } from '../../callers/limits/store-key.ts'
import type { Check, RequestContext } from '../context.ts'
import { keepHold, overReply } from './over-limit.ts'
import { countTokensLater } from './token-limits.ts'
import { askStore, type StoredLimit } from './stored-limits.ts'

type RateLimitOptions = {
  readonly limits?: readonly RateLimitSpec[] | undefined
  readonly headers?: Parameters<typeof limitFields>[0]
  /** The default for limits that specify none. */
  readonly bucket: string
  /** Limits of the caller's Consumer and Plans do not count here. */
  readonly isAlone?: true
}

/** Limits the rate of requests: 429 OVER_RATE_LIMIT. */
export function rateLimit(options: RateLimitOptions, dependencies: PluginServices): Check {
  const { counters, steadyMs, limitStore: store, metrics, sharedCounts } = dependencies
  const limits = new MergedLimits(options.limits ?? [], placeOf(options.bucket, dependencies))
  const fields = limitFields(options.headers)
  const isOldForm = options.headers === 'x-ratelimit' || options.headers === 'both'
  const hash = new KeyHash()
  const storeKey = new StoreKey()
  /** Limits of the current request, in the order of their charges. Later items are left over from other requests. */
  const charged: CompiledLimit[] = []
  /** The last result for a list of limits that all applied. Most clients have the same list. */
  let usual: { readonly limits: readonly CompiledLimit[]; readonly states: readonly LimitState[] } =
    NONE

  function statesOf(limits: readonly CompiledLimit[], count: number): readonly LimitState[] {
    if (limits === usual.limits && count === limits.length) return usual.states
    const states = charged
      .slice(0, count)
      .map((limit, at): LimitState => ({ limit, charge: counters.at(at) }))
    if (count === limits.length) usual = { limits, states }
    return states
  }

  function storedLimit(context: RequestContext, limit: CompiledLimit): StoredLimit | null {
    if (!limit.hashKey(context, storeKey)) return null
    return { limit, rule: limit.rule, cost: limit.costOf(context), key: storeKey.of(limit.name) }
  }

  function decide(context: RequestContext): number {
    let refusing = counters.decide(steadyMs())
    if (refusing === PAGE_FULL) {
      metrics.noRoom('limits', countByGroups(counters, charged, context))
      refusing = counters.decide(steadyMs())
    }
    const { uncounted } = counters
    if (uncounted > 0) {
      metrics.count('limitsUncounted', uncounted)
      metrics.noRoom('limits', uncounted)
    }
    return refusing
  }

  return (context) => {
    if (context.access.isExempt) return undefined
    counters.clear()
    let stored: StoredLimit[] | null = null
    const all = limits.of(options.isAlone ? null : context.access.entitlements)
    for (const limit of all) {
      if (!limit.concerns(context) || !fitsCall(limit, context)) continue
      if (store !== null && limit.scope === 'cluster') {
        const one = storedLimit(context, limit)
        if (one !== null) (stored ??= []).push(one)
        continue
      }
      if (!limit.hashKey(context, hash)) continue
      charged[counters.charged] = limit
      counters.charge(limit.rule, limit.costOf(context), hash, limit.isOpen)
    }
    const states = statesOf(all, counters.charged)
    if (states.length === 0 && stored === null) return undefined
    if (isOldForm) context.response.dropped = OLD_FIELDS
    const refusing = states.length === 0 ? -1 : decide(context)
    if (context.metering !== null && refusing < 0)
      countTokensLater(context, states, stored, dependencies)
    // If a local limit refuses, the store need not be asked.
    if (store !== null && stored !== null && refusing < 0) {
      const here = states.map(({ limit }) => limit)
      return askStore(context, here, stored, { store, counters, metrics, fields, steadyMs })
    }
    // V8 is slow when an array is read out of bounds.
    context.response.lines += fields(states, refusing < 0 ? null : (states[refusing] ?? null))
    if (refusing >= 0) {
      metrics.count('overLimit')
      return overReply(counters.waitMs, states[refusing]?.limit)
    }
    for (let at = 0; at < states.length; at++) keepHold(context, counters, counters.at(at))
    shareCounts(states, counters, sharedCounts)
    return undefined
  }
}

function fitsCall({ ofModels }: CompiledLimit, { metering }: RequestContext): boolean {
  return ofModels === null || isForCall(ofModels, metering)
}

const NONE = { limits: [], states: [] }

/** The target's copies would make the gateway's unreadable. No earlier plugin drops response headers. */
const OLD_FIELDS = ['x-ratelimit-limit', 'x-ratelimit-remaining', 'x-ratelimit-reset']

function shareCounts(
  states: readonly LimitState[],
  counters: Counters,
  sharedCounts: SharedCounts,
): void {
  for (let at = 0; at < states.length; at++) {
    if (states[at]?.limit.scope !== 'cluster') continue
    const { a, b, rule, cost, place } = counters.at(at)
    if (place >= 0) sharedCounts.add(a, b, rule, cost)
  }
}
