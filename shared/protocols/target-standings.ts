/**
 * The states of a target, from best to worst. `starting` waits for its first check or is in its slow start, and `out` has weight 0. `failing` still gets
 * requests, but the latest ones failed. `ejected` and `down` get none, because of failed requests or failed health checks.
 */
export const TARGET_STANDINGS = ['up', 'starting', 'out', 'failing', 'ejected', 'down'] as const

/** The state of a target. */
export type TargetStanding = (typeof TARGET_STANDINGS)[number]

/** The reason in a gateway's report if discovery works, but returns an empty list. */
export const NO_TARGETS_FOUND = 'no targets were found'

/** Whether a target fails requests or health checks. */
export function isFailing({ state }: { readonly state: TargetStanding }): boolean {
  return state === 'failing' || state === 'ejected' || state === 'down'
}

/** Sorts targets from the worst state to the best. */
export function worstFirst(
  a: { readonly state: TargetStanding },
  b: { readonly state: TargetStanding },
): number {
  return TARGET_STANDINGS.indexOf(b.state) - TARGET_STANDINGS.indexOf(a.state)
}
