// The parser for regular expressions in the syntax of PCRE, RE2 and JavaScript. It accepts every input. Callers decide which
// constructs they support.

/** A term without subterms. `invalid` is a quantifier without an operand, or an unmatched `)`. */
type Atom = {
  readonly type: 'literal' | 'any' | 'class' | 'escape' | 'anchor' | 'flags' | 'invalid'
  readonly source: string
}

/** A group or a lookaround. */
export type Group = {
  readonly type: 'group'
  readonly source: string
  /** Such as `(`, `(?:`, `(?<name>` or `(?!`. */
  readonly opener: string
  /** Empty for a capturing group without a name. Null if the group does not capture. */
  readonly name: string | null
  readonly alternatives: Alternatives
  readonly isClosed: boolean
}

type Bounds = {
  readonly min: number
  /** Infinity if there is no upper bound. */
  readonly max: number
  readonly isPossessive: boolean
}

/** A node of the syntax tree. `source` is its text in the expression. */
export type RegexTerm =
  | Atom
  | Group
  | ({ readonly type: 'repeat'; readonly source: string; readonly of: RegexTerm } & Bounds)

/** The sequences of terms between the `|` of an expression or a group. There is at least one. */
export type Alternatives = readonly (readonly RegexTerm[])[]

type Token =
  | Atom
  | { readonly type: 'open' | 'close' | 'or'; readonly source: string }
  | ({ readonly type: 'quantifier'; readonly source: string } & Bounds)

const TOKEN = new RegExp(
  [
    String.raw`\\(?:[pPxu]\{[\w^=&]*\}|[pP][A-Za-z]|x[\dA-Fa-f]{2}|u[\dA-Fa-f]{4}|[^])`,
    String.raw`\[\^?\]?(?:\\[^]|\[:\^?\w+:\]|[^\]\\])*\]`,
    String.raw`\((?:\?(?:P?<\w+>|'\w+'|<?[=!]|[>|#]|[\w-]*[:)])?)?`,
    String.raw`(?:([*+?])|\{(\d+)(,?)(\d*)\})([?+]?)`,
    '[^]',
  ].join('|'),
  'gu',
)

const SIGNS: Readonly<Record<string, Exclude<Token['type'], 'quantifier'>>> = {
  '(': 'open',
  ')': 'close',
  '|': 'or',
  '.': 'any',
  '^': 'anchor',
  $: 'anchor',
}

/** Splits an expression into tokens. Unlike a walk of the tree, this needs no call stack, however deep the groups are nested. */
export function* tokenizeRegex(expression: string): Generator<Token> {
  for (const [source, sign, from, comma, to, mode] of expression.matchAll(TOKEN)) {
    if (mode === undefined) {
      yield { type: typeOfToken(source), source }
      continue
    }
    const min = Number(from ?? sign === '+')
    const max = sign === '?' ? 1 : comma === '' ? min : Number(to || Infinity)
    yield { type: 'quantifier', source, min, max, isPossessive: mode === '+' }
  }
}

function typeOfToken(source: string): Exclude<Token['type'], 'quantifier'> {
  if (source.length === 1) return SIGNS[source] ?? 'literal'
  if (source.startsWith('(')) return source.endsWith(')') ? 'flags' : 'open'
  if (source.startsWith('[')) return 'class'
  return source.startsWith('\\') ? 'escape' : 'literal'
}

/** Returns the syntax tree of an expression. */
export function parseRegex(expression: string): Alternatives {
  const outer: {
    readonly opener: string
    readonly start: number
    readonly around: RegexTerm[][]
  }[] = []
  let alternatives: RegexTerm[][] = [[]]
  let end = 0
  const close = (isClosed: boolean): void => {
    const { opener = '', start = 0, around = [] } = outer.pop() ?? {}
    const name = opener === '(' ? '' : (/(\w+)[>']$/.exec(opener)?.[1] ?? null)
    const source = expression.slice(start, end)
    around.at(-1)?.push({ type: 'group', source, opener, name, alternatives, isClosed })
    alternatives = around
  }
  for (const token of tokenizeRegex(expression)) {
    const { type, source } = token
    const terms = alternatives.at(-1) ?? []
    end += source.length
    if (type === 'open') {
      outer.push({ opener: source, start: end - source.length, around: alternatives })
      alternatives = [[]]
    } else if (type === 'or') alternatives.push([])
    else if (type === 'close' && outer.length > 0) close(true)
    else if (type === 'close') terms.push({ type: 'invalid', source })
    else if (type !== 'quantifier') terms.push({ type, source })
    else {
      const of = terms.pop()
      if (of === undefined) terms.push({ type: 'invalid', source })
      else terms.push({ ...token, type: 'repeat', source: of.source + source, of })
    }
  }
  while (outer.length > 0) close(false)
  return alternatives
}

/** Returns the text of a sequence of terms. */
export function formatRegex(terms: readonly RegexTerm[]): string {
  return terms.map(({ source }) => source).join('')
}

/** Yields every term of a tree, in the order in which they begin. */
export function* allTerms(alternatives: Alternatives): Generator<RegexTerm> {
  for (const term of alternatives.flat()) {
    yield term
    if (term.type === 'repeat') yield* allTerms([[term.of]])
    if (term.type === 'group') yield* allTerms(term.alternatives)
  }
}

/** Returns the names of the capturing groups, in order. The name of an unnamed group is empty. */
export function groupNames(expression: string): readonly string[] {
  return [...allTerms(parseRegex(expression))].flatMap((term) =>
    term.type === 'group' ? (term.name ?? []) : [],
  )
}

/** Returns the only character that a term matches, or null if it is not a literal or an escaped punctuation mark. */
export function literalCharacter({ type, source }: RegexTerm): string | null {
  if (type === 'literal') return source
  return type === 'escape' && /^\\[^A-Za-z\d]$/.test(source) ? source.slice(1) : null
}
