import type { RouteSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { formatDuration } from '#shared/text/duration.ts'
import type { Effect, Endpoint, Plugins, UrlRewrite } from '../model.ts'
import { expressionOfSegments, isLiteral, literalPrefix, type Region } from './region.ts'

/** The prefix of target paths. */
export type TargetPath = {
  /** Without a trailing slash. */
  readonly path: string
  /** Whether it replaces the listen path, or is prepended to it. */
  readonly strips: boolean
}

type Rewrite = NonNullable<RouteSpec['rewrite']>

/** Returns the `rewrite` that gives a route the paths of its target. Empty if paths stay as they are. */
export function buildRewrite(
  region: Region,
  { match }: Pick<RouteSpec, 'match'>,
  { listen, target }: { readonly listen: Region; readonly target: TargetPath },
): { readonly rewrite?: Rewrite } {
  const { path, strips } = target
  const cut = strips ? listen.segments.length : 0
  if (cut === 0 && path === '') return {}
  if (match === 'regex') {
    const regex = `^${expressionOfSegments(region.segments.slice(0, cut))}`
    return { rewrite: { regex, to: path } }
  }
  const kept = literalPrefix({ ...region, segments: region.segments.slice(cut) })
  const prefix = `${path}${isLiteral(region) || kept !== '' ? kept : '/'}`
  return { rewrite: { prefix: prefix === '' ? '/' : prefix } }
}

/** Returns a route with the settings of endpoints. Rewrites with conditions have routes of their own. */
export function routesWith(
  endpoints: readonly Endpoint[],
  bare: RouteSpec,
  context: { readonly plugins: Plugins; readonly upstream: UpstreamSpec },
): readonly RouteSpec[] {
  let route = bare
  let { plugins } = context
  let rewrites: readonly UrlRewrite[] = []
  for (const { effect } of endpoints) {
    if (effect.type === 'plugins') plugins = withPlugins(plugins, effect.plugins)
    else if (effect.type === 'reply') plugins = { ...plugins, reply: effect.reply }
    else if (effect.type === 'rewrite') ({ rewrites } = effect)
    else route = changed(route, effect, context.upstream)
  }
  if (plugins.reply !== undefined) return [{ ...bare, plugins }]
  const whole = Object.keys(plugins).length === 0 ? route : { ...route, plugins }
  const changes = rewrites.map((each) => rewritten(whole, each))
  const isAlways = rewrites.some(({ when }) => Object.keys(when).length === 0)
  return isAlways ? changes : [whole, ...changes]
}

function changed(route: RouteSpec, effect: Effect, upstream: UpstreamSpec): RouteSpec {
  switch (effect.type) {
    case 'timeout':
      return { ...route, timeouts: { request: formatDuration(effect.requestMs) } }
    case 'breaker':
      return { ...route, upstream: { ...upstream, breaker: effect.breaker } }
    case 'method':
      return { ...route, rewrite: { ...route.rewrite, method: effect.method } }
    default:
      return route
  }
}

function rewritten(route: RouteSpec, { rewrite, when, upstream }: UrlRewrite): RouteSpec {
  const method = route.rewrite?.method
  return {
    ...route,
    ...when,
    rewrite: { ...rewrite, ...(method === undefined ? {} : { method }) },
    ...(upstream === undefined ? {} : { upstream }),
  }
}

/** Merges plugins. Headers and bodies of requests and responses may come from different endpoints. */
export function withPlugins(before: Plugins, more: Plugins): Plugins {
  const merged: Plugins = { ...before, ...more }
  const headers = { ...off(before.headers), ...off(more.headers) }
  const transform = { ...off(before.transform), ...off(more.transform) }
  if (Object.keys(headers).length > 0) merged.headers = headers
  if (Object.keys(transform).length > 0) merged.transform = transform
  return merged
}

/** Adds the plugins of effects. */
export function withEffects(plugins: Plugins, effects: readonly (Effect | null)[]): Plugins {
  return effects.reduce(
    (all, effect) => (effect?.type === 'plugins' ? withPlugins(all, effect.plugins) : all),
    plugins,
  )
}

function off<T extends object>(options: T | false | undefined): Partial<T> {
  return options === false || options === undefined ? {} : options
}
