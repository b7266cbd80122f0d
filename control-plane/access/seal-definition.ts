import {
  hashPathsOf,
  secretPathsOf,
  type Definition,
  type DefinitionInput,
} from '#shared/definitions/kinds.ts'
import { secretLocation } from '#shared/definitions/secrets/opened-secret.ts'
import {
  parseKeyId,
  openSecret,
  sealSecret,
  type SealKeys,
  type SecretLocation,
} from '#shared/definitions/secrets/seal.ts'
import {
  secretFingerprint,
  isRedacted,
  isSealed,
  mapSecrets,
} from '#shared/definitions/secrets/secret-values.ts'
import type { MarkOfHash } from './redact.ts'
import type { Issue } from '#shared/base/errors.ts'
import type { SecretPath } from '#shared/registry/kind-spec.ts'

/** A definition with its secrets sealed, or the issues that prevent it. Issues never contain any part of a secret. */
export type SealedDefinition =
  | { readonly ok: true; readonly definition: DefinitionInput }
  | {
      readonly ok: false
      readonly issues: readonly Issue[]
      /** This node lacks a seal key. The definition itself may be valid. */
      readonly isKeyMissing: boolean
    }

/** Whether this kind can hold secrets. */
export function mayHoldSecrets({ kind }: Pick<DefinitionInput, 'kind'>): boolean {
  return secretPathsOf(kind).length > 0
}

/** Whether the definition contains a redacted secret or hash, which stands for the stored value. */
export function holdsRedacted({ kind, spec }: DefinitionInput): boolean {
  let found = false
  mapSecrets(spec, [...secretPathsOf(kind), ...hashPathsOf(kind)], (value) => {
    found ||= isRedacted(value)
    return value
  })
  return found
}

/**
 * Seals plain secrets with the first key and restores redacted secrets and hashes from the stored definition. A secret that is already
 * sealed must open here or equal the stored one. Otherwise a value that was sealed for another location would only fail when a gateway
 * uses it. Issue paths start at the definition.
 */
export function sealDefinition(
  input: DefinitionInput,
  {
    keys,
    current,
    mark,
  }: {
    readonly keys: SealKeys
    readonly current: Definition | undefined
    readonly mark: MarkOfHash
  },
): SealedDefinition {
  const stored = storedSecrets(current)
  const issues: Issue[] = []
  let isKeyMissing = false
  const missing = (path: string, message: string, value: unknown): unknown => {
    isKeyMissing = true
    issues.push({ path, message })
    return value
  }
  const spec = mapSecrets(input.spec, secretPathsOf(input.kind), (given, path) => {
    const place: SecretLocation = { kind: input.kind, name: input.name, path }
    const before = stored.get(path)
    const value = isRedacted(given)
      ? findStoredSecret(given.redacted, { keys, stored, place })
      : given
    if (value === null) {
      issues.push({ path, message: OTHER_VALUE })
      return null
    }
    if (typeof value === 'string') {
      const [key] = keys
      if (key !== undefined) return { sealed: sealSecret(key, place, value) }
      return missing(path, 'cannot be sealed: this node was started without --seal-key', null)
    }
    if (!isSealed(value) || value.sealed === before) return value
    const opened = openSecret(keys, place, value.sealed)
    if (opened.ok) return value
    if (opened.reason === 'no-key')
      return missing(
        path,
        `was sealed with key ${opened.keyId}, which this node does not have`,
        null,
      )
    issues.push({ path, message: 'was sealed for another location, or is damaged' })
    return null
  })
  const whole = withHashes({ ...input, spec } as DefinitionInput, { current, mark, issues })
  if (issues.length > 0) return { ok: false, issues, isKeyMissing }
  // `mapSecrets` replaced each secret by another valid form of it, so the type still holds.
  return { ok: true, definition: whole }
}

/**
 * Finds the stored secret with this fingerprint. Returns it sealed if its path is unchanged, otherwise in plain text.
 * Null if there is none.
 */
