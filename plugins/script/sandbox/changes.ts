/** A change of headers, in the order in which the script made them. */
export type HeaderChange = readonly ['set' | 'add', string, string] | readonly ['remove', string]

/** The changes that a script made. Omitted parts are unchanged. */
export type Changes = {
  readonly headers: readonly HeaderChange[]
  readonly path?: string
  readonly query?: string
}

/** The result of a script's functions, as the prelude serializes it. */
export type ScriptOutput = {
  /** A response that ends the request early. Its body is passed separately. */
  readonly reply?: {
    readonly status: number
    readonly headers: readonly (readonly [string, string])[]
  }
  readonly changes?: Changes
  /** State that the script keeps for its later functions. */
  readonly state?: unknown
}
