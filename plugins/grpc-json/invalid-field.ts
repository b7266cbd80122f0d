/** Characters of a path or a reason in an error. Both may quote the request. */
const QUOTED_CHARS_MAX = 200

/** A part of a request is invalid. Each level of the conversion that it passes adds its own step to the path. */
export class InvalidField extends Error {
  override readonly name = 'InvalidField'
  readonly #steps: (string | number)[] = []

  constructor(reason: string) {
    super(reason.slice(0, QUOTED_CHARS_MAX))
  }

  /** Such as `body.chapters.2.title`. */
  get path(): string {
    return this.#steps.join('.').slice(0, QUOTED_CHARS_MAX)
  }

  /** Removes the first steps of the path. */
  dropSteps(count: number): void {
    this.#steps.splice(0, count)
  }

  /** Puts a step before the path of an InvalidField. Returns the error, whatever its type. */
  static within(step: string | number, error: unknown): unknown {
    if (error instanceof InvalidField) error.#steps.unshift(step)
    return error
  }
}
