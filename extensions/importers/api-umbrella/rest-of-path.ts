import {
  ANYTHING,
  choice,
  derivative,
  EMPTY,
  END,
  isNullable,
  NEVER,
  printPattern,
  repetition,
  sequence,
  withoutLeaves,
  withoutStart,
  type Pattern,
} from '../parts/regex-language.ts'

/** Which paths below a prefix an expression matches, and how the query affects that. */
export type Fit = {
  /** For requests without a query: the pattern that the rest of the path must start with. NEVER: no path matches. */
  readonly rest: Pattern
  /** Whether these paths also match with any query. */
  readonly isSure: boolean
  /** True if no other path can match because of its query. */
  readonly isTight: boolean
}

/** Determines which requests below `prefix` an expression matches. API Umbrella searches both path and query, ignoring case. */
export function fitBelow(pattern: Pattern, prefix: string): Fit {
  const whole = behind(pattern, prefix)
  const plain = withoutQuery(whole)
  const formsFor = (isSure: boolean): ReadonlySet<string> =>
    expandAlternatives(shortened(choice([withoutEnd(plain), crossing(whole, EMPTY, isSure)])))
  const rest = shortened(plain)
  const forms = expandAlternatives(rest)
  return {
    rest,
    isSure: forms.isSubsetOf(formsFor(true)),
    isTight: formsFor(false).isSubsetOf(forms),
  }
}

const FORMS_MAX = 64

/** Expands the alternatives of a pattern: `a(b|c)` becomes `ab` and `ac`. */
function expandAlternatives(pattern: Pattern): ReadonlySet<string> {
  const forms = waysThrough(pattern).map((way) => printPattern(shortened(way)))
  return new Set(forms)
}

function waysThrough(pattern: Pattern): readonly Pattern[] {
  if (pattern.type === 'never') return []
  if (pattern.type === 'choice') return pattern.options.flatMap(waysThrough)
  if (pattern.type === 'repeat' && pattern.min === 0 && pattern.max === 1) {
    return [EMPTY, ...waysThrough(pattern.of)]
  }
  if (pattern.type !== 'sequence') return [pattern]
  let ways: readonly Pattern[] = [EMPTY]
  for (const part of pattern.parts) {
    const further = waysThrough(part)
    if (ways.length * further.length > FORMS_MAX) return [pattern]
    ways = ways.flatMap((way) => further.map((more) => sequence([way, more])))
  }
  return ways
}

/** Returns what must follow `prefix`. A match may begin anywhere, unless the expression is anchored. */
function behind(pattern: Pattern, prefix: string): Pattern {
  const later = withoutStart(pattern)
  let current = pattern
  for (const [at, character] of Array.from(prefix).entries()) {
    if (isNullable(current, at === 0)) return EMPTY
    const next = derivative(current, character, at === 0)
    current = choice([next, later])
  }
  if (isNullable(current, false)) return EMPTY
  if (later.type === 'never') return current
  const options = current.type === 'choice' ? current.options : [current]
  const restarted = new Set((later.type === 'choice' ? later.options : [later]).map(printPattern))
  return choice([
    ...options.filter((each) => !restarted.has(printPattern(each))),
    sequence([ANYTHING, later]),
  ])
}

function withoutEnd(pattern: Pattern): Pattern {
  return withoutLeaves(pattern, ({ type }) => type === 'end')
}

/** The part of a pattern that needs no question mark. Paths have none, so classes may keep theirs. */
function withoutQuery(pattern: Pattern): Pattern {
  return withoutLeaves(
    pattern,
    (leaf) =>
      leaf.type === 'set' && leaf.has('?') && !leaf.has('/') && !leaf.has('a') && !leaf.has('0'),
  )
}

/**
 * Returns the paths that a pattern matches up to the question mark before it continues into the query. `then` is what follows the
 * pattern. `isSure`: only paths that match with any query.
 */
function crossing(pattern: Pattern, then: Pattern, isSure: boolean): Pattern {
  switch (pattern.type) {
    case 'set':
      return pattern.has('?') && (!isSure || matchesAnything(then)) ? END : NEVER
    case 'choice':
      return choice(pattern.options.map((each) => crossing(each, then, isSure)))
    case 'repeat': {
      const { of, max } = pattern
      const others = repetition(of, 0, max - 1)
      const inOne = crossing(of, sequence([others, then]), isSure)
      return sequence([withoutQuery(others), inOne])
    }
    case 'sequence':
      return choice(
        pattern.parts.map((part, at) =>
          sequence([
            withoutQuery(sequence(pattern.parts.slice(0, at))),
            crossing(part, sequence([...pattern.parts.slice(at + 1), then]), isSure),
          ]),
        ),
      )
    default:
      return NEVER
  }
}

/** Whether a pattern matches at the start of every text. */
function matchesAnything(pattern: Pattern): boolean {
  if (isNullable(pattern, false)) return true
  const parts = pattern.type === 'sequence' ? pattern.parts : [pattern]
  const isAtEnd = parts.at(-1)?.type === 'end'
  const others = parts.slice(0, -1)
  return isAtEnd && others.some(isWild) && others.every((part) => isNullable(part, false))
}

function isWild(part: Pattern): boolean {
  if (part.type !== 'repeat' || part.max !== Infinity || part.of.type !== 'set') return false
  const { has } = part.of
  return ['?', '/', 'a', '0', '=', '&', '%', '-', '.'].every(has)
}

/** Drops parts that do not affect a prefix match: `a.*` becomes `a`. */
function shortened(pattern: Pattern): Pattern {
  if (pattern.type === 'choice') return choice(pattern.options.map(shortened))
  if (isNullable(pattern, false)) return EMPTY
  if (pattern.type !== 'sequence') return pattern
  const parts = [...pattern.parts]
  for (;;) {
    const last = parts.at(-1)
    if (last === undefined) return EMPTY
    const before = parts.at(-2)
    if (last.type === 'end' && before !== undefined && isWild(before)) parts.splice(-2)
    else if (isNullable(last, false)) parts.pop()
    else return sequence(parts)
  }
}
