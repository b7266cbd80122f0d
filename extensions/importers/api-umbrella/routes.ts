import type { RouteSpec } from '#shared/definitions/api.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import { refusal } from '../parts/refusal.ts'
import type { ReadBackend } from './read-backend.ts'
import { buildPlugins, type PluginParts, type Plugins } from './plugins.ts'
import { combineProtections, covers, type Protection } from './protection.ts'
import { safeQueryEdits } from './query.ts'
import type { RewriteRoute } from './rewrites.ts'
import { areApart, literalPrefix, type PlannedRule, type RulePlan } from './rules.ts'
import type { Settings } from './settings.ts'

/** A backend prefix: the path that clients call, and its replacement for the target. */
export type Prefix = {
  readonly frontend: string
  readonly backend: string
  readonly isExact: boolean
  /** Another server serves the prefix without its trailing slash. */
  readonly isShared: boolean
}

/** A route with every plugin that applies to it. */
export type FullRoute = {
  readonly route: RouteSpec
  readonly plugins: Plugins
  /** Index of the route's rewrite, if the route protects some paths more than the source config. */
  readonly stricterRewrite?: number
}

export type PrefixContext = {
  readonly prefix: Prefix
  readonly plan: RulePlan
  readonly read: ReadBackend
  readonly parts: PluginParts
  readonly base: Plugins
}

/** Returns the routes of one prefix: for everything below it, for its rules, and for its rewrites. */
export function buildRoutes(
  context: PrefixContext,
  rewrites: readonly RewriteRoute[],
): readonly FullRoute[] {
  return [
    baseRoute(context),
    ...ruleRoutes(context),
    ...rewrites.flatMap((route) => rewriteRoutes(route, context)),
  ]
}

function baseRoute({ prefix, plan, read, base }: PrefixContext): FullRoute {
  const { frontend, isExact } = prefix
  const match = isExact ? 'exact' : 'text-prefix'
  const route: RouteSpec = {
    path: frontend,
    ...(match === 'text-prefix' && frontend === '/' ? {} : { match }),
    ...(prefix.isShared && { ambiguousPaths: 'count' }),
    ...buildRewrite(prefix, read.settings, 'prefix'),
  }
  return { route, plugins: { ...base, ...buildGuardScript(plan, read, Infinity, prefix) } }
}

/** How a route changes the address: `prefix` for routes that match the prefix alone. */
function buildRewrite(
  { frontend, backend }: Prefix,
  settings: Settings,
  by: 'prefix' | 'regex',
): Pick<RouteSpec, 'rewrite'> {
  const path =
    frontend === backend
      ? {}
      : by === 'prefix'
        ? { prefix: backend }
        : { regex: `^${quoteRegex(frontend)}`, to: backend }
  const query = safeQueryEdits(settings.append_query_string)
  const rewrite = { ...path, ...query }
  return Object.keys(rewrite).length === 0 ? {} : { rewrite }
}

function ruleRoutes(context: PrefixContext): readonly FullRoute[] {
  const { plan, prefix } = context
  const paths = plan.routes.map(({ rest }) => joinExpression(prefix.frontend, rest))
  const isOrdered = plan.routes.every((rule, at) =>
    plan.routes.slice(at + 1).every((later, by) => {
      const isLess = (paths[at] ?? '') < (paths[at + 1 + by] ?? '')
      return isLess || areApart(rule, later)
    }),
  )
  return plan.routes.flatMap((rule, at) => {
    if (prefix.isExact && !new RegExp(`^(?:${rule.rest})`).test('')) return []
    const order = isOrdered && !prefix.isExact ? {} : { priority: plan.routes.length - at }
    // A route with methods takes precedence over one without. So a rule for all methods needs a route for the methods of later rules.
    const later = plan.routes
      .slice(at + 1)
      .flatMap((other) => (other.method === null || areApart(rule, other) ? [] : [other.method]))
    const methods = rule.method === null ? [...new Set(later)] : [rule.method]
    const path = paths[at] ?? ''
    const variants = [
      ...(methods.length === 0 ? [] : [{ methods }]),
      ...(rule.method === null ? [{}] : []),
    ]
    return variants.map((variant): FullRoute => ({
      route: {
        ...(prefix.isExact ? { path: prefix.frontend, match: 'exact' } : { path, match: 'regex' }),
        ...variant,
        ...order,
        ...buildRewrite(prefix, rule.settings, 'regex'),
      },
      plugins: pluginsOfRule(rule, context),
    }))
  })
}

