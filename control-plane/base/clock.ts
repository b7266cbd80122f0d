/** The clock of a node, as an interface that the simulation can replace. All times are in milliseconds. */
export type Clock = {
  /** Milliseconds since 1970, for display and for history. */
  now(): number
  /** Monotonic milliseconds, for durations. */
  monotonic(): number
  /** Calls `action` repeatedly. Returns a function that stops it. */
  every(ms: number, action: () => void): () => void
  /** Calls `action` once. Returns a function that cancels it. */
  after(ms: number, action: () => void): () => void
  /** Calls `action` after all input that is ready now was read, so that inputs that arrive together share a batch. */
  defer(action: () => void): void
}

/** Resolves after all input that is ready now was read. */
export function nextTurn(clock: Pick<Clock, 'defer'>): Promise<void> {
  return new Promise((resolve) => {
    clock.defer(resolve)
  })
}

/** Resolves after a time. */
export function sleep(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve))
}
