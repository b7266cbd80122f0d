/** Holds new requests until the worker has received the config. */
export class RequestHold {
  /** Resolves when new requests may continue. Null: they need not wait. */
  ended: Promise<undefined> | null = null
  #end: ((value: undefined) => void) | null = null

  set(isHeld: boolean): void {
    if (!isHeld) {
      this.#end?.(undefined)
      this.#end = null
      this.ended = null
    } else if (this.ended === null) {
      const { promise, resolve } = Promise.withResolvers<undefined>()
      this.ended = promise
      this.#end = resolve
    }
  }
}
