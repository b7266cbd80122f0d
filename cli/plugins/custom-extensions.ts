// The checks of operators' extensions, which are not type-checked. Each throws an error with the reason and the remedy.
import type { KindSpec } from '#shared/registry/kind-spec.ts'
import type { Extension } from '#shared/registry/extension.ts'
import { registered, sortByNeeds } from '#shared/registry/registry.ts'
import { isObject } from '#shared/text/json.ts'
import type { Plugin } from '#shared/registry/plugin.ts'
import { isText } from '#shared/registry/sections.ts'

const PARTS = ['node', 'supervisor', 'worker', 'cli']
const LISTS = ['needs', 'needsPlugins', 'plugins']
/** The other members feed tables that are complete before an operator's code loads. */
const MEMBERS = ['name', 'kinds', 'commands', ...LISTS, ...PARTS]
const KIND_MEMBERS =
  'plural summary schema groups belongsToApi onlyName reservedNames targets referencesSecrets columns example'.split(
    ' ',
  )
const KEBAB_CASE = /^[a-z][a-z0-9]*(-[a-z0-9]+)*$/

/** Checks the members of an extension, and that no other one has its name. */
export function checkExtension(extension: Extension, earlier: readonly Extension[]): void {
  if (!isText(extension.name, KEBAB_CASE)) throw new Error('its name must be in kebab-case')
  if ([...registered().extensions, ...earlier].some(({ name }) => name === extension.name))
    throw new Error('there is already an extension with this name: rename yours')
  for (const [member, value] of Object.entries(extension)) {
    if (!MEMBERS.includes(member))
      throw new Error(`"${member}" is not one of ${MEMBERS.join(', ')}`)
    if (LISTS.includes(member) && !Array.isArray(value)) throw new Error(`${member} must be a list`)
    if (PARTS.includes(member) && typeof value !== 'function')
      throw new Error(
        `${member} must be a function that returns the part, as in async () => ({ start(host) {} })`,
      )
  }
  for (const [word, load] of Object.entries(extension.commands ?? {})) {
    if (typeof load !== 'function')
      throw new Error(`commands.${word} must be a function that returns a list of commands`)
  }
  for (const [kind, spec] of Object.entries(extension.kinds ?? {})) {
    const error = findKindError(kind, spec)
    if (error !== null) throw new Error(`kinds.${kind}: ${error}`)
  }
}

function findKindError(kind: string, spec: unknown): string | null {
  if (!isText(kind, /^[A-Z][A-Za-z0-9]{0,62}$/)) return 'the name must be in PascalCase, like Note'
  if (!isObject(spec)) return 'must be an object with plural, summary and schema'
  const unknown = Object.keys(spec).find((member) => !KIND_MEMBERS.includes(member))
  if (unknown !== undefined) return `"${unknown}" is not one of ${KIND_MEMBERS.join(', ')}`
  if (!isText(spec['plural'], /^[a-z][a-z0-9]*$/))
    return 'plural must be one word in lower case, like notes'
  if (typeof spec['summary'] !== 'string') return 'summary must be a sentence'
  if (typeof spec['schema'] !== 'function')
    return 'schema must be a function that returns the zod schema, as in async () => noteSchema'
  const { groups } = spec
  return groups === undefined || typeof groups === 'function'
    ? null
    : "groups must be a function, as in () => ['*']"
}

/** Checks that everything in `needs` and `needsPlugins` exists, and that extensions do not need each other. */
export function checkNeeds(
  { needs = [], needsPlugins = [] }: Extension,
  custom: readonly Extension[],
  plugins: readonly Plugin[],
): void {
  const all = [...registered().extensions, ...custom]
  const remedy = 'add it to the folder, or correct the name'
  const names = all.map(({ name }) => name)
  const extension = needs.find((need) => !names.includes(need))
  if (extension !== undefined)
    throw new Error(
      `needs: there is no extension "${extension}": ${remedy}. There are ${names.join(', ')}`,
    )
  const plugin = needsPlugins.find((need) => !plugins.some(({ name }) => name === need))
  if (plugin !== undefined)
    throw new Error(`needsPlugins: there is no plugin "${plugin}": ${remedy}`)
  // The check of a later file reports its missing needs.
  if (all.every((each) => (each.needs ?? []).every((need) => names.includes(need))))
    sortByNeeds(all)
}

/** Checks that the name and the plural of each kind select only that kind. Commands ignore their case. */
export function checkKindsAreFree(
  { kinds = {} }: Extension,
  coreKinds: Readonly<Record<string, KindSpec>>,
): void {
  const all = [coreKinds, ...registered().extensions.map((each) => each.kinds ?? {})].flatMap(
    (each) => Object.entries(each),
  )
  for (const [kind, spec] of Object.entries(kinds)) {
    const words = [kind.toLowerCase(), spec.plural]
    const [taken] =
      all.find(
        ([name, other]) =>
          other !== spec && (words.includes(name.toLowerCase()) || words.includes(other.plural)),
      ) ?? []
    if (taken !== undefined)
      throw new Error(
        `kinds.${kind}: the kind ${taken} already has this name or plural: rename yours`,
      )
  }
}
