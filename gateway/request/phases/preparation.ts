import type { RequestContext } from '../context.ts'
import { runInSlices } from '../../../shared/process/slices.ts'

/**
 * Something that takes longer to make than a worker may be held up, such as the rules of a large document. It is made on first
 * use, in slices, so that other requests get their turn.
 */
export class Preparation<T> {
  readonly #steps: () => Generator<unknown, T>
  #result: T | null = null
  #running: Promise<T> | null = null

  constructor(steps: () => Generator<unknown, T>) {
    this.#steps = steps
  }

  /** Null: not made yet. */
  get result(): T | null {
    return this.#result
  }

  /** Resolves with the result. */
  run(): Promise<T> {
    this.#running ??= runInSlices(this.#steps()).then((result) => (this.#result = result))
    return this.#running
  }
}

export type Awaitable<T> = T | Promise<T>

/** Continues with a request when something is made: at once, if it is there. Requests that have ended in between do not. */
export function whenReady<T, R>(
  preparation: Preparation<T>,
  context: RequestContext,
  proceed: (result: T) => Awaitable<R | undefined>,
): Awaitable<R | undefined> {
  const { result } = preparation
  if (result !== null) return proceed(result)
  return preparation.run().then((made) => (context.isOver ? undefined : proceed(made)))
}
