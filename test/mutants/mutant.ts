/** A deliberate fault in our own code, which the tests must detect. */
export type Mutant = {
  readonly name: string
  /** What would happen in a cluster that ran this. */
  readonly fatal: string
  readonly file: string
  /** Must occur exactly once in `file`, or the gate fails. This keeps mutants from going stale. */
  readonly text: string
  readonly replacement: string
  /** Test files that should detect the fault, fastest first. At least one must. */
  readonly suites: readonly string[]
}
