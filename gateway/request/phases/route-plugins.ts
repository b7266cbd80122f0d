import { lazy } from '#shared/base/lazy.ts'
import type { PluginCode } from './code.ts'
import { catalog, enforcedRest } from '#shared/registry/catalog.ts'
import { assert } from '#shared/base/assert.ts'
import { withReason } from '../../http/reply.ts'
import { pluginErrorReply } from './plugin-error.ts'
import {
  NO_IDENTITY_HEADERS,
  withIdentityHeaders,
  type IdentityHeaders,
} from '#shared/registry/identity-headers.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { effectivePlugins } from '#shared/routing/table.ts'
import { collectIdentityHeaders } from '#shared/routing/compile/compile-defaults.ts'
import type { CompiledRoute, OwnPlugins } from '#shared/routing/types.ts'
import type { Identity } from '../../callers/consumers/identity.ts'
import { dropForged, identityHeaderRemover } from '../identity-fields.ts'
import { guarded, pluginWork } from './guarded-plugin.ts'
import type { Check, PluginPhases, RequestContext, RoutePhases } from '../context.ts'
import type {
  Authenticator,
  CompiledPlugin,
  PluginServices,
  PluginSite,
  PluginWork,
} from './plugin.ts'
import { shedLoad } from './shed-load.ts'
import { isEnforced } from '#shared/registry/enforce.ts'
import { unenforced } from './unenforced.ts'
import { Scheduler } from '../scheduling/scheduler.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'

/** The compiled plugins of a route. */
type RoutePlugins = RoutePhases & { readonly authenticators: readonly Authenticator[] }

/** The compiled plugins of some routes, and what they were compiled from. */
type CompiledPlugins = {
  readonly set: PluginSet | null
  readonly plugins: ReadonlyMap<string, CompiledPlugin>
  /** Removes the identity headers of the API. Null: it has only the default ones. */
  readonly remover: Check | null
  /** Null: there is nothing to run. */
  readonly phases: RoutePlugins | null
  /** The same with the plugin of an upstream, by its name. */
  readonly variants: Map<string, RoutePlugins>
}

type Guards = Parameters<typeof guarded>[2]
/** A site without what differs between its plugins. */
type SharedSite = Omit<PluginSite, keyof PluginWork>

const pluginOrder = lazy(() => [...catalog().plugins.keys()])

/** These plugins authenticate callers, or configure authentication. */
const callerPlugins = lazy((): readonly string[] => [
  catalog().authentication,
  ...catalog().authenticators,
])

/** Compiles the plugins of routes. Routes with the same set of options share the result. */
export class Plugins {
  readonly #services: PluginServices
  readonly #code: PluginCode
  readonly #guards: Guards
  #compiled = new WeakMap<OwnPlugins, CompiledPlugins>()
  /** The same from before the last change of Defaults. */
  #before = new WeakMap<OwnPlugins, CompiledPlugins>()
  /** The plugins of Defaults that `#compiled` was made with. */
  #defaults: PluginSet | null = null
  #ofNoRoute: RoutePlugins | null = null
  readonly #ofUpstreams = new Map<string, CompiledPlugin>()

  constructor(services: PluginServices, code: PluginCode) {
    this.#services = services
    this.#code = code
    const { workerMetrics: metrics, now, warn } = services
    this.#guards = { metrics, warn, scheduler: new Scheduler({ metrics, now }) }
  }

  /** Clears the cache. Plugins compile again on next use. */
  reset(): void {
    this.#compiled = new WeakMap()
    this.#before = new WeakMap()
    this.#ofNoRoute = null
  }

  /** Returns the compiled plugins of a route. Null: it has none. */
  of(route: CompiledRoute): RoutePlugins | null {
    return this.#getCompiled(route).phases
  }

  /** Returns the plugin of an upstream's protocol. */
  ofUpstream(name: string): CompiledPlugin {
    const site = { plugins: {}, api: '', team: DEFAULT_TEAM, bucket: '', authenticators: [] }
    const compile = (): CompiledPlugin => this.#setUp(name, {}, site)
    const plugin = this.#ofUpstreams.get(name) ?? guarded(name, compile, this.#guards)
    this.#ofUpstreams.set(name, plugin)
    return plugin
  }

  /** Returns the compiled plugins of a route, together with the plugin of an upstream's protocol. */
  withUpstream(route: CompiledRoute, name: string): RoutePlugins {
    const { plugins, remover, variants } = this.#getCompiled(route)
    const phases =
      variants.get(name) ??
      this.#byPhase(new Map([...plugins, [name, this.ofUpstream(name)]]), remover)
    variants.set(name, phases)
    return phases
  }

