/** A change of headers, in the order in which the script made them. */
export type HeaderChange = readonly ['set' | 'add', string, string] | readonly ['remove', string]

/** What a script changed. A missing part stays as it was. */
export type Changes = {
  readonly headers: readonly HeaderChange[]
  readonly path?: string
  readonly query?: string
}

/** What the functions of a script returned, as the prelude writes it. */
export type ScriptOutput = {
  /** A response in place of what would follow. Its body comes beside it. */
  readonly reply?: {
    readonly status: number
    readonly headers: readonly (readonly [string, string])[]
  }
  readonly changes?: Changes
  /** What the script keeps for its later functions. */
  readonly state?: unknown
}
