import { normalPath } from '#shared/routing/match/normal-path.ts'

/** A path of an OpenAPI document, such as `/reports/{month}.{format}`. */
export type PathTemplate = {
  readonly segments: readonly Segment[]
  /** Orders templates with the same number of segments: fixed text comes before a parameter, from the left. */
  readonly rank: string
}

/** Literal strings, with a parameter between each pair. A segment without parameters has one string. */
type Segment = { readonly texts: readonly string[]; readonly names: readonly string[] }

/** Compiles a path of a document, such as `/pets/{id}`, for `matchPath`. */
export function compilePath(path: string): PathTemplate {
  const segments = path.slice(1).split('/').map(compileSegment)
  const rank = segments
    .map(({ names, texts }) =>
      names.length === 0 ? '0' : texts.some((text) => text !== '') ? '1' : '2',
    )
    .join('')
  return { segments, rank }
}

function compileSegment(text: string): Segment {
  const parts = text.split(/\{([^{}]*)\}/)
  return {
    texts: parts.filter((_, at) => at % 2 === 0).map(normalPath),
    names: parts.filter((_, at) => at % 2 === 1),
  }
}

/** Splits the path of a request for `matchPath`. */
export function splitSegments(path: string): readonly string[] {
  return normalPath(path).slice(1).split('/')
}

/** Returns the values of the parameters, still percent-encoded. Null if the path does not match. */
export function matchPath(
  { segments }: PathTemplate,
  given: readonly string[],
): ReadonlyMap<string, string> | null {
  // Most templates fail at a fixed text, so compare these first.
  for (const [at, { names, texts }] of segments.entries()) {
    if (names.length === 0 && texts[0] !== given[at]) return null
  }
  const values = new Map<string, string>()
  for (const [at, segment] of segments.entries()) {
    if (segment.names.length > 0 && !matchSegment(segment, given[at] ?? '', values)) return null
  }
  return values
}

/** Attempts to split the segments of one path. */
const SPLITS_MAX = 64

/**
 * Returns the possible interpretations of a matching path: `a.b.json` matches `{name}.{ext}` in two ways. Those with longer first
 * values come first. Empty if no segment has several parameters.
 */
export function listReadings(
  template: PathTemplate,
  given: readonly string[],
): readonly ReadonlyMap<string, string>[] {
  const { segments } = template
  if (segments.every(({ names }) => names.length < 2)) return []
  let budget = SPLITS_MAX
  function* splits(
    { names, texts }: Segment,
    text: string,
  ): Generator<readonly [string, string][]> {
    const [name, ...others] = names
    const [before = '', after = ''] = texts
    const rest = text.slice(before.length)
    if (name === undefined) {
      if (rest === '') yield []
      return
    }
    for (
      let to = rest.lastIndexOf(after);
      to > 0 && budget > 0;
      to = rest.lastIndexOf(after, to - 1)
    ) {
      budget--
      for (const tail of splits({ names: others, texts: texts.slice(1) }, rest.slice(to)))
        yield [[name, rest.slice(0, to)], ...tail]
      if (others.length === 0) return
    }
  }
  const usual = matchPath(template, given) ?? []
  return segments.flatMap((segment, at) =>
    segment.names.length < 2
      ? []
      : [...splits(segment, given[at] ?? '')].map((values) => new Map([...usual, ...values])),
  )
}

/** Each parameter has at least one character, and ends where the text after it first occurs. */
function matchSegment(
  { names, texts }: Segment,
  given: string,
  values: Map<string, string>,
): boolean {
  const first = texts[0] ?? ''
  const last = texts.at(-1) ?? ''
  if (!given.startsWith(first) || !given.endsWith(last)) return false
  const end = given.length - last.length
  let from = first.length
  for (const [at, name] of names.entries()) {
    const isLast = at === names.length - 1
    const to = isLast ? end : given.indexOf(texts[at + 1] ?? '', from + 1)
    if (to <= from || to > end) return false
    values.set(name, given.slice(from, to))
    from = to + (isLast ? 0 : (texts[at + 1] ?? '').length)
  }
  return true
}
