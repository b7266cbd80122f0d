import type { DefinitionPage } from '#shared/api/definitions.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { call } from '../shell/api.ts'

/** Maximum number of suggested names. With more, users type a prefix. */
const NAMES_MAX = 1_000
/** How long loaded names are cached, in milliseconds. */
const FRESH_MS = 30_000

type CachedNames = { readonly atMs: number; readonly names: Promise<readonly string[]> }

const loaded = new Map<Kind, CachedNames>()

/** Returns names of definitions of a kind. None if the user may not read them. */
export function loadNames(kind: Kind): Promise<readonly string[]> {
  const known = loaded.get(kind)
  if (known !== undefined && performance.now() - known.atMs < FRESH_MS) return known.names
  const names = call<DefinitionPage>(`GET v1/${kindSpecs()[kind].plural}?limit=${NAMES_MAX}`).then(
    ({ items }) => items.map(({ name }) => name),
    () => [],
  )
  loaded.set(kind, { atMs: performance.now(), names })
  return names
}
