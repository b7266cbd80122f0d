// What nodes and gateways of the mesh must agree on. No schemas here, so that gateways can load this file.
import type { ServiceAffinity } from '#shared/routing/types.ts'

/** Pairs of services whose calls one gateway counts. @limit Service mesh */
export const COUNTED_PAIRS_MAX = 64

/** A sidecar whose application is ready. */
type Replica = {
  /** `HOST:PORT` of its mesh port. */
  readonly address: string
  readonly zone?: string | undefined
  /** No node has heard from it for some time. It gets calls only if the others fail. */
  readonly isLost?: true | undefined
}

/** The settings of a service's APIs that its callers must follow. */
export type CallOptions = {
  /** The longest time that a replica may wait for its application, in milliseconds. 0: it has no upstream. */
  readonly timeoutMs: number
  readonly affinity?: ServiceAffinity
  readonly earlyHints?: 'all'
}

/** What a caller knows about a service. `forbidden`: only that it exists. */
export type ServiceView =
  | 'forbidden'
  | (CallOptions & {
      readonly replicas: readonly Replica[]
      /** Set while the node may not know all replicas. The caller then keeps those that it knows, except for these addresses. */
      readonly removed?: readonly string[] | undefined
    })

/** New views by the name of their service. Null: the service no longer exists. `isWhole`: no other service exists. */
export type ServiceChanges = {
  readonly isWhole: boolean
  readonly views: readonly (readonly [name: string, view: ServiceView | null])[]
}

/** Which certificates are valid. See `isRevoked`. */
export type Trust = {
  /** The root certificates, as PEM. The last one signs new certificates. */
  readonly roots: readonly string[]
  readonly clusterId: string
  /** The revision that the two lists are from. */
  readonly revision: number
  /** `CREDENTIAL/GROUP` for each group that a valid token may join, or `CREDENTIAL/*`. */
  readonly grants: readonly string[]
  /** `gateway/NAME` and `certificate/HEX`. */
  readonly revoked: readonly string[]
  /** Set by the gateway: the last revision at which it saw a revocation or a new root. */
  readonly narrowedRevision?: number
}

/** A message from a node, on the watch of a gateway that reports to be part of the mesh. */
export type NodeMessage = {
  readonly trust?: Trust
  readonly services?: ServiceChanges
  /** Stands for the token of the watch, as `credential` in a certificate does. */
  readonly tokenId?: string | undefined
}

/** The calls from one service to another. Cancelled calls are not counted. */
export type CallCounts = {
  from: string
  to: string
  /** With a status below 400. */
  ok: number
  /** Refused by the mesh, because of `callers`. */
  denied: number
  /** Other statuses from 400 to 499. */
  refused: number
  failed: number
  /** The number of calls by the index of their duration: see `toLatencyBucket`. */
  latency: Record<string, number>
}

/** The highest index in `latency` of `CallCounts`. It stands for 105 seconds and more. */
export const LATENCY_BUCKET_MAX = 80

/** Returns the index for a duration. The first bucket ends at 0.1 ms, and each is 19 % wider than the one before. */
export function toLatencyBucket(ms: number): number {
  return Math.max(0, Math.min(LATENCY_BUCKET_MAX, Math.ceil(4 * Math.log2(ms * 10))))
}

/** Returns the upper end of a bucket, in milliseconds. */
export function fromLatencyBucket(bucket: number): number {
  return 2 ** (bucket / 4) / 10
}

/** Returns the counts of a pair of services in a map, and adds them if they are new. */
export function countsOfPair(pairs: Map<string, CallCounts>, from: string, to: string): CallCounts {
  const key = `${from} ${to}`
  let counts = pairs.get(key)
  if (counts === undefined)
    pairs.set(key, (counts = { from, to, ok: 0, denied: 0, refused: 0, failed: 0, latency: {} }))
  return counts
}

/** Adds counts to a sum, after multiplying them by `factor`. */
export function addCounts(sum: CallCounts, counts: CallCounts, factor = 1): void {
  for (const outcome of ['ok', 'denied', 'refused', 'failed'] as const)
    sum[outcome] += counts[outcome] * factor
  for (const [bucket, calls] of Object.entries(counts.latency))
    sum.latency[bucket] = (sum.latency[bucket] ?? 0) + calls * factor
}