  /** Throws if the plugin is not loaded, so that its route fails instead of running without it. */
  #setUp(name: string, options: object, site: SharedSite): CompiledPlugin {
    const [setup, plugin] = [this.#code.get(name), catalog().plugins.get(name)]
    assert(
      setup !== undefined && plugin !== undefined,
      `the code of the plugin "${name}" is loaded`,
    )
    return setup(options, {
      ...this.#services,
      ...site,
      consumers: this.#services.consumers.of(site.team),
      ...pluginWork(name, this.#guards),
      metrics: this.#services.workerMetrics.of(plugin),
      refuse: (code, reason) =>
        reason === undefined
          ? pluginErrorReply(plugin, code)
          : withReason(pluginErrorReply(plugin, code), reason),
    })
  }

  #getCompiled(route: CompiledRoute): CompiledPlugins {
    const { defaults } = this.#services.current.table
    this.#use(defaults.plugins)
    const { ownPlugins } = route
    const known = this.#compiled.get(ownPlugins)
    if (known !== undefined) return known
    const set = effectivePlugins(defaults, route)
    const bucket = ownPlugins.route?.[catalog().limiter] === undefined ? route.api : route.name
    const place = { plugins: set ?? {}, api: route.api, team: route.traits.team, bucket }
    const plugins = this.#compile(place, this.#before.get(ownPlugins), ownPlugins)
    const own = {
      fields: [...plugins.values()].flatMap(({ authenticator }) => authenticator?.fields ?? []),
      schemes: withIdentityHeaders(NO_IDENTITY_HEADERS, set).schemes,
    }
    const remover = identityHeaderRemover(
      collectIdentityHeaders(defaults, route),
      own,
      this.#headersOf,
    )
    const isPlain = set === null && remover === null
    const phases = isPlain ? null : this.#byPhase(plugins, remover)
    const compiled = { set, plugins, remover, phases, variants: new Map() }
    this.#compiled.set(ownPlugins, compiled)
    return compiled
  }

  readonly #headersOf = ({ route }: RequestContext): IdentityHeaders =>
    route === null
      ? NO_IDENTITY_HEADERS
      : collectIdentityHeaders(this.#services.current.table.defaults, route)

  /** The response phases of Defaults for a request that matches no route. No checks run. */
  ofNoRoute(): RoutePhases {
    const { plugins } = this.#services.current.table.defaults
    this.#use(plugins)
    if (this.#ofNoRoute === null) {
      const set = Object.fromEntries(
        Object.entries(plugins ?? {}).filter(
          ([name]) => catalog().plugins.get(name)?.appliesWithoutRoute,
        ),
      )
      const compiled = this.#compile(
        { plugins: set, api: '', team: DEFAULT_TEAM, bucket: '' },
        undefined,
      )
      this.#ofNoRoute = this.#byPhase(compiled, null)
    }
    return this.#ofNoRoute
  }

  #use(defaults: PluginSet | null): void {
    if (defaults === this.#defaults) return
    const before = this.#compiled
    this.reset()
    this.#before = before
    this.#defaults = defaults
  }

  /** Whether a plugin of the route reports that the caller's credential has since been revoked. */
  isRevoked(route: CompiledRoute, identity: Identity, context: RequestContext): boolean {
    const authenticators = this.of(route)?.authenticators ?? []
    return authenticators.some(({ isRevoked }) => isRevoked?.(identity, context) === true)
  }

  /**
   * Authentication plugins are reused from `before` if Defaults changed only other plugins. Otherwise all gateways would reload the
   * keys of all issuers, and introspect each token again.
   */
  #compile(
    place: Omit<SharedSite, 'authenticators'>,
    before: CompiledPlugins | undefined,
    { isInternal }: Pick<OwnPlugins, 'isInternal'> = { isInternal: false },
  ): ReadonlyMap<string, CompiledPlugin> {
    const { plugins } = place
    const kept =
      before !== undefined && haveSameCallers(before.set, plugins) ? before.plugins : null
    const given: Readonly<Record<string, unknown>> = plugins
    const compiled = new Map<string, CompiledPlugin>()
    const compileAll = (isWanted: (name: string) => boolean, site: SharedSite): void => {
      for (const name of pluginOrder()) {
        if (!isWanted(name)) continue
        const old = catalog().authenticators.some((each) => each === name)
          ? kept?.get(name)
          : undefined
        const options = given[name] ?? {}
        compiled.set(name, old ?? this.#compileOne(name, options, site))
      }
    }
    const isLate = (name: string): boolean => catalog().withCallers.includes(name)
    compileAll((name) => !isLate(name) && given[name] !== undefined, {
      ...place,
      authenticators: [],
    })
    const authenticators = [...compiled.values()].flatMap(
      ({ authenticator }) => authenticator ?? [],
    )
    const isRequested = authenticators.length > 0 || given[catalog().authentication] !== undefined
    // The calling API has authenticated the caller, but only this one can count tokens or cost against their limits.
    const charges = isInternal && catalog().charging.some((name) => given[name] !== undefined)
    const isImplied = (name: string): boolean =>
      isRequested || (charges && name !== catalog().authentication)
    compileAll((name) => isLate(name) && (isImplied(name) || given[name] !== undefined), {
      ...place,
      authenticators,
    })
    return compiled
  }

  #byPhase(compiled: ReadonlyMap<string, CompiledPlugin>, remover: Check | null): RoutePlugins {
    const services = this.#services
    const { scheduler } = this.#guards
    const shedding = {
      shedding: services.shedding,
      random: services.random,
      metrics: services.workerMetrics,
    }
    const load = { recentMs: 0, expectedMs: 0, overdueUntilMs: 0 }
    const admit: Check = (context) => scheduler.admit(load, context)
    const admission: readonly Check[] =
      services.shedding === null ? [admit] : [(context) => shedLoad(context, shedding), admit]
    return { ...byPhase(compiled, admission, remover), load }
  }

  #compileOne(name: string, options: object, site: SharedSite): CompiledPlugin {
    const compile = (): CompiledPlugin => {
      const plugin = this.#setUp(name, options, site)
      if (!catalog().custom.includes(name)) return plugin
      return {
        ...plugin,
        effects: { requestEdits: [name, options], runsCode: true, ...plugin.effects },
      }
    }
    const plugin = guarded(name, compile, this.#guards)
    if (isEnforced(options)) return plugin
    const rest = enforcedRest(name, options)
    return unenforced(plugin, rest === null ? {} : this.#compileOne(name, rest, site))
  }
}

