import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { REWRITE_REGEX_SIZE_MAX } from '#shared/base/bounds.ts'
import type { Rewrite } from './documents.ts'
import { printPattern, sequence, type Pattern } from '../parts/regex-language.ts'
import { parsePattern } from './pattern.ts'
import { fitBelow } from './rest-of-path.ts'

/** A rewrite as its own route. */
export type RewriteRoute = {
  readonly at: number
  readonly route: RouteSpec
  /** The literal prefix of all its paths, below the frontend prefix. */
  readonly head: string
}

type Prefixes = { readonly frontend: string; readonly backend: string; readonly isExact: boolean }

/**
 * Converts rewrites to routes below a prefix. Rewrites apply in sequence, after the prefix is replaced. So a route can represent only
 * a rewrite that interacts with no other.
 */
export function planRewrites(
  rewrites: readonly Rewrite[],
  prefixes: Prefixes,
): { readonly routes: readonly RewriteRoute[]; readonly lost: readonly number[] } {
  const read = rewrites.map((rewrite, at) => convertRewrite(rewrite, at, prefixes))
  const lost = read.flatMap((route, at) => (route === 'lost' ? [at] : []))
  const routes = read.filter((route) => route !== 'lost' && route !== 'idle')
  const touching = routes.filter((route) =>
    routes.some((other) => touch(route, other, prefixes) || touch(other, route, prefixes)),
  )
  return {
    routes: routes.filter((route) => !touching.includes(route)),
    lost: [...lost, ...touching.map(({ at }) => at)].sort((a, b) => a - b),
  }
}

