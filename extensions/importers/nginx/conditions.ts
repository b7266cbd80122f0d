import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import type { Expression } from '../parts/expression.ts'
import { same, withoutEmpty } from '../parts/values.ts'

type Patterns = NonNullable<RouteSpec['headers']>
type Pattern = Patterns[string]

/** The conditions of a route, other than its path prefix. */
export type Conditions = {
  readonly methods?: string[]
  readonly headers?: Patterns
  readonly query?: Patterns
  /** An expression for the whole path. */
  readonly path?: Expression
}

/** A value for requests that match these conditions and no earlier ones. */
export type Case<T> = { readonly conditions: Conditions; readonly value: T }

/**
 * Returns the index of the first condition that a request matches. The last one must match every request. Within a run, the same
 * question always gets the same answer.
 */
export type Choose = (question: string, options: readonly Conditions[]) => number

/** Something that Raftway cannot express. `place` is the location of the directive. */
export class UnsupportedError extends Error {
  override readonly name = 'UnsupportedError'
  readonly place: string

  constructor(place: string, message: string) {
    super(message)
    this.place = place
  }
}

const CASES_MAX = 200

/**
 * Runs a decision for every kind of request: each time that `decide` chooses, all answers are tried. Returns the results in the
 * order in which they must be compared with a request.
 */
export function enumerateCases<T>(
  place: string,
  decide: (choose: Choose) => T,
): readonly Case<T>[] {
  const cases: Case<T>[] = []
  /** The answers to give, in order. Further questions get the first one. */
  let responses: readonly number[] = []
  for (let run = 0; run < CASES_MAX; run++) {
    const requested: {
      readonly question: string
      readonly count: number
      readonly answer: number
    }[] = []
    let conditions: Conditions | null = {}
    const choose: Choose = (question, options) => {
      const known = requested.find((each) => each.question === question)
      if (known !== undefined) return known.answer
      const response = responses[requested.length] ?? 0
      requested.push({ question, count: options.length, answer: response })
      conditions = conditions === null ? null : both(conditions, options[response] ?? {}, place)
      return response
    }
    const value = decide(choose)
    // Changed by `choose`, which the compiler does not see.
    const met = conditions as Conditions | null
    if (met !== null) cases.push({ conditions: met, value })
    while (requested.length > 0 && (requested.at(-1)?.answer ?? 0) + 1 === requested.at(-1)?.count)
      requested.pop()
    const last = requested.at(-1)
    if (last === undefined) return withoutIdle(cases)
    responses = [...requested.slice(0, -1).map(({ answer: response }) => response), last.answer + 1]
  }
  throw new UnsupportedError(place, `has more than ${CASES_MAX} combinations of conditions`)
}

/** Drops cases that have the same result as the last one. */
function withoutIdle<T>(cases: readonly Case<T>[]): readonly Case<T>[] {
  const left = [...cases]
  while (left.length > 1 && same(left.at(-1)?.value, left.at(-2)?.value)) left.splice(-2, 1)
  return left
}

/** The intersection of two sets of conditions. Null: it is empty. Throws Unsupported if it cannot be expressed. */
export function both(a: Conditions, b: Conditions, place: string): Conditions | null {
  const methods =
    a.methods === undefined || b.methods === undefined
      ? (a.methods ?? b.methods)
      : a.methods.filter((method) => b.methods?.includes(method))
  if (methods?.length === 0) return null
  const headers = merged(a.headers, b.headers, place)
  const query = merged(a.query, b.query, place)
  if (headers === null || query === null) return null
  if (a.path !== undefined && b.path !== undefined && a.path.source !== b.path.source) {
    throw new UnsupportedError(place, 'compares the path with several expressions')
  }
  const path = a.path ?? b.path
  return withoutEmpty({ methods, headers, query, path })
}

function merged(
  a: Patterns | undefined,
  b: Patterns | undefined,
  place: string,
): Patterns | null | undefined {
  if (a === undefined || b === undefined) return a ?? b
  const all: Record<string, Pattern> = { ...a }
  for (const [name, pattern] of Object.entries(b)) {
    const known = all[name]
    const narrow = known === undefined ? pattern : narrower(known, pattern)
    if (narrow === null) return null
    if (narrow === undefined) throw new UnsupportedError(place, `compares ${name} in several ways`)
    all[name] = narrow
  }
  return all
}

/** The intersection of two patterns. Null: it is empty. Undefined: it cannot be expressed. */
function narrower(a: Pattern, b: Pattern): Pattern | null | undefined {
  if (same(a, b)) return a
  const [fitsA, fitsB] = [valueFits(a, b), valueFits(b, a)]
  if (fitsA !== undefined) return fitsA ? b : null
  if (fitsB !== undefined) return fitsB ? a : null
  if (typeof a === 'object' && 'present' in a) return a.present ? b : null
  if (typeof b === 'object' && 'present' in b) return b.present ? a : null
  return undefined
}

/** Whether a pattern matches the only value of another one. Undefined: the other has several values. */
function valueFits(pattern: Pattern, other: Pattern): boolean | undefined {
  if (typeof other === 'object') {
    if (!('present' in other) || other.present) return undefined
    return typeof pattern === 'object' && 'present' in pattern && !pattern.present
  }
  if (typeof pattern === 'string') return pattern === other
  if ('prefix' in pattern) return other.startsWith(pattern.prefix)
  if ('present' in pattern) return pattern.present
  const compiled = compileRegex(pattern.regex)
  return compiled.ok ? compiled.regex.test(other) : undefined
}

/** How many conditions count when Raftway compares two routes. */
export function countConditions({ methods, headers, query }: Conditions): number {
  return (
    (methods === undefined ? 0 : 1) +
    Object.keys(headers ?? {}).length +
    Object.keys(query ?? {}).length
  )
}
