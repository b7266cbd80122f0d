/**
 * State of one target of one upstream. The worker owns it. It survives every change of the upstream that keeps the
 * target. All times are milliseconds of the worker's clock.
 */
export type TargetState = {
  /** Calls in flight. Only `callBegan` and `callEnded` change it. */
  inFlight: number
  /** Credit in the smooth round robin. Only the load balancer changes it. */
  credit: number
  /** Notified when `inFlight` changes. Null in small sets. */
  order: LoadOrder | null
  /** Index of the target in `order`. */
  place: number
  /** When `order` last chose this target, counted in choices. */
  turn: number
  /** For `balance: latency`: the average of latency.ts, and when it last changed. Null before the first response. */
  latencyMs: number | null
  latencyAtMs: number
  /** Attempts sent to this target since the worker started, and the failed ones among them. */
  requests: number
  failures: number
  failuresInRow: number
  /** The target receives no requests before this time. 0 when it is not ejected. */
  ejectedUntilMs: number
  /** Ejections without a long quiet time between them. Each lasts twice as long as the one before. */
  ejections: number
  /** Result of the active checks. True until enough checks have failed. */
  isUp: boolean
  /** It has active checks, but has neither passed one nor failed enough. It gets requests only while no other target is known to be healthy. */
  isUnproven: boolean
  /** Consecutive checks with the same result: positive when they passed, negative when they failed. */
  checksInRow: number
  /** Null before the first check. */
  checkedAtMs: number | null
  /** Why the last check failed. Null when it passed. */
  checkFailure: string | null
  /** The last malformed response. */
  badResponse: { readonly atMs: number; readonly reason: string } | null
  /** The last failure of a call or a check. `epochMs` is in milliseconds since 1970. */
  lastFailure: { readonly epochMs: number; readonly reason: string } | null
  /** When a failure was last logged. LONG_AGO if never. */
  failureLoggedAtMs: number
  /** Since when the target has continuously received requests. LONG_AGO if it was present from the start. */
  upSinceMs: number
}

/** An order of targets by load. It must be notified of every change. */
export type LoadOrder = {
  moved(state: TargetState): void
}

/** As `upSinceMs`: no slow start. */
export const LONG_AGO = Number.NEGATIVE_INFINITY

/** The state of a new target. */
export function newTargetState(upSinceMs: number): TargetState {
  return {
    inFlight: 0,
    credit: 0,
    order: null,
    place: 0,
    turn: 0,
    latencyMs: null,
    latencyAtMs: 0,
    requests: 0,
    failures: 0,
    failuresInRow: 0,
    ejectedUntilMs: 0,
    ejections: 0,
    isUp: true,
    isUnproven: false,
    checksInRow: 0,
    checkedAtMs: null,
    checkFailure: null,
    badResponse: null,
    lastFailure: null,
    failureLoggedAtMs: LONG_AGO,
    upSinceMs,
  }
}

/** Discards the results of active checks. `isUnproven`: there are other checks now. */
export function forgetChecks(
  state: TargetState,
  { isUnproven }: Pick<TargetState, 'isUnproven'>,
): void {
  Object.assign(state, {
    isUp: true,
    isUnproven,
    checksInRow: 0,
    checkedAtMs: null,
    checkFailure: null,
  })
}

/** Ends an ejection, and discards the failures that would count towards the next one. */
export function forgetFailures(state: TargetState): void {
  Object.assign(state, { failuresInRow: 0, ejectedUntilMs: 0, ejections: 0 })
}

export function callBegan(state: TargetState): void {
  state.requests += 1
  state.inFlight += 1
  state.order?.moved(state)
}

export function callEnded(state: TargetState): void {
  state.inFlight -= 1
  state.order?.moved(state)
}
