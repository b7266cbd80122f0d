// The plugins that this process knows, and what the core derives from them.
import { RaftwayError } from '../base/errors.ts'
import { registered } from './registry.ts'
import {
  PLUGIN_STAGES,
  type DefinitionRules,
  type Plugin,
  type UpstreamProtocol,
} from './plugin.ts'
import { isEnforced } from './enforce.ts'
import { withParsingRules } from './parsed-options.ts'

type Catalog = {
  /** By name, in the order in which they handle a request. */
  readonly plugins: ReadonlyMap<string, Plugin>
  /** The names of the operator's plugins. */
  readonly custom: readonly string[]
  /** The names of the plugins that definitions can use, in order. */
  readonly names: readonly string[]
  /** By the name of the plugin that an Upstream selects for them. These plugins run before those of the route. */
  readonly protocols: ReadonlyMap<string, UpstreamProtocol>
  /** The definition rules of the plugins that have any, in alphabetical order. */
  readonly rules: ReadonlyMap<string, DefinitionRules>
  /** The plugin that runs the authenticators of a route. Empty if there is none. */
  readonly authentication: string
  /** The plugin that counts requests. Empty if there is none. */
  readonly limiter: string
  /** The plugins that identify callers, in order. */
  readonly authenticators: readonly string[]
  /** They run on every route with authentication, even without options: a caller's Plan may have limits and quotas. */
  readonly withCallers: readonly string[]
  /** The plugins that charge units, such as tokens. */
  readonly charging: readonly string[]
  /** The plugins that may refuse requests. */
  readonly refusing: readonly string[]
}

let custom: readonly Plugin[] = []
let known: Catalog | null = null

/**
 * Adds an operator's plugins. Each comes last in its stage, or takes the place of the built-in plugin with its name. Throws
 * PLUGIN_UNUSABLE once the catalog is in use.
 */
export function addCustomPlugins(plugins: readonly Plugin[]): void {
  if (known !== null) {
    const detail = `the plugin "${plugins[0]?.name}" comes too late: this thread already uses its other plugins`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  }
  custom = [...custom, ...plugins]
}

/** Whether this very plugin is in the catalog, or will be. It does not count as a use of the catalog. */
export function hasPlugin(plugin: Plugin): boolean {
  return (
    [...listBuiltInPlugins(), ...custom].findLast(({ name }) => name === plugin.name) === plugin
  )
}

/** Returns the plugins of this build, without the operator's, in the order of `Modules.plugins`. */
export function listBuiltInPlugins(): readonly Plugin[] {
  const { extensions, plugins } = registered()
  const ofExtensions = extensions.flatMap((each) => each.plugins ?? [])
  const listed = plugins.flatMap((each) =>
    typeof each === 'string' ? ofExtensions.filter(({ name }) => name === each) : each,
  )
  return [...ofExtensions.filter((plugin) => !listed.includes(plugin)), ...listed]
}

/** Returns the catalog. It does not change afterwards. Throws PLUGIN_UNUSABLE if no plugin runs the authenticators, or if two claim a role. */
export function catalog(): Catalog {
  return (known ??= createCatalog())
}

function createCatalog(): Catalog {
  const rankOf = ({ protocol, stage = 'access' }: Plugin): number =>
    protocol === undefined ? PLUGIN_STAGES.indexOf(stage) : -1
  const builtIn = listBuiltInPlugins()
  const all = new Map(
    [...builtIn, ...custom].map((plugin) => [plugin.name, withParsingRules(plugin)]),
  )
  const added = [...all.keys()].slice(builtIn.length)
  for (const name of findReplaced([...all.values()], added)) all.delete(name)
  const sorted = [...all.values()].toSorted((a, b) => rankOf(a) - rankOf(b))
  const plugins = new Map(sorted.map((plugin) => [plugin.name, plugin]))
  const namesWhere = (isWanted: (plugin: Plugin) => boolean): readonly string[] =>
    [...plugins.values()].filter(isWanted).map(({ name }) => name)
  const byName = [...plugins.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const authentication = namesWhere(({ role }) => role === 'authentication')[0] ?? ''
  const limiter = namesWhere(({ role }) => role === 'limiter')[0] ?? ''
  const authenticators = namesWhere(({ role }) => role === 'authenticator')
  if (authentication === '' && authenticators.length > 0) {
    // Nothing would run them, so their routes would be open.
    const detail = `the plugin "${authenticators[0]}" needs a plugin with the role "authentication"`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  }
  return {
    plugins,
    custom: added,
    names: namesWhere(({ protocol }) => protocol === undefined),
    protocols: new Map(
      byName.flatMap(({ name, protocol }) => (protocol ? [[name, protocol]] : [])),
    ),
    rules: new Map(
      byName.flatMap(({ name, definition }) => (definition ? [[name, definition]] : [])),
    ),
    authentication,
    limiter,
    authenticators,
    withCallers: namesWhere(
      ({ name, ownLimits }) => name === authentication || ownLimits !== undefined,
    ),
    charging: namesWhere(({ definition }) => definition?.units !== undefined),
    refusing: namesWhere(({ protocol, refuses }) => protocol === undefined && refuses !== false),
  }
}

/**
 * Returns the built-in plugins whose role an operator's plugin takes. They cannot stay: without its role, a plugin would accept options
 * such as `require: all`, and not enforce them. `added` has the names of the operator's plugins.
 */
function findReplaced(plugins: readonly Plugin[], added: readonly string[]): readonly string[] {
  return ['authentication', 'limiter'].flatMap((role) => {
    const holders = plugins.filter((plugin) => plugin.role === role)
    const [last, previous] = [holders.at(-1), holders.at(-2)]
    if (last === undefined || previous === undefined) return []
    if (last.replacesBuiltIn === true && !added.includes(previous.name)) return previous.name
    const remedy = added.includes(previous.name)
      ? 'remove one of them'
      : 'remove `role`, or set `replacesBuiltIn: true` to replace that plugin on all routes'
    const detail = `the plugin "${last.name}" is invalid: "${previous.name}" already has the role "${role}": ${remedy}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail)
  })
}

/** Returns the options of a plugin if it may refuse requests with them. Undefined: it is absent, or never refuses. */
export function findRefusingOptions(set: Readonly<Record<string, unknown>>, name: string): unknown {
  const options = set[name]
  if (options === undefined || !isEnforced(options)) return undefined
  const refuses = catalog().plugins.get(name)?.refuses
  return typeof refuses !== 'function' || refuses(options) ? options : undefined
}

/** Whether any of these plugins may refuse requests. */
export function canRefuse(set: Readonly<Record<string, unknown>>): boolean {
  return catalog().refusing.some((name) => findRefusingOptions(set, name) !== undefined)
}

/**
 * Returns the options for the part of a plugin that refuses requests despite `enforce: false`, or null. A trial of a route's limits
 * must not lift those of Consumers and Plans. If the route lists none, the option can only mean those.
 */
export function enforcedRest(name: string, options: object): object | null {
  const list = catalog().plugins.get(name)?.ownLimits
  if (list === undefined || !(list in options)) return null
  return { ...options, [list]: undefined, enforce: true }
}
