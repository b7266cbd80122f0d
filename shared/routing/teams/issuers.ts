// A plugin refers to an issuer of tokens by its URL. If an API of this cluster is that issuer, it is a reference to that API.
import { lazy } from '../../base/lazy.ts'
import { definitionKey } from '../../definitions/changes.ts'
import type { DefinitionInput } from '../../definitions/kinds.ts'
import { catalog } from '../../registry/catalog.ts'
import { findReferences, listPluginRules } from '../../registry/sections.ts'

/** The kind in a reference to an issuer. Its name is the URL. */
export const ISSUER = 'Issuer'

const readers = lazy(() => [...catalog().rules.values()].flatMap(({ issuerOf }) => issuerOf ?? []))

/** Returns the key of the issuer that a definition is, if any. */
export function issuerKeyOf(definition: DefinitionInput | undefined): string | undefined {
  if (definition?.kind !== 'Api') return undefined
  const [url] = readers().flatMap((read) => read(definition.spec) ?? [])
  return url && definitionKey(ISSUER, url)
}

/** Lists the issuers whose tokens an API or Defaults accept, in this cluster or outside. */
export function listIssuers({ kind, spec }: DefinitionInput) {
  const places = kind === 'Api' ? [spec, ...spec.routes] : kind === 'Defaults' ? [spec] : []
  return places.flatMap(({ plugins }, at) =>
    listPluginRules(plugins).flatMap(({ name: plugin, options }) => {
      const base = `spec${at === 0 ? '' : `.routes.${at - 1}`}.plugins.${plugin}`
      const { issuers = [] } = findReferences(plugin, options)
      return issuers.map(
        ({ path, url }) => ({ kind: ISSUER, name: url, path: `${base}.${path}` }) as const,
      )
    }),
  )
}

/** Returns `findIssuer` of a `TeamConfig`. It reads the APIs on first use. */
export function indexIssuers(listApis: () => readonly DefinitionInput[]) {
  let byKey: ReadonlyMap<string | undefined, DefinitionInput> | undefined
  return (key: string) =>
    (byKey ??= new Map(listApis().map((api) => [issuerKeyOf(api), api]))).get(key)
}
