import { hashPathsOf, parseKind, secretPathsOf } from '#shared/definitions/kinds.ts'
import {
  secretFingerprint,
  isRedacted,
  isSealed,
  mapSecrets,
} from '#shared/definitions/secrets/secret-values.ts'
import { withStoredAccess } from '#shared/definitions/consumers/consumer-access.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import type { SecretPath } from '#shared/registry/kind-spec.ts'

/** Shown for a secret that the cluster does not have yet. */
const NEW_SECRET = { redacted: 'a new value' }

/** Definitions from files, ready to compare and print. */
export type ComparableDefinitions = {
  readonly definitions: readonly Comparable[]
  /** The original definitions whose hidden values only a node can compare. */
  readonly unsure: ReadonlySet<Comparable>
}

/**
 * Replaces secrets by what the cluster shows for them, and sealed ones by their fingerprint. The value itself is never
 * shown. If only one side shows a hash, the hashes count as equal.
 */
export function withoutSecrets(
  wanted: readonly Comparable[],
  standing: readonly Comparable[],
): ComparableDefinitions {
  const byKey = new Map(standing.map((each) => [definitionKey(each.kind, each.name), each]))
  const unsure = new Set<Comparable>()
  const definitions = wanted.map((definition) => {
    const kind = parseKind(definition.kind)
    if (kind === null) return definition
    const [secrets, hashes] = [secretPathsOf(kind), hashPathsOf(kind)]
    const before = byKey.get(definitionKey(definition.kind, definition.name))
    const given =
      kind === 'Consumer'
        ? withStoredAccess(collectMembers(definition.spec), before && collectMembers(before.spec))
        : definition.spec
    const stored = valuesAt(before, [...secrets, ...hashes])
    const withSecrets = mapSecrets(given, secrets, (value, path) => {
      if (isSealed(value)) return { redacted: secretFingerprint(value) }
      if (typeof value !== 'string') return value
      unsure.add(definition)
      return stored.get(path) ?? NEW_SECRET
    })
    const spec = mapSecrets(withSecrets, hashes, (hash, path) => {
      const other = stored.get(path)
      if (other === undefined || isRedacted(other) === isRedacted(hash)) return hash
      unsure.add(definition)
      return other
    })
    return { ...definition, spec }
  })
  return { definitions, unsure }
}

function collectMembers(spec: unknown): { readonly credentials?: unknown } {
  return spec !== null && typeof spec === 'object' ? spec : {}
}

function valuesAt(
  definition: Comparable | undefined,
  paths: readonly SecretPath[],
): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>()
  mapSecrets(definition?.spec, paths, (value, path) => {
    values.set(path, value)
    return value
  })
  return values
}