function haveSameCallers(a: PluginSet | null, b: PluginSet): boolean {
  const [before, after]: Readonly<Record<string, unknown>>[] = [a ?? {}, b]
  return callerPlugins().every((name) => before?.[name] === after?.[name])
}

function byPhase(
  compiled: ReadonlyMap<string, CompiledPlugin>,
  admission: readonly Check[],
  remover: Check | null,
): Omit<RoutePlugins, 'load'> {
  const plugins = pluginOrder().flatMap((name) => compiled.get(name) ?? [])
  const phase = <Name extends keyof PluginPhases>(name: Name) => {
    const all = plugins.flatMap((plugin) => plugin[name] ?? [])
    return all.length === 0 ? null : all
  }
  const checks = collectChecks(compiled)
  const late = plugins.flatMap(({ beforeLimits }) => beforeLimits ?? [])
  const limits = checks.get(catalog().limiter)
  if (late.length > 0 && limits !== undefined) {
    late.push(limits)
    checks.delete(catalog().limiter)
  }
  return {
    checks: [remover ?? [], inOrder(checks, compiled, admission)].flat(),
    lateLimits: late.length > 0 ? (limits ?? null) : null,
    serve: phase('serve'),
    requestHead: phase('requestHead'),
    requestBody: phase('requestBody'),
    respond: late.length === 0 ? phase('respond') : [...late, ...(phase('respond') ?? [])],
    credential: phase('credential'),
    upstreamHead: phase('upstreamHead'),
    attemptFailed: phase('attemptFailed'),
    response: phase('response'),
    responseBody: phase('responseBody'),
    responseWriter: phase('responseWriter'),
    changesResponse: plugins.some((plugin) => plugin.responseBody ?? plugin.responseWriter),
    tunnel: phase('tunnel'),
    ownResponse: phase('ownResponse'),
    ownError: phase('ownError'),
    done: phase('done'),
    allowsOrigin: phase('allowsOrigin'),
    effects: plugins.flatMap(({ effects }) => effects ?? []),
    authenticators: plugins.flatMap(({ authenticator }) => authenticator ?? []),
  }
}

/** The checks by the names of their plugins. `around` may have wrapped them. */
function collectChecks(compiled: ReadonlyMap<string, CompiledPlugin>): Map<string, Check> {
  const checks = new Map<string, Check>()
  for (const [name, { request }] of compiled) if (request !== undefined) checks.set(name, request)
  for (const { around } of compiled.values()) {
    if (around === undefined) continue
    checks.set(around.plugin, around.check(checks.get(around.plugin) ?? null))
  }
  return checks
}

function inOrder(
  checks: ReadonlyMap<string, Check>,
  compiled: ReadonlyMap<string, CompiledPlugin>,
  admission: readonly Check[],
): readonly Check[] {
  const firstToCount = [...catalog().plugins.values()].filter(
    ({ stage = 'access' }) => stage === 'access',
  ).length
  const run = pluginOrder()
    .map((name): Check | readonly Check[] => checks.get(name) ?? [])
    // After authentication, which determines the priority and the caller, and before limits count the request.
    .toSpliced(firstToCount, 0, admission)
    .flat()
  return compiled.has(catalog().authentication) ? run : [dropForged, ...run]
}