function findStoredSecret(
  fingerprint: string,
  {
    keys,
    stored,
    place,
  }: {
    readonly keys: SealKeys
    readonly stored: ReadonlyMap<string, string>
    readonly place: SecretLocation
  },
): unknown {
  for (const [path, sealed] of stored) {
    if (secretFingerprint({ sealed }) !== fingerprint) continue
    if (path === place.path) return { sealed }
    // A sealed secret is bound to its path, and paths change when a list gets shorter.
    const opened = openSecret(keys, { ...place, path }, sealed)
    return opened.ok ? opened.value : null
  }
  return null
}

const OTHER_VALUE = 'does not match the stored value: provide the value'

/** Replaces each redacted hash by the stored hash, wherever it is in the same list. */
function withHashes(
  definition: DefinitionInput,
  found: {
    readonly current: Definition | undefined
    readonly mark: MarkOfHash
    readonly issues: Issue[]
  },
): DefinitionInput {
  const { current, mark, issues } = found
  let { spec }: { readonly spec: unknown } = definition
  for (const list of hashPathsOf(definition.kind)) {
    let stored: ReadonlyMap<string, string> | null = null
    spec = mapSecrets(spec, [list], (value, path) => {
      if (!isRedacted(value)) return value
      stored ??= new Map(hashesAt(current, list).map((hash) => [mark(hash), hash]))
      const hash = stored.get(value.redacted)
      if (hash === undefined) issues.push({ path, message: OTHER_VALUE })
      return hash ?? value
    })
  }
  // Every redacted hash was replaced by the string that the schema expects.
  return { ...definition, spec } as DefinitionInput
}

function hashesAt(definition: Definition | undefined, list: SecretPath): readonly string[] {
  const hashes: string[] = []
  mapSecrets(definition?.spec, [list], (value) => {
    if (typeof value === 'string') hashes.push(value)
    return value
  })
  return hashes
}

/**
 * Seals every secret again with the first key. Returns null if nothing changed. A secret that cannot be opened is an
 * issue.
 */
export function resealDefinition(definition: Definition, keys: SealKeys): SealedDefinition | null {
  const [newest] = keys
  const issues: Issue[] = []
  let isKeyMissing = newest === undefined
  const spec = mapSecrets(definition.spec, secretPathsOf(definition.kind), (value, path) => {
    if (!isSealed(value) || newest === undefined || parseKeyId(value.sealed) === newest.id)
      return value
    const place = secretLocation(definition, path)
    const opened = openSecret(keys, place, value.sealed)
    if (opened.ok) return { sealed: sealSecret(newest, place, opened.value) }
    isKeyMissing ||= opened.reason === 'no-key'
    const why = opened.reason === 'no-key' ? 'which this node does not have' : 'but is damaged'
    issues.push({ path, message: `was sealed with key ${opened.keyId}, ${why}` })
    return value
  })
  if (issues.length > 0) return { ok: false, issues, isKeyMissing }
  if (spec === definition.spec) return null
  const { revision: _revision, createdRevision: _created, ...input } = { ...definition, spec }
  // `mapSecrets` replaced each secret by another valid form of it, so the type still holds.
  return { ok: true, definition: input as DefinitionInput }
}

/**
 * Returns the definition with every secret in plain text that these keys can open. For comparison only: never show it.
 */
export function withOpenSecrets<T extends Definition | DefinitionInput>(
  definition: T,
  keys: SealKeys,
): T {
  const { kind, name } = definition
  const spec = mapSecrets(definition.spec, secretPathsOf(kind), (value, path) => {
    const opened = isSealed(value) ? openSecret(keys, { kind, name, path }, value.sealed) : null
    return opened?.ok === true ? opened.value : value
  })
  return { ...definition, spec }
}

function storedSecrets(definition: Definition | undefined): ReadonlyMap<string, string> {
  const stored = new Map<string, string>()
  if (definition === undefined) return stored
  mapSecrets(definition.spec, secretPathsOf(definition.kind), (value, path) => {
    if (isSealed(value)) stored.set(path, value.sealed)
    return value
  })
  return stored
}
