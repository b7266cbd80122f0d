// The plugins and extensions of this build. The core imports none of them: the entry points in `bin/` register them. Tables are derived
// from them on first use (`lazy`). No module reads them while it loads, so the order of imports does not matter.
import { assert } from '../base/assert.ts'
import type { Extension } from './extension.ts'
import type { Plugin } from './plugin.ts'
import type { ExtensionKinds } from './kind-spec.ts'

/** The type of each registered plugin, by name. Add to it with `declare module`, and definitions get the types of its options. */
export interface Plugins {}

/** The name of a plugin that Upstreams select for their protocol. */
export type ProtocolName = {
  [Name in keyof Plugins]: Plugins[Name] extends { protocol?: never } ? never : Name
}[keyof Plugins]

/** What a build consists of, besides the core. */
export type Modules = {
  /**
   * Within a stage, plugins handle a request in this order. A name is the position of an extension's plugin. The other plugins of
   * extensions come first.
   */
  readonly plugins: readonly (Plugin | string)[]
  readonly extensions: readonly Extension[]
  /**
   * Returns an entry point. `main` is the command. `thread` registers the same modules, and then runs its last argument. `plugin-thread`
   * does so for a file of a plugin.
   */
  readonly findEntryPoint?: (name: 'main' | 'thread' | 'plugin-thread') => URL
  /** Returns the URL of a module that operators' plugins can import, such as `raftway/plugin` or `zod`. Null: Node resolves the specifier. */
  readonly resolveEntry?: (specifier: string) => string | null
}

let modules: Modules | null = null
let custom: readonly Extension[] = []

/** Call it once in each thread, before the first use. Throws if an extension needs an extension or a plugin that is missing. */
export function register(given: Modules): void {
  assert(modules === null, 'modules are registered once')
  for (const { name, needsPlugins = [] } of given.extensions) {
    for (const need of needsPlugins)
      assert(
        given.plugins.some((plugin) => typeof plugin !== 'string' && plugin.name === need),
        `the plugin "${need}" is listed, because the extension "${name}" needs it`,
      )
  }
  modules = { ...given, extensions: sortByNeeds(given.extensions) }
}

/** Returns the modules of this build. Each extension comes after those that it needs. */
export function registered(): Modules {
  assert(
    modules !== null,
    'bin/modules.ts is imported before the first use of plugins and extensions',
  )
  return modules
}

/** Adds an operator's extensions, after the built-in ones. Call it once, before their first use. */
export function addCustomExtensions(extensions: readonly Extension[]): void {
  custom = extensions
  modules = { ...registered(), extensions: sortByNeeds([...registered().extensions, ...custom]) }
}

/** Returns the operator's extensions. */
export function listCustomExtensions(): readonly Extension[] {
  return custom
}

/** Returns the kinds of all extensions. */
export function listExtensionKinds(): readonly (readonly [string, ExtensionKinds[string]])[] {
  return registered().extensions.flatMap(({ kinds = {} }) => Object.entries(kinds))
}

/** Returns the names of the kinds of the operator's extensions, sorted. */
export function listCustomKinds(): readonly string[] {
  return custom.flatMap(({ kinds = {} }) => Object.keys(kinds)).toSorted()
}

/** Returns the extensions, each after those that it needs, and otherwise in their order. Throws for a missing one, and for a cycle. */
export function sortByNeeds(extensions: readonly Extension[]): readonly Extension[] {
  const sorted = new Set<Extension>()
  const add = (extension: Extension, path: readonly string[]): void => {
    const { name, needs = [] } = extension
    assert(!path.includes(name), `extensions do not need each other: ${[...path, name].join(', ')}`)
    for (const need of needs) {
      const needed = extensions.find((each) => each.name === need)
      assert(needed !== undefined, `the extension "${need}" is listed, because "${name}" needs it`)
      add(needed, [...path, name])
    }
    sorted.add(extension)
  }
  for (const extension of extensions) add(extension, [])
  return [...sorted]
}
