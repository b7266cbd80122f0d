// What gateways measure during a rollout. No schemas here, so that gateways can load this file.
import { GRPC_STATUSES } from '../records/grpc-status.ts'
import { classifyOutcome, COMPARED_STATUSES } from '../records/outcome.ts'

/** What a request counts as in a rollout. */
export type ResultKind = (typeof COMPARED_STATUSES)[number] | 'ok' | 'failed'

/** Upper bounds of the latency buckets, in milliseconds. One more bucket holds the rest. */
export const LATENCY_BUCKETS_MS = [
  5, 10, 25, 50, 100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800,
] as const

/** The positions in a list of counts. `latency` has one for each bucket, and `statuses` one for each of COMPARED_STATUSES. */
export const COUNT = {
  requests: 0,
  errors: 1,
  latency: 2,
  statuses: 3 + LATENCY_BUCKETS_MS.length,
} as const

export const COUNTS_LENGTH = COUNT.statuses + COMPARED_STATUSES.length

/** The requests of a period. `all` includes unmatched ones. `affected` has those of the APIs that the rollout affects. */
export type Traffic = {
  readonly ms: number
  readonly all: number[]
  readonly affected: number[]
}

/** The traffic of a gateway since the current step began, and in the last minute or two before the rollout. */
export type MeasuredTraffic = { readonly now: Traffic; readonly past: Traffic }

/** Classifies a request by its effective status, and by the gRPC status that its target has sent, if any. */
export function resultKind(status: number, grpcStatus: number | null): ResultKind {
  if (status < 300) return 'ok'
  const outcome = classifyOutcome(status)
  if (outcome === 'failed') return outcome
  const name = GRPC_STATUSES[grpcStatus ?? 0]?.name
  const listed = (value: unknown) => COMPARED_STATUSES.find((each) => each === value)
  return listed(name) ?? listed(status) ?? (outcome === 'ok' ? outcome : 400)
}

/** Adds counts to a sum, and returns it. */
export function addCounts(sum: number[], counts: ArrayLike<number>): number[] {
  for (let at = 0; at < COUNTS_LENGTH; at++) sum[at] = (sum[at] ?? 0) + (counts[at] ?? 0)
  return sum
}

/** Adds up the traffic of several workers or gateways. The duration is their average. */
export function sumTraffic(parts: readonly Traffic[]): Traffic {
  const sum = (scope: 'all' | 'affected'): number[] =>
    parts.reduce((counts, each) => addCounts(counts, each[scope]), addCounts([], []))
  const ms = parts.reduce((total, each) => total + each.ms, 0) / Math.max(1, parts.length)
  return { ms: Math.round(ms), all: sum('all'), affected: sum('affected') }
}
