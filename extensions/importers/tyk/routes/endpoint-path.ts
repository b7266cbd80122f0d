import { tokenizeRegex } from '#shared/text/regex-syntax.ts'
import { compileRegex, quoteRegex, type Regex } from '#shared/routing/compile/regex.ts'

/** Settings of `tyk.conf` and of a definition that change how Tyk reads the paths of endpoints. */
export type PathReading = {
  /** `/users` begins at the listen path. Otherwise it may stand anywhere in the path. */
  readonly isPrefix: boolean
  /** `/users` must end the path. */
  readonly isSuffix: boolean
  readonly ignoresCase: boolean
  /** The text is an expression already, in which `{3}` is not a parameter. */
  readonly isExpression?: true
}

/** The part of a path between two slashes. */
export type Segment = {
  /** RE2 source. */
  readonly source: string
  /** The plain text. Null: an expression. */
  readonly text: string | null
  /** Whether the expression may match slashes. */
  readonly isDeep: boolean
  /** The literal prefix of the expression, if anything may follow it. */
  readonly start?: string
}

/** Matches any one segment, like `{id}`. */
const ANY_SEGMENT = '[^/]+'

/**
 * The path of an endpoint, which Tyk reads as an expression. Tyk searches it in the path of a request and in the rest behind the
 * listen path. Source: Tyk, `internal/httputil/mux.go` and `URLSpec.matchesPath`.
 */
export class EndpointPath {
  readonly source: string
  readonly segments: readonly Segment[]
  /** The path as the user intended it: `health` is `/health`, although Tyk also finds it in `/ill-health`. */
  readonly meant: readonly Segment[]
  /** Whether it begins with `^`. */
  readonly isAnchored: boolean
  /** Whether it ends with `$`. */
  readonly isEnded: boolean
  /** Whether it ends with a slash and anything: `/files/.*`. The last segment is empty then. */
  readonly hasTail: boolean
  readonly ignoresCase: boolean
  /** Removes the listen path from the path of a request. */
  readonly #strip: (path: string) => string
  readonly #search: Regex | null
  readonly #whole: Regex | null
  /** Memoized results of `fits`. Large definitions test the same paths repeatedly. */
  readonly #known = new Map<string, boolean>()

  constructor(source: string, reading: PathReading, listenPath: string) {
    const prepared = reading.isExpression ? source : preparedExpression(source, reading)
    const withoutStart = prepared.replace(/^\^/, '')
    const isEnded = /(?<!\\)\$$/.test(withoutStart)
    const body = isEnded ? withoutStart.slice(0, -1) : withoutStart
    const front = body.replace(/(?:\(\.\*\??\)|\.\*\??)$/, '')
    this.source = source
    this.ignoresCase = reading.ignoresCase
    this.isAnchored = prepared.startsWith('^')
    this.hasTail = front !== body && front.endsWith('/')
    this.isEnded = isEnded && front === body
    this.segments = splitSegments(front)
    const slash = /^\w/.test(prepared) || prepared.startsWith(`(${ANY_SEGMENT})`) ? '/' : ''
    this.meant = splitSegments(`${slash}${front}`)
    this.#strip = createPathStripper(listenPath)
    const flags = reading.ignoresCase ? '(?i)' : ''
    this.#search = parseRegex(`${flags}${prepared}`)
    this.#whole = parseRegex(`${flags}^(?:${slash}${body})$`)
  }

  get isReadable(): boolean {
    return this.#search !== null
  }

  /** Whether Tyk finds the endpoint in the path of a request. An unparsable expression matches everything. */
  fits(path: string): boolean {
    const known = this.#known.get(path)
    if (known !== undefined) return known
    const isFitting = this.#search === null || this.#readings(path).some(this.#search.test)
    this.#known.set(path, isFitting)
    return isFitting
  }

  /** Whether the path is that of the endpoint, with nothing before or behind it. */
  fitsWhole(path: string): boolean {
    return this.#whole !== null && this.#readings(path).some(this.#whole.test)
  }

  #readings(path: string): readonly string[] {
    const rest = this.#strip(path)
    return rest === path ? [path] : [rest.startsWith('/') ? rest : `/${rest}`, path]
  }
}

function createPathStripper(listenPath: string): (path: string) => string {
  if (!listenPath.includes('{')) {
    return (path) => (path.startsWith(listenPath) ? path.slice(listenPath.length) : path)
  }
  const regex = parseRegex(
    `^${listenPath.replaceAll(/\{[^{}]*(?:\{[^{}]*\}[^{}]*)*\}/g, ANY_SEGMENT)}`,
  )
  return (path) => path.slice(Math.max(0, regex?.endOfMatch(path) ?? 0))
}

function parseRegex(source: string): Regex | null {
  const compiled = compileRegex(source)
  return compiled.ok ? compiled.regex : null
}

/** Does what Tyk does to a path before it becomes an expression. */
function preparedExpression(source: string, { isPrefix, isSuffix }: PathReading): string {
  let path = source
  const opened = path.split('{').length
  if (opened > 1 && opened === path.split('}').length) {
    path = path.replaceAll(/\{[^}]+\}/g, `(${ANY_SEGMENT})`)
  }
  path = path.replaceAll('/*/', `/${ANY_SEGMENT}/`).replaceAll('/*', '/.*')
  if (isPrefix && path.startsWith('/')) path = `^${path}`
  return isSuffix && !path.endsWith('$') ? `${path}$` : path
}

/** Splits an expression, or a plain path, at slashes that are in no group or class. */
function splitSegments(expression: string): readonly Segment[] {
  const pieces = splitAtSlashes(expression.replace(/^\.\*(?=\/)/, ''))
  const [first = '', ...others] = pieces
  // Without a slash at its beginning, an expression may begin within a segment.
  const whole = first === `(${ANY_SEGMENT})` ? first : `[^/]*${first}`
  const sources = first === '' ? others : [whole, ...others]
  return sources.length === 1 && sources[0] === '' ? [] : sources.map(parseSegment)
}

function splitAtSlashes(expression: string): readonly string[] {
  const pieces = ['']
  let depth = 0
  for (const { type, source } of tokenizeRegex(expression)) {
    if (type === 'open') depth++
    if (type === 'close') depth--
    if (source === '/' && depth === 0) pieces.push('')
    else pieces[pieces.length - 1] += source
  }
  return pieces
}

function parseSegment(source: string): Segment {
  const bare = source.replace(/^\((?!\?)([^()|]*)\)$/, '$1')
  const plain = source.replaceAll(/\\([^A-Za-z0-9])/g, '$1')
  const isText = !/[\\^$*+?()[\]{}|]/.test(source.replaceAll(/\\[^A-Za-z0-9]/g, ''))
  if (isText) return { source, text: plain, isDeep: false }
  const isDeep = /\.[*+{]|\/|\\[DSW]|\[\^(?![^\]]*\/)/.test(bare.replaceAll('[^/]', ''))
  return { source: bare, text: null, isDeep }
}

/** A segment with this text. */
export function textSegment(text: string): Segment {
  return { source: quoteRegex(text), text, isDeep: false }
}

/** Whether it matches every string without a slash. */
export function isAnySegment({ source }: Segment): boolean {
  return source === ANY_SEGMENT || source === '[^/]*'
}
