import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { encodeRequestTarget } from '#shared/routing/compile/rewrite.ts'
import { normalPath } from '#shared/routing/match/normal-path.ts'
import { Fault, type RouteMatch } from '../translate/output.ts'
import type { Annotations, Problem } from './annotations.ts'
import { expand, expandUrl, invalid, type Location, type Variables } from './variables.ts'

/** Which requests a path matches, and what happens to their address. */
export type PathRouting = {
  readonly match: Pick<RouteMatch, 'path' | 'match'>
  /** `rewrite` of the route. With a redirect, it builds the destination. */
  readonly rewrite?: object | undefined
  /** The options of the plugin `reply`. */
  readonly reply?: object | undefined
  readonly problem?: Problem | undefined
}

/** An expression that matches from the start of a path, and defines `$1`. */
export type Captures = { readonly source: string; readonly count: number }

/** For an address that has no groups. */
export const NO_CAPTURES: Captures = { source: '^', count: 0 }

/** Matches every path, and ranks below every other match. */
export const ALL_PATHS = { path: '/', match: 'prefix' } as const

/** The scheme and host, which end where a variable for the path begins. Then the path with its query, and the fragment. */
const URL_PARTS =
  /^((?:https?|\$\w*scheme):\/\/(?:(?!\$(?:\d|\w*uri\b|is_args))[^/?#])*)?([^#]*)(.*)$/s
const CLIENT_QUERY = /(?:\$is_args|\?)\$(?:args|query_string)$/
/** Only a rewrite can fill these in. */
const NEEDS_REWRITE = /\$\{?(?:\d|(?:document_)?uri\b|args\b|query_string\b)/

/** As in ingress-nginx, rewrite-target implies use-regex, and an expression matches the start of the path in any letter case. */
export function readRouting(
  read: Annotations,
  location: Location,
  variables: Variables,
): PathRouting {
  const { path, pathType } = location
  const target = read.text('rewrite-target')
  const rewrites = pathType !== null && target !== undefined && target !== path
  const usesRegex = read.flag('use-regex') === true || rewrites
  const { captures, ...matched } =
    pathType === null || !usesRegex
      ? { match: plainMatch(path, pathType ?? ''), captures: NO_CAPTURES }
      : matchOfExpression(path, pathType)
  const [temporal, permanent] = (['temporal', 'permanent'] as const).map((kind) => {
    const code = read.matching(`${kind}-redirect-code`, /^30[12378]$/, '301, 302, 303, 307 or 308')
    const status = Number(code ?? (kind === 'temporal' ? 302 : 301))
    return read.translated(`${kind}-redirect`, (url) =>
      translateRedirect(url, { status, captures, variables }),
    )
  })
  const rewritten = !rewrites
    ? undefined
    : read.translated('rewrite-target', (to) =>
        isUrl(to)
          ? translateRedirect(withClientQuery(to), { status: 302, captures, variables })
          : translateRewrite(withClientQuery(to), captures, variables),
      )
  return { ...matched, ...(temporal ?? permanent ?? rewritten) }
}

/** The match for a path that is an expression. An invalid one has a problem, and matches from its literal start on. */
export function matchOfExpression(
  path: string,
  pathType: string,
): PathRouting & { captures: Captures } {
  const source = pathType === 'Exact' ? quoteRegex(path) : path
  const compiled = compileRegex(source)
  if (compiled.ok)
    return {
      match: pathType === 'Exact' ? plainMatch(path, pathType) : regexMatch(`(?i:${source})`),
      captures: { source: `(?i)^(?:${source})`, count: compiled.regex.groupCount },
    }
  // Otherwise another route, which may lack the protection of this one, would get these requests.
  const [start = '/'] = /^\/(?:[\w/-](?![*?{]))*/.exec(path) ?? []
  const message = `the path ${path} ${compiled.reason}`
  const problem = { reason: 'InvalidPath', message, closes: true }
  return { match: plainMatch(start, ''), captures: NO_CAPTURES, problem }
}

/** The match for a path that is not an expression. Types other than `Exact` and `Prefix` match any path that begins with the text. */
export function plainMatch(given: string, pathType: string): PathRouting['match'] {
  // Two spellings of one path must conflict.
  const path = normalPath(encodeRequestTarget(given))
  if (pathType === 'Exact') return { path, match: 'exact' }
  if (pathType !== 'Prefix' && path !== '/') return { path, match: 'text-prefix' }
  return { path: path.replace(/\/+$/, '') || '/', match: 'prefix' }
}

/** Raftway ranks expressions by their literal start. The second anchor hides it, so that `priority` alone decides. */
export function regexMatch(source: string): PathRouting['match'] {
  return { path: `^^${source}`, match: 'regex' }
}

/** Whether nginx redirects to the replacement of a `rewrite`. */
export function isUrl(replacement: string): boolean {
  return /^(?:https?:\/\/|\$scheme)/.test(replacement)
}

/** `rewrite` of nginx adds the client's query, unless the replacement ends with a question mark. */
export function withClientQuery(replacement: string): string {
  const address = replacement.replace(/\?$/, '')
  const isComplete = address !== replacement || /\$request_uri$|#/.test(address)
  return isComplete || CLIENT_QUERY.test(address) ? address : `${address}$is_args$args`
}

/** Translates `return STATUS URL`. */
export function translateRedirect(
  url: string,
  given: { readonly status: number; readonly captures: Captures; readonly variables: Variables },
): Pick<PathRouting, 'reply' | 'rewrite'> | Fault {
  const { status, captures, variables } = given
  const plain = url.replaceAll(/\$\{(\w+)\}(?!\w)/g, '$$$1')
  const [, origin = '', address = '', fragment = ''] = URL_PARTS.exec(plain) ?? []
  const rewritten = NEEDS_REWRITE.test(address)
    ? translateRewrite(address, captures, variables)
    : null
  if (rewritten instanceof Fault) return rewritten
  const redirect = expandUrl(
    rewritten === null ? plain : `${origin || '/'}$request_uri${fragment}`,
    variables,
  )
  return redirect instanceof Fault ? redirect : { ...rewritten, reply: { status, redirect } }
}

/** Translates a new path and query. The client's query is kept only if the address ends with a variable for it. */
export function translateRewrite(
  address: string,
  captures: Captures,
  variables: Variables,
): Pick<PathRouting, 'rewrite'> | Fault {
  if (address.includes('\0')) return invalid('must not contain NUL')
  const whole = address.replace(/\$request_uri$/, '$$uri$$is_args$$args')
  // NUL marks the end of a group, because `$10` is `$1` and a zero in nginx. A group that does not exist is empty.
  const expanded = expand(whole.replace(CLIENT_QUERY, ''), (name) => {
    if (name === 'uri' || name === 'document_uri') return '$0\0'
    if (!/^\d$/.test(name)) return variables(name)
    return Number(name) > captures.count ? '' : `$${name}\0`
  })
  if (expanded instanceof Fault) return expanded
  const to = expanded.replaceAll(/\0(\d?)/g, (_all, digit: string) => digit && `%3${digit}`)
  const regex = to === expanded ? undefined : `${captures.source}.*`
  const query = CLIENT_QUERY.test(whole) ? undefined : { remove: ['*'] }
  return { rewrite: { regex, to: regex || to.startsWith('/') ? to : `/${to}`, query } }
}
