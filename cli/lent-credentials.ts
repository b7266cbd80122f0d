import { findAccessList } from '#shared/definitions/access-lists.ts'
import { catalog } from '#shared/plugins/catalog.ts'
import { definitionKey } from '#shared/changes.ts'
import type { Terminal } from '#shared/command/command.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { isEnforced } from '#shared/plugins/enforce.ts'
import { findLoginRules, optionsOf, listPluginRules } from '#shared/plugins/sections.ts'
import { mergePlugins } from '#shared/routing/compile/compile-plugins.ts'

/** APIs that get their own warning. The rest are counted. */
const WARNINGS_MAX = 10
/** Internal APIs that are followed from one route. */
const CALL_DEPTH_MAX = 4

/** What to do about a result of `findLentCredentials`. */
export const LENDING_REMEDY =
  'Add an authentication plugin or ip-allow, or list the intended ports in spec.ports'

type Config = ReadonlyMap<string, DefinitionInput>

/**
 * Warns about APIs that use a credential of the gateway for anonymous callers on every port. `before` is the config before the
 * write. An API is reported if it is among `written`, or if the write has opened it.
 */
export function warnOfLentCredentials(
  terminal: Terminal,
  before: readonly DefinitionInput[],
  {
    written,
    deleted,
  }: {
    readonly written: readonly DefinitionInput[]
    readonly deleted: readonly { readonly kind: string; readonly name: string }[]
  },
): void {
  const [earlier, own] = [byKey(before), byKey(written)]
  const config = new Map([...earlier, ...own])
  for (const { kind, name } of deleted) config.delete(definitionKey(kind, name))
  const known = findLentCredentials(before)
  const warnings = [...findLentCredentials([...config.values()])]
    .filter(([key]) => own.has(key) || !known.has(key))
    .map(([, problem]) => `warning: ${problem}. ${LENDING_REMEDY}`)
  for (const warning of warnings.slice(0, WARNINGS_MAX)) terminal.log(warning)
  const more = warnings.length - WARNINGS_MAX
  if (more > 0) terminal.log(`warning: ${more} more APIs lend credentials to anonymous callers`)
}

/** Describes each API that uses a credential of the gateway for anonymous callers on every port, by its key. */
export function findLentCredentials(definitions: readonly DefinitionInput[]): Map<string, string> {
  const config = byKey(definitions)
  const problems = new Map<string, string>()
  for (const [key, api] of config) {
    const found = describeLending(api, config)
    if (found !== null) problems.set(key, `${key} ${found} to anonymous callers on every port`)
  }
  return problems
}

function byKey(definitions: readonly DefinitionInput[]): Config {
  return new Map(definitions.map((each) => [definitionKey(each.kind, each.name), each]))
}

function describeLending(api: DefinitionInput, config: Config): string | null {
  if (api.kind !== 'Api' || api.spec.internal === true || api.spec.ports !== undefined) return null
  if (findAccessList(api.spec) !== null) return null
  for (const route of api.spec.routes) {
    const [credential] = lentCredentials(api.spec, route, config, 0)
    if (credential !== undefined) return `lends ${credential} at ${route.path}`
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
  // The Secrets of these plugins check callers, or serve the leader.
  const acting = Object.entries(plugins).filter(
    ([name]) =>
      !catalog().authenticators.some((each) => each === name) &&
      !catalog().rules.get(name)?.createsConsumers,
  )
  const spec = { plugins: Object.fromEntries(acting) }
  const secrets = findSecretUses({ kind: 'Defaults', name: 'default', spec })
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
