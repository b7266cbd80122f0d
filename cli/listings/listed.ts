import type { Format } from '../definitions.ts'

/** Which items of a list are wanted. */
export type ListingQuery = {
  readonly name?: string | undefined
  readonly group?: string | undefined
  readonly label?: readonly string[] | undefined
  readonly output?: Format | undefined
}

/** The current items of a list. */
export type Listed = {
  readonly json: object
  readonly names: readonly string[]
  /** Empty if there are no items. */
  readonly text: string
  /** For stderr. */
  readonly notes: readonly string[]
}
