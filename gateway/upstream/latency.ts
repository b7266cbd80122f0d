// Peak EWMA: an average of a target's latency that rises at once and falls slowly. Source: Finagle's PeakEwma, also used by Linkerd.
import type { TargetState } from './target-state.ts'

/** After this time, a measurement has lost 63 % of its weight. */
const DECAY_MS = 10_000
/** The assumed latency of a target whose first response is outstanding. It keeps a new target from getting a whole burst. */
const UNMEASURED_MS = 1_000
const PENALTY_MS_MAX = 60_000

/** Records the time until the head of a response that is not a failure. */
export function recordLatency(state: TargetState, ms: number, nowMs: number): void {
  const { latencyMs } = state
  const kept = latencyMs === null || ms > latencyMs ? 0 : decay(state, nowMs)
  state.latencyMs = (latencyMs ?? 0) * kept + ms * (1 - kept)
  state.latencyAtMs = nowMs
}

/** Doubles the latency after a failure. Otherwise a target that fails quickly would attract all requests. */
export function penalizeLatency(state: TargetState, nowMs: number): void {
  state.latencyMs = Math.min(PENALTY_MS_MAX, 2 * Math.max(1, state.latencyMs ?? UNMEASURED_MS))
  state.latencyAtMs = nowMs
}

/**
 * The latency to expect, in milliseconds. That of an idle target decays towards 0, so that a slow target gets another request in the end.
 * While that request is in flight, the old measurement applies again, so the target gets only one.
 */
export function expectedLatencyMs(state: TargetState, nowMs: number): number {
  if (state.inFlight > 0) return state.latencyMs ?? UNMEASURED_MS
  return state.latencyMs === null ? 0 : state.latencyMs * decay(state, nowMs)
}

function decay({ latencyAtMs }: TargetState, nowMs: number): number {
  return Math.exp(Math.min(0, latencyAtMs - nowMs) / DECAY_MS)
}
