import type { Remarks } from '../parts/remarks.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { reachableRoutes } from '../parts/reachable-routes.ts'
import { refusal } from '../parts/refusal.ts'
import type { Backend, Located } from './documents.ts'
import {
  differences,
  mayShareHeaders,
  buildPlugins,
  type PluginParts,
  type Plugins,
} from './plugins.ts'
import type { ReadBackend } from './read-backend.ts'
import { planRewrites } from './rewrites.ts'
import { buildRoutes, type FullRoute, type Prefix } from './routes.ts'
import { planRules } from './rules.ts'

type RoutesAndPlugins = Required<Pick<ApiSpec, 'routes' | 'plugins'>>

/** Returns the routes and plugins of an API that serves some of a backend's prefixes. */
export function buildApi(
  { value, place }: Located<Backend>,
  read: ReadBackend,
  prefixes: readonly Prefix[],
  { parts, remarks }: { readonly parts: PluginParts; readonly remarks: Remarks },
): RoutesAndPlugins {
  const base = buildPlugins(read.protection, read.settings, parts)
  if (read.unknown !== null) {
    const routes = prefixes.map(({ frontend, isExact }): RouteSpec => ({
      path: frontend,
      match: isExact ? 'exact' : 'text-prefix',
    }))
    return { routes, plugins: { ...base, ...refusal(read.unknown) } }
  }
  const routes = prefixes.flatMap((prefix) => {
    const plan = planRules(read.rules, read.protection, prefix.backend)
    for (const { at, kind, text } of plan.losses) {
      remarks.add(kind, `${place}.sub_settings.${at}`, text)
    }
    const rewrites = planRewrites(value.rewrites ?? [], prefix)
    for (const at of rewrites.lost) {
      remarks.lost(`${place}.rewrites.${at}`, LOST_REWRITE)
    }
    const own = buildRoutes({ prefix, plan, read, parts, base }, rewrites.routes)
    for (const { stricterRewrite: at } of own) {
      if (at !== undefined) remarks.changed(`${place}.rewrites.${at}`, STRICTER)
    }
    return own
  })
  return withSharedPlugins(routes, base)
}

const STRICTER = 'rules match some of its paths, and now protect all of them'
const LOST_REWRITE =
  'another rewrite affects the same paths, or no route can express it: the path is not rewritten'

/** Moves plugins that all routes share up into the API. */
function withSharedPlugins(routes: readonly FullRoute[], base: Plugins): RoutesAndPlugins {
  const { headers, ...others } = base
  const isShared = mayShareHeaders(
    base,
    routes.map(({ plugins }) => plugins),
  )
  const common = isShared || headers === undefined ? base : others
  return {
    routes: reachableRoutes(
      routes.map(({ route, plugins }) => {
        const own = differences(common, plugins)
        return Object.keys(own).length === 0 ? route : { ...route, plugins: own }
      }),
    ),
    plugins: common,
  }
}
