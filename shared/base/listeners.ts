/** Runs a callback. Returns false if it has thrown, and the exception was dealt with. */
export type Attempt = (callback: () => void) => boolean

/** The callbacks for one event, called in the order of registration. */
export class Listeners<Args extends readonly unknown[] = []> {
  readonly #listeners = new Set<(...args: Args) => void>()

  readonly #attempt: Attempt | null

  /** Without `attempt`, the exception of a callback ends `emit`. */
  constructor(attempt: Attempt | null = null) {
    this.#attempt = attempt
  }

  /** Registers a callback, and returns a function that removes it. May be passed on without binding. */
  readonly add = (listener: (...args: Args) => void): (() => void) => {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Returns whether all callbacks have completed. */
  emit(...args: Args): boolean {
    let isComplete = true
    for (const listener of this.#listeners) {
      if (this.#attempt === null) listener(...args)
      else if (!this.#attempt(() => listener(...args))) isComplete = false
    }
    return isComplete
  }

  clear(): void {
    this.#listeners.clear()
  }
}
