/**
 * The pages that requests may come from. In a pattern, `*` matches any text, and case does not matter. Scheme and host
 * of the page are compared with the part of the pattern before its path, and the path with the rest. So another host
 * cannot pass by containing the allowed one in its path, query or user name.
 */
export class Referers {
  readonly #patterns: readonly Pattern[]

  constructor(patterns: readonly string[]) {
    this.#patterns = patterns.map(parsePattern)
  }

  /**
   * Whether a request may come from its Referer. If the Referer is missing or does not match, Origin is compared. An
   * Origin has no path, so only the patterns' hosts count.
   */
  has(referer: string | undefined, origin: string | undefined): boolean {
    if (referer !== undefined && this.#fitsPage(parsePage(referer))) return true
    return origin !== undefined && this.#fitsOrigin(parsePage(origin))
  }

  #fitsPage(page: Page): boolean {
    return this.#patterns.some((pattern) => {
      if (pattern.type === 'any-host') return fits(pattern.text, page.text)
      return fitsHost(pattern, page) && pattern.paths.some((path) => fits(path, page.path))
    })
  }

  #fitsOrigin(page: Page): boolean {
    return this.#patterns.some((pattern) => pattern.type === 'any-host' || fitsHost(pattern, page))
  }
}

/** A URL as browsers parse it, in lower case. */
type Page = {
  readonly text: string
  /** Scheme, host and any port other than the default. Null if the text is not a URL with a host. */
  readonly origin: string | null
  /** Path and query. May be empty. */
  readonly path: string
}

const NOTHING: Pick<Page, 'origin' | 'path'> = { origin: null, path: '' }

function parsePage(value: string): Page {
  const text = value.toLowerCase()
  const authority = /^[^/]*\/\/[^/\\?#]*/.exec(text)?.[0]
  const url = authority === undefined ? null : URL.parse(authority)
  if (authority === undefined || url === null || url.host === '') return { text, ...NOTHING }
  const host = url.host.replace(/\.(?=:|$)/, '')
  return { text, origin: `${url.protocol}//${host}`, path: text.slice(authority.length) }
}

/** The texts between the `*` of a pattern. */
type Parts = readonly string[]

type Pattern =
  /** A pattern without scheme and host. */
  | { readonly type: 'any-host'; readonly text: Parts }
  | {
      readonly type: 'host'
      /** Scheme and host, as far as the pattern specifies them. */
      readonly origin: Parts
      readonly hasAnyPort: boolean
      /** One of these must match. */
      readonly paths: readonly Parts[]
    }

const ANY_PATH = [['', '']]
/** An empty path and `/` are the same page. */
const NO_PATH = [[''], ['/']]

function parsePattern(pattern: string): Pattern {
  const text = pattern.toLowerCase()
  const end = hostEnd(text)
  const origin = text.slice(0, end)
  if (/^\*+$/.test(origin)) return { type: 'any-host', text: text.split('*') }
  if (end < text.length) {
    const paths = [text.slice(end).split('*')]
    return { type: 'host', origin: origin.split('*'), hasAnyPort: false, paths }
  }
  // After a complete host name, a final `*` matches a port or path, not more of the name.
  const hasAnyPort = /\.[a-z0-9-]+\*$/.test(origin)
  const named = hasAnyPort ? origin.slice(0, -1) : origin
  const paths = origin.endsWith('*') ? ANY_PATH : NO_PATH
  return { type: 'host', origin: named.split('*'), hasAnyPort, paths }
}

/** Where the path of a pattern begins: at the first slash after the scheme's, or at the end. */
function hostEnd(text: string): number {
  const first = text.indexOf('/')
  const slash = text[first + 1] === '/' ? text.indexOf('/', first + 2) : first
  return slash < 0 ? text.length : slash
}

function fitsHost({ origin, hasAnyPort }: Extract<Pattern, { type: 'host' }>, page: Page): boolean {
  if (page.origin === null) return false
  return fits(origin, hasAnyPort ? page.origin.replace(/:[0-9]+$/, '') : page.origin)
}

/** Matches each part as early as possible, and the last one at the end. Linear time for any input. */
function fits(parts: Parts, text: string): boolean {
  const [first = '', ...others] = parts
  const last = others.pop()
  if (last === undefined) return text === first
  if (!text.startsWith(first)) return false
  let at = first.length
  for (const part of others) {
    const found = text.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return text.length - last.length >= at && text.endsWith(last)
}
