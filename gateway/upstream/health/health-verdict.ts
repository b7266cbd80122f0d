import type { ActiveCheck } from '#shared/routing/types.ts'
import { LONG_AGO, type TargetState } from '../target-state.ts'

/**
 * Records the result of an active check: null if it passed, or the reason it failed. Returns whether the target went up or down. That
 * needs as many consecutive equal results as the check requires. A new target has to pass only once.
 */
export function recordVerdict(
  state: TargetState,
  check: ActiveCheck,
  outcome: { readonly failure: string | null; readonly nowMs: number },
): boolean {
  const { failure, nowMs } = outcome
  state.checkedAtMs = nowMs
  state.checkFailure = failure
  if (failure === null) {
    state.checksInRow = Math.max(1, state.checksInRow + 1)
    // The slow start of a target that has waited begins now.
    if (state.isUnproven && state.requests === 0 && state.upSinceMs !== LONG_AGO)
      state.upSinceMs = nowMs
    state.isUnproven = false
    if (state.isUp || state.checksInRow < check.healthyAfter) return false
    state.isUp = true
    state.upSinceMs = nowMs
    // Failures from before it went down are no longer relevant.
    state.ejectedUntilMs = 0
    state.failuresInRow = 0
    return true
  }
  state.checksInRow = Math.min(-1, state.checksInRow - 1)
  if (!state.isUp || -state.checksInRow < check.unhealthyAfter) return false
  state.isUp = false
  state.isUnproven = false
  return true
}
