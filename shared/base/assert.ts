/**
 * Stops the process if an invariant is broken. That is our bug, never bad input. Throws `AssertionError`, which no code
 * may catch to continue.
 */
export function assert(condition: unknown, invariant: string): asserts condition {
  if (!condition) throw new AssertionError(invariant)
}

/** Closes an exhaustive switch. The compiler refuses the call while a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`)
}

/** A broken invariant. Its message describes the invariant. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}
