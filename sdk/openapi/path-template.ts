import { normalPath } from '#shared/routing/match/normal-path.ts'
import { getOwnMember, type JsonObject } from '#shared/text/json.ts'

/** A path of an OpenAPI document, such as `/reports/{month}.{format}`. */
export type PathTemplate = {
  readonly segments: readonly Segment[]
  /** The index of the segment that may contain slashes. */
  readonly catchAllAt: number | null
  /** Orders templates, from the left: fixed text, then a parameter, then a catch-all parameter. */
  readonly rank: string
}

/** Literal strings, with a parameter between each pair. A segment without parameters has one string. */
type Segment = { readonly texts: readonly string[]; readonly names: readonly string[] }

/** `{p+}` (Amazon), `{+p}` (RFC 6570), `{p=**}` (Google), `{p...}` (Go), `{*p}` (Spring), `{*}` (Fastify), `{p:path}` and `{p:.*}`. */
const CATCH_ALL = /^[+*]|^[^:]*\+$|(?:=\*\*|\.\.\.|:path|:\.[*+])$/
const MARKS = /^[+/]|^\*\*?(?=\w)|(?:=\*\*?|\.\.\.|:path|:[.\\[(][^]*|[+?]|(?<=\w)\*)$/g

/** Returns the name of a path parameter without the marks that routers add: `key` for `key+`. */
export function pathParameterName(written: string): string {
  return written.replaceAll(MARKS, '')
}

/** Writes each parameter of a path as `{name}`, or as `{name+}` if it is a catch-all. A final `*` or `**` is a catch-all named `*`. */
export function canonicalPath(path: string, catchAllNames: readonly unknown[] = []): string {
  return path.replaceAll(
    /\{([^{}]*)\}|(?<=\/)\*\*?(?=\/|$)/g,
    (all, written: string | undefined, at: number) => {
      if (written === undefined) return all === '*' && at < path.length - 1 ? `{_${at}}` : '{*+}'
      const name = pathParameterName(written)
      return CATCH_ALL.test(written) || catchAllNames.includes(name) ? `{${name}+}` : `{${name}}`
    },
  )
}

/**
 * Returns the canonical paths that an operation serves. The first has all parameters. There are more if the last one is optional:
 * `/a/{p}?`, `/a/{p?}`, `/a{/p}`, or `/a{p}` with `required: false`.
 */
export function listTemplates(
  path: string,
  parameters: readonly (JsonObject | null)[],
): readonly [string, ...string[]] {
  const namesWith = (field: string, value: boolean): readonly unknown[] =>
    parameters.flatMap((each) =>
      each?.['in'] === 'path' && (each[field] ?? getOwnMember(each['schema'], field)) === value
        ? [each['name']]
        : [],
    )
  const canonical = (text: string): string => canonicalPath(text, namesWith('x-catch-all', true))
  const [, front = '', last = '', mark] = /^([^?#]*)\{([^{}]*)\}(\?)?$/.exec(path) ?? []
  const isJoined = /\w$/.test(front) && namesWith('required', false).includes(last)
  if (!isJoined && mark === undefined && !/^\/|\?$/.test(last)) return [canonical(path)]
  const parent = front.replace(/\/$/, '')
  return [
    canonical(`${parent}/{${last}}`),
    canonical(parent || '/'),
    ...(isJoined ? [canonical(path)] : []),
  ]
}

/** Compiles a canonical path, such as `/pets/{id}`, for `matchPath`. Only its last catch-all parameter matches slashes. */
export function compilePath(path: string): PathTemplate {
  const written = path.slice(1).split('/')
  const catchAllAt = written.findLastIndex((text) => text.includes('+}'))
  const segments = written.map(compileSegment)
  const ranks = segments.map(({ names, texts }, at) => {
    if (names.length === 0) return 0
    return (at === catchAllAt ? 3 : 1) + (texts.some((text) => text !== '') ? 0 : 1)
  })
  // The end ranks last, so that `/{p+}/edit` comes before `/{p+}`.
  return { segments, catchAllAt: catchAllAt < 0 ? null : catchAllAt, rank: `${ranks.join('')}9` }
}

/** Returns the part of a request's path that belongs to a segment of the template. */
function textAt(
  { segments, catchAllAt }: PathTemplate,
  given: readonly string[],
  at: number,
): string {
  if (catchAllAt === null || at < catchAllAt) return given[at] ?? ''
  const last = at + given.length - segments.length
  return at === catchAllAt ? given.slice(at, last + 1).join('/') : (given[last] ?? '')
}

function compileSegment(text: string): Segment {
  const parts = text.split(/\{([^{}]*?)\+?\}/)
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
  template: PathTemplate,
  given: readonly string[],
): ReadonlyMap<string, string> | null {
  const { segments, catchAllAt } = template
  if (catchAllAt === null ? given.length !== segments.length : given.length < segments.length)
    return null
  // Most templates fail at a fixed text, so compare these first.
  for (const [at, { names, texts }] of segments.entries()) {
    if (names.length === 0 && texts[0] !== textAt(template, given, at)) return null
  }
  const values = new Map<string, string>()
  for (const [at, segment] of segments.entries()) {
    const [name] = segment.names
    if (name === undefined) continue
    const text = textAt(template, given, at)
    if (at === catchAllAt && text === '' && segment.texts.join() === ',') values.set(name, '')
    else if (!matchSegment(segment, text, values)) return null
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
      : [...splits(segment, textAt(template, given, at))].map(
          (values) => new Map([...usual, ...values]),
        ),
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
