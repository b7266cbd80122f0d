import type { CounterRule } from './rules.ts'

/** A charge of a request against a limit that is counted outside the gateway. */
export type StoreCharge = {
  readonly key: string
  readonly rule: CounterRule
  readonly cost: number
  /** The cost is spent already, so it counts even beyond the limit. Not for concurrency. */
  readonly isSpent?: true
  /** The request passes while anything is left. The cost counts even beyond the limit, until `release`. Not for concurrency. */
  readonly isReserved?: boolean
  /** Refuses the request if its part of the store does not respond, while another part does. */
  readonly isClosed?: boolean
}

/** The result for all limits of a request, in the order of the charges. */
export type StoreDecision = {
  /** Index of the limit that refuses; nothing was counted. -1: the request passes, and all with a state were counted. */
  readonly refusing: number
  /** Milliseconds until a retry may succeed. Infinity: never. */
  readonly waitMs: number
  /** Null for a limit whose part of the store did not respond. */
  readonly states: readonly ({ readonly remaining: number; readonly resetMs: number } | null)[]
  /** Releases the concurrency limits and reservations after the request. Call it once. Null if there are none. */
  readonly release: (() => void) | null
}

/** Exact counters for all gateways together. */
export type LimitStore = {
  /** The product, for the access records of requests that fail without it. */
  readonly name: string
  /** Checks all limits, and counts them only if none refuses. Null: no decision in time. Never rejects. */
  decide(charges: readonly StoreCharge[]): Promise<StoreDecision | null>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers. Without one, gateways exchange their counts through the nodes. */
    limitStore: LimitStore
  }
}
