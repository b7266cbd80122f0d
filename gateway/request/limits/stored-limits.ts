import type { CompiledLimit } from './compiled-limit.ts'
import type { Counters } from '../../callers/limits/counters.ts'
import type { LimitFields, LimitState } from './limit-fields.ts'
import type { LimitStore, StoreCharge } from '../../callers/limits/limit-store.ts'
import type { WorkerMetrics } from '../../base/metrics/worker-metrics.ts'
import type { Reply } from '../../http/reply.ts'
import type { RequestContext } from '../context.ts'
import { keepHold, overReply } from './over-limit.ts'

/** A request's limit that is counted in an external store. */
export type StoredLimit = StoreCharge & { readonly limit: CompiledLimit }

type StoredDependencies = {
  readonly store: LimitStore
  readonly counters: Counters
  readonly metrics: WorkerMetrics
  readonly fields: LimitFields
  readonly steadyMs: () => number
}

/**
 * Checks the limits that all gateways share in an external store. The gateway's own limits were checked and counted
 * before. If the store refuses the request, that is reverted. If the store does not respond, the first limit with
 * `onFailure: closed` refuses. The response headers omit limits without a decision.
 */
export async function askStore(
  context: RequestContext,
  limitsHere: readonly CompiledLimit[],
  stored: readonly StoredLimit[],
  { store, counters, metrics, fields, steadyMs }: StoredDependencies,
): Promise<Reply | undefined> {
  const here = limitsHere.length === 0 ? [] : counters.counted()
  const countedAtMs = steadyMs()
  const decision = await store.decide(stored)
  if (decision === null) metrics.count('limitsUncounted', stored.length)
  const refusing = decision?.refusing ?? stored.findIndex(({ limit }) => !limit.isOpen)
  if (refusing >= 0 && here.length > 0) counters.takeBack(here, countedAtMs, steadyMs())
  const states = decision?.states ?? []
  const all = [...limitsHere, ...stored.map(({ limit }) => limit)].flatMap(
    (limit, at): LimitState[] => {
      const charge = here[at] ?? states[at - here.length]
      return charge === undefined ? [] : [{ limit, charge }]
    },
  )
  context.response.lines += fields(all, refusing < 0 ? null : (all[here.length + refusing] ?? null))
  if (refusing >= 0) {
    metrics.count('overLimit')
    return overReply(decision?.waitMs ?? 1, stored[refusing]?.limit)
  }
  for (const charge of here) keepHold(context, counters, charge)
  const release = decision?.release ?? null
  if (release !== null) context.whenOver({ requestOver: release })
  return undefined
}
