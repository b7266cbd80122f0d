/** Steps for converting one message of `grpc-json`, for each MiB of `bodyBytesMax`. A value or a declared field is about one step. @limit Other plugins */
const GRPC_JSON_STEPS_MAX = 2_000_000
/** Size of one message after `grpc-json` has converted it, for each MiB of `bodyBytesMax`. @limit Other plugins */
const GRPC_JSON_BYTES_OUT_MAX = 16 * 1_024 * 1_024

/** A message may be valid, but is too expensive to convert. The error's message is the end of a sentence about it. */
export class BudgetExceeded extends Error {
  override readonly name = 'BudgetExceeded'
}

/** The work that one message may cause. Its size says little about that: two bytes can stand for a type with a thousand fields. */
export class Budget {
  readonly #stepsMax: number
  readonly #bytesMax: number
  #steps = 0
  #bytes = 0

  /** `scale` is from `workScale`. */
  constructor(scale: number) {
    this.#stepsMax = Math.round(scale * GRPC_JSON_STEPS_MAX)
    this.#bytesMax = Math.round(scale * GRPC_JSON_BYTES_OUT_MAX)
  }

  /** The steps so far. */
  get steps(): number {
    return this.#steps
  }

  /** Counts steps, and bytes of output. Throws BudgetExceeded. */
  spend(steps: number, bytes = 0): void {
    this.#steps += steps
    this.#bytes += bytes
    if (this.#steps > this.#stepsMax)
      throw new BudgetExceeded(
        `needs more than ${this.#stepsMax} steps to convert (GRPC_JSON_STEPS_MAX)`,
      )
    if (this.#bytes > this.#bytesMax)
      throw new BudgetExceeded(
        `becomes larger than ${this.#bytesMax} bytes (GRPC_JSON_BYTES_OUT_MAX)`,
      )
  }
}