function pluginsOfRule(
  { at, protection, settings }: Pick<PlannedRule, 'at' | 'protection' | 'settings'>,
  { plan, read, parts, prefix }: PrefixContext,
): Plugins {
  const plugins = buildPlugins(protection ?? read.protection, settings, parts)
  const closed = protection === null ? refusal('the rules for single paths') : {}
  return { ...plugins, ...buildGuardScript(plan, read, at, prefix), ...closed }
}

/**
 * An expression below a prefix. Its literal part must end with the prefix, because a longer literal would take precedence over other rules.
 */
function joinExpression(frontend: string, rest: string): string {
  const start = `^${quoteRegex(frontend)}`
  if (rest === '') return start
  const path = `${start}(?i:${rest})`
  const compiled = compileRegex(path)
  const isLonger = compiled.ok && compiled.regex.literal.length > frontend.length
  return isLonger ? `${start}(?:\\b|\\B)(?i:${rest})` : path
}

/** The routes of a rewrite: one for each method that has rules of its own for these paths. */
function rewriteRoutes(rewrite: RewriteRoute, context: PrefixContext): readonly FullRoute[] {
  const { head, route } = rewrite
  const text = head.toLowerCase()
  const rules = context.plan.routes.filter(
    ({ rest }) => literalPrefix(rest).startsWith(text) || text.startsWith(literalPrefix(rest)),
  )
  const methods = route.methods ?? [...new Set([...rules.map(({ method }) => method), null])]
  // A rule's expression has the same literal prefix as a rewrite's.
  const order =
    rules.length > 0 && route.match === 'regex' ? { priority: context.plan.routes.length + 1 } : {}
  return methods.map((method) => {
    const own = rules.filter((rule) => rule.method === null || rule.method === method)
    const variant = { ...route, ...(method !== null && { methods: [method] }), ...order }
    return rewriteRoute({ ...rewrite, route: variant }, own, context)
  })
}

/** A route for a rewrite. It gets the protection of every rule that may apply to its paths. */
function rewriteRoute(
  { at, head, route }: RewriteRoute,
  rules: readonly PlannedRule[],
  context: PrefixContext,
): FullRoute {
  const base = { at: Infinity, ...context.read }
  const last = rules.findIndex(
    ({ rest }) =>
      literalPrefix(rest) === rest.toLowerCase() &&
      head.toLowerCase().startsWith(literalPrefix(rest)),
  )
  const candidates = last < 0 ? [...rules, base] : rules.slice(0, last + 1)
  const [first = base] = candidates
  const protection = candidates.reduce<Protection | null>(
    (all, each) => all && each.protection && combineProtections(all, each.protection),
    first.protection,
  )
  const isSame = candidates.every(
    (each) => each.protection && protection && covers(each.protection, protection),
  )
  // Templates replace the whole URL, including any appended query.
  const query = route.match === 'regex' ? safeQueryEdits(first.settings.append_query_string) : null
  return {
    route: { ...route, rewrite: { ...route.rewrite, ...query } },
    plugins: pluginsOfRule(
      { ...first, at: candidates.at(-1)?.at ?? Infinity, protection },
      context,
    ),
    ...(!isSame && { stricterRewrite: at }),
  }
}

/**
 * A script for routes that follow rules which may protect a request based on its query. It rejects such requests, because no route can
 * match them.
 */
function buildGuardScript(
  { byQuery }: RulePlan,
  { rules }: ReadBackend,
  before: number,
  { frontend, backend }: Prefix,
): Plugins {
  const conditions = byQuery
    .filter((at) => at < before)
    .flatMap((at) => {
      const { expression = '', method = null } = rules[at] ?? {}
      const test = `new RegExp(${JSON.stringify(expression)}, 'i').test(address)`
      return [method === null ? test : `request.method === '${method}' && ${test}`]
    })
  if (conditions.length === 0) return {}
  const source = [
    '// The old gateway also searched the query for these rules. Remove this if your target never takes a path from it.',
    'function request(request) {',
    "  if (request.query === '') return",
    `  const address = ${JSON.stringify(backend)} + request.path.slice(${frontend.length}) + '?' + request.query`,
    `  if (${conditions.join(' || ')}) return { status: 403 }`,
    '}',
    '',
  ]
  return { script: { source: source.join('\n') } }
}