/** Whether a path may match both rewrites, or the result of the first may match the second. */
function touch(first: RewriteRoute, second: RewriteRoute, { backend }: Prefixes): boolean {
  if (first.at >= second.at) return false
  const [a, b] = [first.route, second.route]
  const isApart =
    a.methods !== undefined &&
    b.methods !== undefined &&
    !a.methods.some((method) => b.methods?.includes(method) === true)
  if (isApart) return false
  const [target = ''] = (a.rewrite?.to ?? '').split(/[?$]|\{\{/, 1)
  if (beginAlike(target, backend + second.head)) return true
  const areTemplates = a.match !== 'regex' && b.match !== 'regex'
  return areTemplates ? fitAlike(a.path, b.path) : beginAlike(first.head, second.head)
}

function beginAlike(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a)
}

/** Whether a path may match both templates. */
function fitAlike(a: string, b: string): boolean {
  const [ours, theirs] = [a.split('/'), b.split('/')]
  const isOpen = [...ours, ...theirs].some((segment) => segment.endsWith('*}'))
  if (!isOpen && ours.length !== theirs.length) return false
  return ours.every((segment, at) => {
    const other = theirs[at] ?? '{'
    return segment === other || segment.includes('{') || other.includes('{')
  })
}

function convertRewrite(
  rewrite: Rewrite,
  at: number,
  prefixes: Prefixes,
): RewriteRoute | 'lost' | 'idle' {
  const method = (rewrite.http_method ?? 'any').toUpperCase()
  const methods = method === 'ANY' ? {} : { methods: [method] }
  const read =
    rewrite.matcher_type === 'regex'
      ? byExpression(rewrite, prefixes)
      : byTemplate(rewrite, prefixes)
  if (typeof read === 'string') return read
  // The route would match longer paths than the prefix does.
  if (prefixes.isExact) return read.head === '' ? 'lost' : 'idle'
  return { at, head: read.head, route: { ...read.route, ...methods } }
}

type ParsedRewrite = Omit<RewriteRoute, 'at'> | 'lost' | 'idle'

function byExpression(rewrite: Rewrite, prefixes: Prefixes): ParsedRewrite {
  const { frontend, backend } = prefixes
  const { frontend_matcher: source, backend_replacement: replacement } = rewrite
  const parsed = parsePattern(source)
  if (parsed.pattern === null) return 'lost'
  const fit = fitBelow(parsed.pattern, backend)
  if (fit.rest.type === 'never') return fit.isTight ? 'idle' : 'lost'
  const to = replacement.replaceAll(/\$\{(\d+)\}/g, '$$$1')
  const rest = behindPrefix(source, backend)
  if (rest === null) {
    const changed = anywhere(source, parsed.pattern, to, prefixes)
    const path = `^${quoteRegex(frontend)}(?i:${printPattern(fit.rest)})`
    return changed === null
      ? 'lost'
      : { route: { path, match: 'regex', rewrite: changed }, head: '' }
  }
  const path = `^${quoteRegex(frontend)}(?i:${rest})`
  const compiled = compileRegex(path, REWRITE_REGEX_SIZE_MAX)
  if (!compiled.ok || !to.startsWith('/') || to.includes('{{')) return 'lost'
  const head = /^[^\\()[\]{}.*+?^$|]*(?![*?{])/.exec(rest)?.[0] ?? ''
  return { route: { path, match: 'regex', rewrite: { regex: path, to } }, head }
}

/**
 * Returns the `rewrite` for an expression that may match anywhere in the path. Null: it may match in the part of the backend's prefix
 * that clients do not send, or it matches the query.
 */
function anywhere(
  source: string,
  pattern: Pattern,
  to: string,
  { frontend, backend }: Prefixes,
): { readonly regex: string; readonly to: string } | null {
  let shared = 0
  while (shared < frontend.length && frontend.at(-1 - shared) === backend.at(-1 - shared)) shared++
  const [front = '', back = ''] = [frontend, backend].map((text) =>
    text.slice(0, text.length - shared),
  )
  const atStart = sequence([{ type: 'start' }, pattern])
  const isInPrefix = Array.from(back).some(
    (_, at) => fitBelow(atStart, backend.slice(at)).rest.type !== 'never',
  )
  const isAnchored = /(?<![[\\])\^/.test(source)
  if (
    isInPrefix ||
    (isAnchored && back + front !== '') ||
    /[=&]|\\\?/.test(source) ||
    /^\d|\$[09]|\{\{/.test(to)
  )
    return null
  const regex = `^${quoteRegex(front)}(.*?)(?i:${source})`
  if (!compileRegex(regex, REWRITE_REGEX_SIZE_MAX).ok) return null
  return {
    regex,
    to: `${back}$1${to.replaceAll(/\$(\d)/g, (_, group: string) => `$${Number(group) + 1}`)}`,
  }
}

/** Returns the rest of an expression after a literal prefix. Null: it does not start with that literal. */
function behindPrefix(source: string, text: string): string | null {
  if (!source.startsWith('^')) return null
  let at = 1
  for (const character of text) {
    const [piece = ''] =
      /^(?:\\[^a-zA-Z\d]|[^\\()[\]{}.*+?^$|])(?![*+?{])/.exec(source.slice(at)) ?? []
    if (piece.replace('\\', '').toLowerCase() !== character.toLowerCase()) return null
    at += piece.length
  }
  const rest = source.slice(at)
  return rest.includes('|') && !rest.includes('(') ? null : rest
}

const PARAMETER = /:(\w+)/g

/** `/users/:id/*rest?lang=:lang` */
function byTemplate(rewrite: Rewrite, { frontend, backend }: Prefixes): ParsedRewrite {
  const [matcher = '', conditions] = rewrite.frontend_matcher.split('?', 2)
  const literal = /^[^:*]*/.exec(matcher)?.[0] ?? ''
  if (!matcher.startsWith(backend)) {
    return backend.startsWith(literal) && literal !== matcher ? 'lost' : 'idle'
  }
  const below = matcher.slice(backend.length).replace(/(?<=.)\/$/, '')
  const rest = below.replaceAll(PARAMETER, '{$1}').replace(/\*(\w+)$/, '{$1*}')
  if (rest.includes('*') && !rest.endsWith('*}')) return 'lost'
  const query = parseConditions(conditions)
  const names = new Map(
    [...rest.matchAll(/\{(\w+)\*?\}/g)].map(([, name = '']) => [name, `path.${name}`]),
  )
  for (const [name, given] of query.names) names.set(name, `query.${given}`)
  const to = rewrite.backend_replacement.replaceAll(
    /\{\{\{?&?\s*([\w-]+)\s*\}?\}\}/g,
    (whole, name: string) => (names.has(name) ? `{{${names.get(name)}}}` : whole),
  )
  const unknown = to.replaceAll(/\{\{(?:path|query)\.[\w-]+\}\}/g, '')
  if (unknown.includes('{{') || !to.startsWith('/')) return 'lost'
  const route: RouteSpec = {
    path: frontend + rest,
    match: rest.includes('{') ? 'template' : 'exact',
    ...(query.conditions === null ? {} : { query: query.conditions }),
    // The new address has a query of its own.
    rewrite: { to, query: { remove: ['*'] } },
  }
  return { route, head: /^[^{]*/.exec(rest)?.[0] ?? '' }
}

/** `lang=:lang&v=2` */
function parseConditions(text: string | undefined): {
  readonly conditions: RouteSpec['query'] | null
  readonly names: ReadonlyMap<string, string>
} {
  const conditions: NonNullable<RouteSpec['query']> = {}
  const names = new Map<string, string>()
  for (const [name, value] of new URLSearchParams(text ?? '')) {
    if (name === '*') continue
    if (value.startsWith(':')) names.set(value.slice(1), name)
    conditions[name] = value.startsWith(':') ? { present: true } : value
  }
  return { conditions: Object.keys(conditions).length === 0 ? null : conditions, names }
}
