import type { Members } from '../openapi/json.ts'
import type { Dialect } from './dialect.ts'
import type { CompiledPattern } from './pattern.ts'
import type { Run } from './run.ts'
import type { Seen } from './seen.ts'

/** Checks a value against one keyword. Adds to `seen` what it has checked, if anybody needs that. */
export type Check = (value: unknown, run: Run, seen: Seen | null) => boolean

/** A schema, ready to check values. */
export type Checker = {
  /** As it was written. */
  readonly schema: unknown
  /** Throws TooMuchToCheck. */
  readonly check: Check
}

/** Makes the check of a keyword from its value. Null: the keyword permits everything. */
export type CompileKeyword = (value: unknown, site: Site) => Check | null

/** What a keyword needs in order to compile. Paths begin at the schema that has the keyword. */
export type Site = {
  readonly schema: Members
  readonly dialect: Dialect
  /** Whether values are requests, where properties that are `readOnly` may be missing. */
  readonly isOfRequests: boolean
  /** Returns a part that checks the same value, such as an element of `anyOf`. */
  readonly sameValue: (...path: readonly string[]) => Checker
  /** Returns a part that checks members or elements of the value. */
  readonly partOfValue: (...path: readonly string[]) => Checker
  /** Returns the schema that a reference names. Null: there is none in this document. */
  readonly refer: (reference: string) => Checker | null
  /** Returns the schema that `$dynamicRef` names in the resources that a check has entered. Null: none of them has one. */
  readonly referLate: (name: string, scopes: readonly unknown[]) => Checker | null
  /** Compiles a regular expression. Each counts once for the size that those of a document may have. */
  readonly patternOf: (source: string) => CompiledPattern
  /** Returns the closest schema with `$recursiveAnchor` around this one. Null: there is none. */
  readonly referAround: () => Checker | null
  /**
   * Records a mistake in a keyword that has only one possible meaning. In an OpenAPI document, which is often somebody else's, it
   * is only a note. So the keyword must compile as `meaning` says.
   */
  readonly flaw: (message: string, meaning: string, keyword: string) => void
  /** Records a mistake in the schema. Returns null, so that the keyword has no check. */
  readonly issue: (message: string, ...path: readonly string[]) => null
}
