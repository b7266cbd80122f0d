import type { RequestContext } from '#gateway/request/context.ts'
import { runInSlices } from '#shared/process/slices.ts'

/**
 * A value that takes too long to compute without blocking a worker, such as the rules of a large document. It is computed on first
 * use, in slices, so that other requests can run.
 */
export class Preparation<T> {
  readonly #steps: () => Generator<unknown, T> | Promise<T>
  #result: T | null = null
  #running: Promise<T> | null = null

  constructor(steps: () => Generator<unknown, T> | Promise<T>) {
    this.#steps = steps
  }

  /** Null: not computed yet. */
  get result(): T | null {
    return this.#result
  }

  /** Resolves with the result. */
  run(): Promise<T> {
    return (this.#running ??= this.#prepare())
  }

  async #prepare(): Promise<T> {
    const steps = this.#steps()
    return (this.#result = await (steps instanceof Promise ? steps : runInSlices(steps)))
  }
}

/** A value, or a promise of it if the work had to wait. */
export type Awaitable<T> = T | Promise<T>

/** Continues a request once the value is ready, immediately if it already is. Skips requests that have ended meanwhile. */
export function whenReady<T, R>(
  preparation: Preparation<T>,
  context: RequestContext,
  proceed: (result: T) => Awaitable<R | undefined>,
): Awaitable<R | undefined> {
  const { result } = preparation
  if (result !== null) return proceed(result)
  return preparation.run().then((made) => (context.isOver ? undefined : proceed(made)))
}
