// The path templates of google/api/http.proto, such as `/v1/{name=shelves/*}/books/{id}:publish`.

/** A parsed template. */
export type PathTemplate = {
  /** Literals, `*` and `**`. */
  readonly segments: readonly string[]
  /** Each covers the segments from `from` up to, but not including, `to`. */
  readonly variables: readonly Variable[]
  /** With its colon. Empty: none. */
  readonly verb: string
}

type Variable = { readonly name: string; readonly from: number; readonly to: number }

const PART = /\/(?:\{([\w.]+)(?:=([^{}]+))?\}|([^/{}:]+))/y
const SEGMENT = /^(?:\*\*?|[\w.~!$&'()+,;=@%-]+)$/

/** Parses a template. A text is the reason why it is invalid. */
export function parseTemplate(text: string): PathTemplate | string {
  if (!text.startsWith('/')) return 'must start with /'
  if (text === '/') return { segments: [''], variables: [], verb: '' }
  const segments: string[] = []
  const variables: Variable[] = []
  let verb = ''
  PART.lastIndex = 0
  for (let part = PART.exec(text); part !== null; part = PART.exec(text)) {
    const [, name, pattern = '*', literal] = part
    const from = segments.length
    segments.push(...(literal ?? pattern).split('/'))
    if (name !== undefined) variables.push({ name, from, to: segments.length })
    verb = text.slice(PART.lastIndex)
  }
  if (segments.length === 0 || !/^(?::[\w.~-]+)?$/.test(verb))
    return `is malformed at "${verb || text}"`
  const invalid = segments.find((segment) => !SEGMENT.test(segment))
  if (invalid !== undefined) return `has the invalid segment "${invalid}"`
  if (segments.indexOf('**') !== segments.lastIndexOf('**')) return 'has more than one **'
  if (new Set(variables.map(({ name }) => name)).size < variables.length)
    return 'has the same variable twice'
  return { segments, variables, verb }
}

/**
 * Orders templates for matching. At the first segment that differs, a literal precedes `*`, which precedes `**`. So `/users/me` wins
 * over `/users/{id}`, whichever is declared first.
 */
export function compareTemplates(a: PathTemplate, b: PathTemplate): number {
  for (let at = 0; at < Math.max(a.segments.length, b.segments.length); at++) {
    const difference = rank(a, at) - rank(b, at)
    if (difference !== 0) return difference
  }
  return 0
}

/** A template that has ended precedes `**`, which also matches nothing. */
function rank({ segments }: PathTemplate, at: number): number {
  const segment = segments[at]
  if (segment === undefined) return 2
  return segment === '**' ? 3 : Number(segment === '*')
}

/** Matches the segments of a path without its verb. Returns the values of the variables, still encoded, or null. */
export function matchTemplate(
  { segments, variables }: PathTemplate,
  path: readonly string[],
): string[] | null {
  const rest = segments.indexOf('**')
  const surplus = path.length - segments.length
  if (rest < 0 ? surplus !== 0 : surplus < -1) return null
  const indexInPath = (at: number): number => (rest >= 0 && at > rest ? at + surplus : at)
  const isMatch = segments.every((segment, at) => {
    const given = path[indexInPath(at)]
    return segment === '*' ? given !== '' : segment === '**' || segment === given
  })
  if (!isMatch) return null
  return variables.map(({ from, to }) => path.slice(indexInPath(from), indexInPath(to)).join('/'))
}

/** Whether a variable may contain slashes. Its value then keeps `%2F`, which would otherwise add a segment. */
export function spansSegments({ segments }: PathTemplate, { from, to }: Variable): boolean {
  return to - from > 1 || segments[from] === '**'
}
