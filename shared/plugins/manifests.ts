import type { Plugins } from '../registry.ts'
import { ENTRIES } from './catalog.ts'
import { describeError, RaftwayError } from '../errors.ts'
import type { PluginManifest, DefinitionRules, UpstreamProtocol } from './manifest.ts'
import { findOwnFile, OWN_NAMES } from './own.ts'

type Line = Plugins[keyof Plugins]
type Sections = Exclude<keyof PluginManifest, 'definition' | 'protocol'>
type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never

/** One section of all built-in manifests, merged into one type. */
export type BuiltIn<Section extends Sections> = Intersection<
  Extract<Line, { manifest: Record<Section, unknown> }>['manifest'][Section]
>

/** The manifests by plugin name: the built-in ones in alphabetical order, then the operator's. */
export const MANIFESTS: ReadonlyMap<string, PluginManifest> = new Map([
  ...[...ENTRIES]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, { manifest }]) => (manifest === undefined ? [] : [[name, manifest] as const])),
  ...(await Promise.all(OWN_NAMES.map(async (name) => [name, await loadOwn(name)] as const))),
])

/**
 * Returns the entries of one section of all manifests. `faultOf` validates an entry, and sees the entries before it. Throws
 * PLUGIN_UNUSABLE for the first invalid one.
 */
export function declaredIn<Section extends Sections>(
  section: Section,
  faultOf: (entry: Declared<Section>, earlier: readonly Declared<Section>[]) => string | null,
): readonly Declared<Section>[] {
  const entries: Declared<Section>[] = []
  for (const [plugin, manifest] of MANIFESTS) {
    for (const [key, spec] of Object.entries(manifest[section] ?? {})) {
      const entry = { plugin, key, spec } as Declared<Section> // `faultOf` checks it.
      const fault = Object(spec) === spec ? faultOf(entry, entries) : 'must be an object'
      if (fault !== null) {
        const detail = `the manifest of the plugin "${plugin}" is invalid: ${section}.${key}: ${fault}`
        throw new RaftwayError('PLUGIN_UNUSABLE', detail)
      }
      entries.push(entry)
    }
  }
  return entries
}

/** The definition rules of the plugins that have any, by the name of the plugin. */
export const RULES: ReadonlyMap<string, DefinitionRules> = new Map(
  [...MANIFESTS].flatMap(([name, { definition }]) =>
    definition === undefined ? [] : [[name, definition]],
  ),
)

/** The protocols that Upstreams can select, by the name of their plugin. */
export const PROTOCOLS: ReadonlyMap<string, UpstreamProtocol> = new Map(
  [...MANIFESTS].flatMap(([name, { protocol }]) =>
    protocol === undefined ? [] : [[name, protocol]],
  ),
)

/** Returns the enabled plugins of a set that have definition rules, with their options. */
export function withRules(
  plugins: object | null | undefined,
): readonly { readonly name: string; readonly rules: DefinitionRules; readonly options: never }[] {
  return Object.entries(plugins ?? {}).flatMap(([name, options]) => {
    const rules = RULES.get(name)
    // The rules of each plugin accept its own options.
    return rules === undefined || !options ? [] : [{ name, rules, options: options as never }]
  })
}

/** Returns the options of a plugin in a set. Undefined: the set does not contain it. */
export function optionsOf(plugins: object | null | undefined, name: string): unknown {
  return (plugins as Readonly<Record<string, unknown>> | null | undefined)?.[name]
}

/** An entry of a manifest. */
export type Declared<Section extends Sections> = {
  readonly plugin: string
  readonly key: string
  readonly spec: NonNullable<PluginManifest[Section]>[string]
}

/** Whether a value from a manifest is a string that matches. Operators' manifests are not type-checked. */
export function isText(value: unknown, pattern = /^.+$/): boolean {
  return typeof value === 'string' && pattern.test(value)
}

declaredIn('errors', ({ key, spec: { status, message } }) => {
  if (!isText(key, /^[A-Z][A-Z0-9_]*$/)) return 'the code must be in capitals, like LOGIN_FAILED'
  if (!Number.isInteger(status) || status < 400 || status > 599) return 'status must be 400 to 599'
  return typeof message === 'string' ? null : 'message must be a string'
})

async function loadOwn(name: string): Promise<PluginManifest> {
  const url = findOwnFile(name, 'manifest')
  if (url === null) return {}
  try {
    const { manifest }: { manifest?: PluginManifest } = await import(url)
    if (!(manifest instanceof Object)) throw new Error('it must export the object `manifest`')
    const sections = ['errors', 'fields', 'metrics', 'options', 'cookies', 'definition']
    const unknown = Object.keys(manifest).find((key) => !sections.includes(key))
    if (unknown !== undefined) throw new Error(`"${unknown}" is not one of ${sections.join(', ')}`)
    return manifest
  } catch (error) {
    const detail = `--plugins: ${url} cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
