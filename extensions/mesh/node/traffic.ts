import type { GatewayStatus } from '#control-plane/ports.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { isHighErrorRate } from '#shared/records/outcome.ts'
import type { MESH, Service, Traffic } from '../contracts.ts'
import { addCounts, countsOfPair, fromLatencyBucket, type CallCounts } from '../protocol.ts'

/**
 * Adds up the calls that connected gateways have reported, for the services that are `shown`. The called sidecar counts the calls that it
 * serves, and the caller those that no sidecar has served. A gateway is believed only about calls from or to its own group. Of its
 * calls to a service that does not list it in `callers`, only the denied ones count.
 */
export function sumTraffic(
  statuses: readonly GatewayStatus[],
  shown: readonly Pick<Service, 'name' | 'callers'>[],
): ResponseOf<typeof MESH.getServiceTraffic> {
  const callersOf = new Map(shown.map(({ name, callers }) => [name, callers]))
  const [pairs, services] = [new Map<string, CallCounts>(), new Map<string, CallCounts>()]
  // Both kinds of sums again, as numbers of calls instead of rates.
  const totals = new Map<string, CallCounts>()
  for (const { connected, group = DEFAULT_GROUP, report } of statuses) {
    const { calls = [], windowMs = Infinity } = (connected && report?.extensions?.mesh) || {}
    for (const reported of calls) {
      const { from, to } = reported
      const callers = callersOf.get(to)
      if (callers === undefined || (from !== group && to !== group)) continue
      const unserved = { ...reported, ok: 0, latency: {} }
      const ofCaller = hasGroup(callers, group) ? unserved : { ...unserved, refused: 0, failed: 0 }
      const counts = to === group ? reported : ofCaller
      addCounts(countsOfPair(pairs, from, to), counts, 1_000 / windowMs)
      addCounts(countsOfPair(services, '', to), counts, 1_000 / windowMs)
      for (const caller of [from, '']) addCounts(countsOfPair(totals, caller, to), counts)
    }
  }
  const sorted = (sums: Map<string, CallCounts>): CallCounts[] =>
    [...sums.keys()].toSorted().flatMap((key) => sums.get(key) ?? [])
  const describe = (rates: CallCounts): Traffic =>
    summarize(rates, countsOfPair(totals, rates.from, rates.to))
  return {
    services: sorted(services).map((sum) => ({ name: sum.to, ...describe(sum) })),
    calls: sorted(pairs).map((sum) => ({ from: sum.from, to: sum.to, ...describe(sum) })),
  }
}

function summarize(
  { ok, denied, refused, failed, latency }: CallCounts,
  total: CallCounts,
): Traffic {
  // Shares come from the numbers: a sidecar that has just started has high rates from a few calls.
  const allowed = total.ok + total.refused + total.failed
  return {
    callsPerSecond: ok + refused + failed + denied,
    deniedPerSecond: denied,
    failedPerSecond: failed,
    successRate: allowed === 0 ? null : 1 - total.failed / allowed,
    failing: isHighErrorRate(total.failed, allowed),
    p50Ms: findPercentileMs(latency, 0.5),
    p95Ms: findPercentileMs(latency, 0.95),
    p99Ms: findPercentileMs(latency, 0.99),
  }
}

function findPercentileMs(latency: CallCounts['latency'], share: number): number | null {
  // Integer keys are listed in ascending order.
  const buckets = Object.entries(latency)
  let left = share * buckets.reduce((sum, [, calls]) => sum + calls, 0)
  const found = buckets.find(([, calls]) => (left -= calls) <= 0)
  return found === undefined ? null : Number(fromLatencyBucket(Number(found[0])).toPrecision(3))
}
