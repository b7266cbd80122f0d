/** Exponential backoff: `minMs` for step 0, and twice as long with each further step, up to `maxMs`. */
export function backoffMs(step: number, minMs: number, maxMs: number): number {
  return minMs === 0 ? 0 : Math.min(maxMs, minMs * 2 ** step)
}

/** Shortens a delay by up to half, so that processes that failed together do not retry together. `chance` is in [0, 1). */
export function withJitter(delayMs: number, chance: number): number {
  return delayMs * (0.5 + chance / 2)
}
