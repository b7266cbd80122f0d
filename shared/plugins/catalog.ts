// The plugins that this process knows, and what the core derives from their entries.
import { registered } from '../registry.ts'
import { isEnforced } from './enforce.ts'
import { PLUGIN_STAGES, type PluginEntry } from './entry.ts'
import { OWN_NAMES } from './own.ts'

const { extensions, plugins } = registered()

/** All plugins of this build by name, in the order in which they handle a request. */
export const ENTRIES: ReadonlyMap<string, PluginEntry> = new Map(
  [...extensions.map((each) => each.plugins ?? {}), plugins]
    .flatMap((each) => Object.entries(each))
    .toSorted(([, a], [, b]) => rankOf(a) - rankOf(b)),
)

/** Plugins without options, which an upstream selects for its protocol. They run before the plugins of the route. */
export const UPSTREAM_PLUGINS = namesWhere(({ declared }) => declared === undefined)

/** The plugins that run before limits count a request. The operator's own are among them: a request that they refuse must not count. */
export const ACCESS_PLUGINS: readonly string[] = [
  ...namesWhere((entry) => rankOf(entry) === 0),
  ...OWN_NAMES,
]

/** Names of all plugins that definitions can use, in order. */
export const PLUGIN_NAMES = [...ACCESS_PLUGINS, ...namesWhere((entry) => rankOf(entry) > 0)]

/** The plugin that runs the authenticators of a route. Empty if this build has none. */
export const [AUTHENTICATION = ''] = namesWhere(({ role }) => role === 'authentication')

/** The plugin that counts requests. Empty if this build has none. */
export const [LIMITER = ''] = namesWhere(({ role }) => role === 'limiter')

/** The plugins that authenticate clients, in order. */
export const AUTHENTICATORS = namesWhere(({ role }) => role === 'authenticator')

/** Plugins that run on every route with authentication, even without options: a caller's Plan may have limits and quotas. */
export const WITH_CALLERS = namesWhere(
  ({ role, ownLimits }) => role === 'authentication' || ownLimits !== undefined,
)

/** The plugins that may refuse requests. */
export const REFUSING: readonly string[] = [
  ...namesWhere(({ declared, refuses }) => declared !== undefined && refuses !== false),
  ...OWN_NAMES,
]

/** Returns the options of a plugin if it may refuse requests with them. Undefined: it is absent, or never refuses. */
export function refusalOf(set: Readonly<Record<string, unknown>>, name: string): unknown {
  const options = set[name]
  if (options === undefined || !isEnforced(options)) return undefined
  const refuses = ENTRIES.get(name)?.refuses
  return typeof refuses !== 'function' || refuses(options) ? options : undefined
}

/** Whether any of these plugins may refuse requests. */
export function canRefuse(set: Readonly<Record<string, unknown>>): boolean {
  return REFUSING.some((name) => refusalOf(set, name) !== undefined)
}

/**
 * Returns the options for the part of a plugin that refuses requests despite `enforce: false`, or null. A trial of a route's limits
 * must not lift those of Consumers and Plans. If the route lists none, the option can only mean those.
 */
export function enforcedRest(name: string, options: object): object | null {
  const list = ENTRIES.get(name)?.ownLimits
  if (list === undefined || !(list in options)) return null
  return { ...options, [list]: undefined, enforce: true }
}

function rankOf({ declared, stage = 'access' }: PluginEntry): number {
  return declared === undefined ? -1 : PLUGIN_STAGES.indexOf(stage)
}

function namesWhere(isWanted: (entry: PluginEntry) => boolean): readonly string[] {
  return [...ENTRIES].filter(([, entry]) => isWanted(entry)).map(([name]) => name)
}
