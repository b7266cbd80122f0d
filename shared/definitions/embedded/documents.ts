import { lazy } from '../../base/lazy.ts'
import { listOptionsByFormat } from '../../registry/sections.ts'
import { getOwnMember } from '../../text/json.ts'
import { extensionKinds } from '../kinds.ts'

/** The members of `spec` that are in `formats` of any kind. */
export const kindDocuments = lazy(() => [
  ...new Set(extensionKinds().flatMap(([, { formats = {} }]) => Object.keys(formats))),
])

/** A JSON document or a JSON Schema in a definition. */
type GivenDocument = {
  readonly path: readonly string[]
  /** Empty: the document is a member of `spec` itself. */
  readonly plugin: string
  readonly value: unknown
  /** The object that contains it: the options of the plugin, or `spec`. */
  readonly options: unknown
  /** It is a JSON Schema, and the definition needs its value. Otherwise the definition needs the text, as JSON. */
  readonly isSchema: boolean
}

/** Finds the JSON documents and JSON Schemas that kinds and plugins declare, in the `spec` of a definition. `others` adds formats. */
export function documentsIn(
  spec: unknown,
  path: readonly string[] = ['spec'],
  others: readonly 'base64'[] = [],
): readonly GivenDocument[] {
  const ofPlugins = pluginsIn(spec, path).flatMap((plugin) => listDocuments(plugin, others))
  const ofKind = kindDocuments().flatMap((name) => {
    const value = getOwnMember(spec, name)
    return value === undefined
      ? []
      : [{ path: [...path, name], plugin: '', value, options: spec, isSchema: false }]
  })
  return [...ofKind, ...ofPlugins]
}

/** Returns the paths of all documents in a `spec`, whatever their format. The `spec` need not be valid. */
export function listDocumentPaths(spec: unknown): readonly (readonly string[])[] {
  const ofPlugins = pluginsIn(spec).flatMap(({ path, value }) =>
    listOptionsByFormat(path.at(-1) ?? '', 'json', 'json-schema', 'text', 'base64')
      .map((name) => name.split('.'))
      .filter((steps) => steps.reduce<unknown>(getOwnMember, value) !== undefined)
      .map((steps) => [...path, ...steps]),
  )
  const ofKind = kindDocuments().filter((name) => getOwnMember(spec, name) !== undefined)
  return [...ofKind.map((name) => ['spec', name]), ...ofPlugins]
}

type Part = { readonly value: unknown; readonly path: readonly string[] }

/** Finds the options of all plugins in a `spec`. Each path ends with the name of its plugin. */
export function pluginsIn(spec: unknown, path: readonly string[] = ['spec']): readonly Part[] {
  return [{ value: spec, path }, ...listParts(spec, 'routes', path)].flatMap((holder) =>
    listParts(holder.value, 'plugins', holder.path),
  )
}

function listDocuments(
  { value, path }: Part,
  others: readonly 'base64'[],
): readonly GivenDocument[] {
  const plugin = path.at(-1) ?? ''
  const schemas = listOptionsByFormat(plugin, 'json-schema')
  return [...listOptionsByFormat(plugin, 'json', ...others), ...schemas].flatMap((name) => {
    const given = getOwnMember(value, name)
    const isSchema = schemas.includes(name)
    return given === undefined
      ? []
      : [{ path: [...path, name], plugin, value: given, options: value, isSchema }]
  })
}

/** Returns the members or elements of a member's value. */
export function listParts(
  value: unknown,
  name: string,
  at: readonly string[] = [],
): readonly Part[] {
  const holder = getOwnMember(value, name)
  if (holder === null || typeof holder !== 'object') return []
  return Object.entries(holder).map(([key, part]) => ({ value: part, path: [...at, name, key] }))
}
