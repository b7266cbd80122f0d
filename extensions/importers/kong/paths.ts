import { literalPrefix } from '../parts/expression.ts'
import { groupNames } from '#shared/text/regex-syntax.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { parseTemplate } from '#shared/routing/compile/template.ts'
import type { RouteDraft } from './draft.ts'
import { pathWithCaptures } from './read/lua.ts'

/** A path of a Kong route. `text` of an expression has no `~` before it. */
export type KongPath = {
  readonly text: string
  readonly isExpression: boolean
  readonly isExact: boolean
}

/** A path in the form that our routes use. */
export type RoutePath = {
  readonly path: string
  readonly match: NonNullable<RouteSpec['match']>
}

/** How the target path is derived from the request path. */
export type PathRule = {
  readonly isStripped: boolean
  /** The path of the service, without a trailing slash. */
  readonly base: string
  /** The path of the service ends with a slash. */
  readonly hasFinalSlash: boolean
}

type Rewrite = Pick<NonNullable<RouteSpec['rewrite']>, 'prefix' | 'regex' | 'to'>

/** The path of a route that specifies none. */
export const ANY_PATH: KongPath = { text: '/', isExpression: false, isExact: false }

/** Parses a path according to the file's format version. */
export function readPath(text: string, isBefore3: boolean): KongPath {
  const hasMark = text.startsWith('~')
  const isExpression = hasMark || (isBefore3 && !/^[A-Za-z0-9.\-_~/%]*$/.test(text))
  if (!isExpression) return { text, isExpression, isExact: false }
  // Kong anchors every expression. Slashes need no backslash.
  const bare = text
    .replace(/^~?\^?/, '')
    .replaceAll(/\\(.)/g, (all, char) => (char === '/' ? char : all))
  return { text: bare, isExpression, isExact: false }
}

/**
 * Returns the positions that match the same requests as a Kong path, which is a string prefix. Null: it is an expression that RE2 does
 * not support.
 */
export function convertPath(path: KongPath, rule: PathRule): readonly RoutePath[] | null {
  const { text, isExact, isExpression } = path
  if (isExpression) {
    const template = toTemplate(path)
    if (template !== null) return [{ path: template, match: 'template' }]
    const source = `^${text}`
    const compiled = compileRegex(source)
    if (!compiled.ok || (!compiled.regex.isAnchored && rule.isStripped)) return null
    // An expression that is not anchored at the end strips the path in two ways: with and without a remainder.
    const isOpen = rule.isStripped && rule.base !== '' && !text.endsWith('$')
    if (rule.isStripped && !text.endsWith('$')) {
      const whole = isOpen ? [{ path: `${source}$`, match: 'regex' as const }] : []
      return [...whole, { path: `${source}/?`, match: 'regex' }]
    }
    return [{ path: source, match: 'regex' }]
  }
  if (isExact) return [{ path: text, match: 'exact' }]
  if (text === '/') {
    const isBare = rule.base === '' || rule.hasFinalSlash
    const prefix = { path: '/', match: 'prefix' } as const
    return isBare ? [prefix] : [{ path: '/', match: 'exact' }, prefix]
  }
  const loose = { path: text, match: 'text-prefix' } as const
  const isWhole = !rule.isStripped || text.endsWith('/')
  return isWhole ? [loose] : [{ path: text, match: 'prefix' }, loose]
}

/** Returns the literal text that all paths of a place begin with. */
export function commonPrefix({ path, match }: RoutePath): string {
  if (match === 'regex') return literalPrefix(path) ?? literalBefore(path.replace(/^\^/, ''))
  if (match === 'template') return path.split('{', 1)[0] ?? ''
  return match === 'prefix' ? path.replace(/\/$/, '') : path
}

/** Returns the plain text before the first special character of an expression. */
export function literalBefore(expression: string): string {
  const [literal = ''] = /^(?:[\w~%/-]|\\[^\w])*/.exec(expression) ?? []
  // A quantifier applies to the last character.
  const isRepeated = /^[?*+{]/.test(expression.slice(literal.length))
  const text = literal.replaceAll('\\', '')
  return isRepeated ? text.slice(0, -1) : text
}

/** Whether the expression of a place matches up to the end of the path. */
export function matchesWholePath({ path, match }: RoutePath): boolean {
  return match === 'template' || (match === 'regex' && path.endsWith('$'))
}

/** Returns how a Kong route rewrites requests to a position, which may be below the route's own position, `origin`. */
export function convertRewrite(
  own: KongPath,
  { place, origin }: { readonly place: RoutePath; readonly origin: RoutePath },
  { base, hasFinalSlash, isStripped }: PathRule,
): Rewrite | undefined {
  const { path, match } = place
  if (own.isExpression) {
    if (!isStripped) return base === '' ? undefined : { regex: '^', to: base }
    if (matchesWholePath(origin)) return { to: base || '/' }
    return place === origin ? { prefix: `${base}/` } : { regex: origin.path, to: `${base}/` }
  }
  if (match === 'regex' || match === 'template') {
    if (!isStripped) return base === '' ? undefined : { regex: '^', to: base }
    return { regex: `^${quoteRegex(own.text)}/?`, to: `${base}/` }
  }
  if (!isStripped || own.text === '/') {
    if (base === '') return undefined
    const whole = path === '/' ? base : `${base}${path}`
    return { prefix: path === '/' && hasFinalSlash ? `${base}/` : whole }
  }
  const rest = path.slice(own.text.length).replace(/^\//, '')
  if (rest !== '') return { prefix: `${base}/${rest}` }
  return { prefix: match === 'text-prefix' ? `${base}/` : base || '/' }
}

/** Returns the rewrite for `replace.uri` of a transformer. Null: its text has something that no rewrite can express. */
export function rewriteTo(
  uri: NonNullable<RouteDraft['uri']>,
  own: KongPath,
  { match }: RoutePath,
): Rewrite | null {
  const text = uri.text.startsWith('/') ? uri.text : `/${uri.text}`
  if (match === 'template') {
    const names = parameterNames(own)
    const to = pathWithCaptures(text, (capture) => {
      const name = [...names][Number(capture) - 1] ?? capture
      return names.has(name) ? `{{path.${name}}}` : null
    })
    return to === null ? null : { to }
  }
  const groups = own.isExpression ? groupNames(own.text) : []
  let isUsed = false
  const to = pathWithCaptures(text, (name) => {
    const at = /^\d+$/.test(name) ? Number(name) : groups.indexOf(name) + 1
    isUsed = true
    return at > 0 && at <= groups.length ? `$${at}` : null
  })
  if (to === null) return null
  return isUsed ? { regex: `^${own.text.replace(/\$$/, '')}.*$`, to } : { to }
}

/** Names of the parameters that templates can use. */
export function parameterNames(path: KongPath): ReadonlySet<string> {
  const template = toTemplate(path) ?? ''
  return new Set(Array.from(template.matchAll(/\{(\w+)\}/g), ([, name = '']) => name))
}

/** `/users/(?<id>[^/]+)$` is the template `/users/{id}`. Null: the expression is not a template. */
function toTemplate({ text, isExpression }: KongPath): string | null {
  const segment = String.raw`\/(?:(?:[\w~-]|\\\.)+|\(\?P?<[A-Za-z_]\w*>\[\^\/\]\+\))`
  if (!isExpression || !new RegExp(`^(?:${segment})+\\$$`).test(text)) return null
  const template = text
    .slice(0, -1)
    .replaceAll(/\(\?P?<(\w+)>\[\^\/\]\+\)/g, '{$1}')
    .replaceAll('\\', '')
  return template.includes('{') && parseTemplate(template).ok ? template : null
}
