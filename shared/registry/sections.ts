import { RaftwayError } from '../base/errors.ts'
import { registered, type Plugins } from './registry.ts'
import { catalog } from './catalog.ts'
import type { DefinitionRules, LoginRules, OptionFormat, Plugin, References } from './plugin.ts'

type Sections = 'errors' | 'fields' | 'metrics' | 'flags' | 'cookies'
type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never

/** One section of all built-in plugins, merged into one type. */
export type BuiltIn<Section extends Sections> = Intersection<
  | {}
  | {
      [Name in keyof Plugins]: NonNullable<Plugins[Name][Section & keyof Plugins[Name]]>
    }[keyof Plugins]
>

/**
 * Returns the entries of one section of all plugins and extensions. `faultOf` validates an entry, and sees the entries before it. Throws
 * PLUGIN_UNUSABLE for the first invalid one.
 */
export function declaredIn<Section extends Sections>(
  section: Section,
  faultOf: (
    entry: SectionEntry<Section>,
    earlier: readonly SectionEntry<Section>[],
  ) => string | null,
): readonly SectionEntry<Section>[] {
  const entries: SectionEntry<Section>[] = []
  const { custom, plugins } = catalog()
  // The order of the fields in a record follows from it, and must not depend on the operator's plugins.
  const builtIn = [...plugins.keys()].filter((name) => !custom.includes(name)).toSorted()
  const owners: readonly (Pick<Plugin, 'name' | Sections> | undefined)[] = [
    ...builtIn.map((name) => plugins.get(name)),
    ...registered().extensions,
    ...custom.map((name) => plugins.get(name)),
  ]
  for (const owner of owners) {
    const plugin = owner?.name ?? ''
    for (const [key, spec] of Object.entries(owner?.[section] ?? {})) {
      const entry = { plugin, key, spec } as SectionEntry<Section> // `faultOf` checks it.
      const fault = Object(spec) === spec ? faultOf(entry, entries) : 'must be an object'
      if (fault !== null) {
        const detail = `the plugin "${plugin}" is invalid: ${section}.${key}: ${fault}`
        throw new RaftwayError('PLUGIN_UNUSABLE', detail)
      }
      entries.push(entry)
    }
  }
  return entries
}

/** Returns the enabled plugins of a set that have definition rules, with their options. */
export function listPluginRules(
  plugins: object | null | undefined,
): readonly { readonly name: string; readonly rules: DefinitionRules; readonly options: never }[] {
  return Object.entries(plugins ?? {}).flatMap(([name, options]) => {
    const rules = catalog().rules.get(name)
    // The rules of each plugin accept its own options.
    return rules === undefined || !options ? [] : [{ name, rules, options: options as never }]
  })
}

/** Returns what the options of one plugin refer to. A disabled or unknown plugin declares nothing. */
export function findReferences(plugin: string, options: unknown): References {
  const references = options ? catalog().rules.get(plugin)?.references : undefined
  return references?.(options as never) ?? NO_REFERENCES // The rules of each plugin accept its own options.
}

const NO_REFERENCES: References = {}

/** Returns the names of the options of a plugin that have one of these formats. */
export function listOptionsByFormat(plugin: string, ...wanted: readonly OptionFormat[]): string[] {
  const formats = Object.entries(catalog().rules.get(plugin)?.formats ?? {})
  return formats.flatMap(([name, format]) => (wanted.includes(format) ? name : []))
}

/** Returns how a set of plugins combines its authenticators. Null: it does not configure that. */
export function findLoginRules(plugins: object | null | undefined): LoginRules | null {
  const { authentication, rules } = catalog()
  const options = optionsOf(plugins, authentication)
  // The rules of each plugin accept its own options.
  return options ? (rules.get(authentication)?.login?.(options as never) ?? null) : null
}

/** Returns the options of a plugin in a set. Undefined: the set does not contain it. */
export function optionsOf(plugins: object | null | undefined, name: string): unknown {
  return (plugins as Readonly<Record<string, unknown>> | null | undefined)?.[name]
}

/** An entry in a section of a plugin. */
export type SectionEntry<Section extends Sections> = {
  readonly plugin: string
  readonly key: string
  readonly spec: NonNullable<Plugin[Section]>[string]
}

/** Whether a value from a plugin is a string that matches. Operators' plugins are not type-checked. */
export function isText(value: unknown, pattern = /^.+$/): boolean {
  return typeof value === 'string' && pattern.test(value)
}
