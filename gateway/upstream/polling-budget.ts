import { getOrCreate } from '#shared/base/get-or-create.ts'
import { definitionKey, splitKey } from '#shared/definitions/changes.ts'

/** Health checks and repeated lookups of targets that a worker starts per second. Beyond that, their intervals grow. @limit Upstreams */
export const POLLS_PER_SECOND_MAX = 1_000
const ROUND_MS = 10

/**
 * Paces the work that upstreams cause without any request. Definitions take turns, so one with thousands of targets delays only its own
 * checks. The queue is bounded because each target and each discovery has at most one place in it.
 */
export class PollingBudget {
  /** By definition, in the order of their turns. */
  readonly #waiting = new Map<string, Set<() => void>>()
  #left = 0
  /** Null while nothing has started for a round. */
  #timer: NodeJS.Timeout | null = null

  /** Calls `start` now, or in a later round unless `signal` aborts first. `upstream` is a key in the routing table. `start` must not throw. */
  run(upstream: string, signal: AbortSignal, start: () => void): void {
    if (this.#timer === null) this.#beginRound()
    if (this.#left-- > 0) return start()
    const { kind, name } = splitKey(upstream)
    const queue = getOrCreate(this.#waiting, definitionKey(kind, name), () => new Set())
    const cancel = (): void => void queue.delete(turn)
    const turn = (): void => {
      signal.removeEventListener('abort', cancel)
      cancel()
      start()
    }
    signal.addEventListener('abort', cancel)
    queue.add(turn)
  }

  #beginRound(): void {
    this.#left = (POLLS_PER_SECOND_MAX * ROUND_MS) / 1_000
    // The loop also visits the entries that it moves to the end.
    for (const [definition, queue] of this.#waiting) {
      if (this.#left-- <= 0) break
      const [turn] = queue
      turn?.()
      this.#waiting.delete(definition)
      if (queue.size > 0) this.#waiting.set(definition, queue)
    }
    this.#timer = setTimeout(() => {
      this.#timer = null
      if (this.#waiting.size > 0) this.#beginRound()
    }, ROUND_MS).unref()
  }
}
