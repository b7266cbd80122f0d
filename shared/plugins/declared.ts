import { describeError, isRaftwayError, RaftwayError } from '../errors.ts'
import type { PluginDeclaration } from './declare.ts'
import type { Plugins } from '../registry.ts'
import { ENTRIES } from './catalog.ts'
import { memberOf } from '../text/json.ts'
import { OWN_NAMES, ownFile } from './own.ts'

/** The name of a plugin of this build that has options. */
export type PluginName = {
  [Name in keyof Plugins]: Plugins[Name] extends { declared: unknown } ? Name : never
}[keyof Plugins]

type DeclarationOf<Entry> = Entry extends {
  declared: () => Promise<{ declaration: infer Own extends PluginDeclaration }>
}
  ? Own
  : never

/** The declaration of each plugin of this release. */
export type Declared = { readonly [Name in PluginName]: DeclarationOf<Plugins[Name]> }

/** The declarations of the operator's own plugins, by name. */
export const OWN_DECLARATIONS: ReadonlyMap<string, PluginDeclaration> = new Map(
  await Promise.all(OWN_NAMES.map(async (name) => [name, await loadOwn(name)] as const)),
)

/** The declarations of this build's plugins, by name. */
export const DECLARATIONS = Object.fromEntries(
  await Promise.all(
    [...ENTRIES].flatMap(
      ([name, { declared }]) =>
        declared?.().then((module) => [name, memberOf(module, 'declaration')]) ?? [],
    ),
  ),
) as Declared // Each one has its own name as key.

/** Returns the declaration of any plugin. Undefined if this process does not know it. */
export function declarationOf(name: string): PluginDeclaration | undefined {
  const all: Readonly<Record<string, unknown>> = DECLARATIONS
  if (!Object.hasOwn(all, name)) return OWN_DECLARATIONS.get(name)
  return all[name] as PluginDeclaration // The type of the options does not matter here.
}

async function loadOwn(name: string): Promise<PluginDeclaration> {
  const url = ownFile(name, 'options')
  try {
    const { declaration }: { declaration?: PluginDeclaration } = await import(url)
    if (ENTRIES.has(name)) throw new Error('Raftway already has a plugin with this name')
    if (declaration === undefined) {
      throw new Error('it must export `declaration`, as declarePlugin() returns it')
    }
    if (declaration.name !== name) {
      throw new Error(`its name is "${declaration.name}", but its folder is "${name}"`)
    }
    return declaration
  } catch (error) {
    if (isRaftwayError(error, 'PLUGIN_UNUSABLE')) throw error
    const detail = `--plugins: ${url} cannot be loaded: ${describeError(error)}`
    throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
  }
}
