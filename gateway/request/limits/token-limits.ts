import { countsTokens, tokensOf } from '../../../shared/callers/model-counts.ts'
import type { RequestContext } from '../context.ts'
import type { PluginServices } from '../phases/plugin.ts'
import type { CompiledLimit } from './compiled-limit.ts'
import type { StoreCharge } from '../../callers/limits/limit-store.ts'
import type { StoredLimit } from './stored-limits.ts'

/**
 * Counts the tokens of a model call when it ends, even beyond the limits. Call it right after the decision: `here` has the limit
 * of each charge in the counters.
 */
export function countTokensLater(
  context: RequestContext,
  here: readonly { readonly limit: CompiledLimit }[],
  stored: readonly StoredLimit[] | null,
  { counters, steadyMs, limitStore, metrics, sharedCounts }: PluginServices,
): void {
  const spent = ({ ofModels }: CompiledLimit): number =>
    ofModels !== null && countsTokens(ofModels) && context.metering !== null
      ? tokensOf(ofModels, context.metering)
      : 0
  const keys = here.map(({ limit }, at) => ({ limit, a: counters.at(at).a, b: counters.at(at).b }))
  const store = async (charges: readonly StoreCharge[]): Promise<void> => {
    const decision = await limitStore?.decide(charges)
    if (decision === null) metrics.count('limitsUncounted', charges.length)
  }
  const requestOver = (): void => {
    for (const key of keys) {
      const { a, b, limit } = key
      const cost = spent(limit)
      if (cost === 0) continue
      counters.countElsewhere(limit.rule, cost, key, steadyMs())
      if (limit.scope === 'cluster') sharedCounts.add(a, b, limit.rule, cost)
    }
    const charges = (stored ?? [])
      .map(({ key, limit, rule }) => ({ key, rule, cost: spent(limit), isSpent: true }) as const)
      .filter(({ cost }) => cost > 0)
    // Never rejects, and the client does not wait for it.
    if (charges.length > 0) void store(charges)
  }
  context.whenOver({ requestOver })
}
