import { catalog } from '../registry/catalog.ts'
import { definitionKey } from '../definitions/changes.ts'
import type { ApiSpec, RouteSpec } from '../definitions/api.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import { findGatewaySecretUses } from '../definitions/secrets/secret-uses.ts'
import { listUpstreamLocations } from '../definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '../definitions/upstreams/upstream.ts'
import { isEnforced } from '../registry/enforce.ts'
import { findLoginRules, optionsOf, listPluginRules } from '../registry/sections.ts'
import { mergePlugins } from './compile/compile-plugins.ts'

/** Internal APIs that are followed from one route. */
const CALL_DEPTH_MAX = 4

/** What to do about a result of `describeLending`. */
export const LENDING_REMEDY =
  'Add an authentication plugin or ip-allow, or list the intended ports in spec.ports'

type Config = ReadonlyMap<string, DefinitionInput>

/** Describes an API that uses a credential of the gateway for anonymous callers on every port. `config` is by `KIND/NAME`. */
export function describeLending(api: DefinitionInput, config: Config): string | null {
  if (api.kind !== 'Api' || api.spec.internal === true || api.spec.ports !== undefined) return null
  if (api.spec.callers !== undefined) return null
  for (const route of api.spec.routes) {
    const [credential] = lentCredentials(api.spec, route, config, 0)
    if (credential !== undefined)
      return `Api/${api.name} lends ${credential} at ${route.path} to anonymous callers on every port`
  }
  return null
}

/** The credentials that a route uses for callers who have none. */
function lentCredentials(
  api: ApiSpec,
  route: RouteSpec,
  config: Config,
  depth: number,
): readonly string[] {
  const defaults = api.internal === true ? undefined : config.get('Defaults/default')
  const inherited = defaults?.kind === 'Defaults' ? defaults.spec.plugins : undefined
  const plugins = mergePlugins(mergePlugins(inherited ?? null, api.plugins), route.plugins) ?? {}
  const has = (name: string): boolean =>
    Boolean(optionsOf(plugins, name)) && isEnforced(optionsOf(plugins, name))
  const enforced = listPluginRules(plugins).filter(({ name }) => has(name))
  const login = findLoginRules(plugins) ?? {}
  const isOpen = login.require === 'none' || login.anonymous !== undefined
  if (catalog().authenticators.some(has) && !isOpen) return []
  if (enforced.some(({ rules, options }) => rules.restrictsNetworks?.(options))) return []
  // The Secrets of authenticators only check callers.
  const acting = Object.entries(plugins).filter(
    ([name]) => !catalog().authenticators.includes(name),
  )
  const spec = { plugins: Object.fromEntries(acting) }
  const secrets = findGatewaySecretUses({ kind: 'Defaults', name: 'default', spec })
  const inheritsUpstream = route.upstream === undefined && route.split === undefined
  const upstreams = [
    ...(inheritsUpstream && api.upstream !== undefined ? [api.upstream] : []),
    ...listUpstreamLocations(route).map(({ upstream }) => upstream),
  ]
  return [
    ...enforced.flatMap(({ name, rules }) =>
      rules.addsCredential ? `the credentials of ${name}` : [],
    ),
    ...secrets.map(({ secret }) => `the Secret "${secret}"`),
    ...upstreams.flatMap((upstream) => credentialsOfUpstream(upstream, config, depth)),
  ]
}

function credentialsOfUpstream(
  upstream: string | UpstreamSpec,
  config: Config,
  depth: number,
): readonly string[] {
  if (typeof upstream === 'string') {
    const named = config.get(definitionKey('Upstream', upstream))
    return named?.kind === 'Upstream' ? credentialsOfUpstream(named.spec, config, depth) : []
  }
  if (upstream.tls?.clientCertificate !== undefined) return ['a client certificate']
  const called = config.get(definitionKey('Api', upstream.api ?? ''))
  if (called?.kind !== 'Api' || depth >= CALL_DEPTH_MAX) return []
  return called.spec.routes.flatMap((route) =>
    lentCredentials(called.spec, route, config, depth + 1),
  )
}
