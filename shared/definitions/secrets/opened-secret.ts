import {
  parseKeyId,
  openSecret,
  type SealKeys,
  type SecretLocation,
  type SealKey,
  sealSecret,
} from './seal.ts'
import { isSealed, type SealedSecret, mapSecrets } from './secret-values.ts'
import { kindNames, secretPathsOf } from '../kinds.ts'
import { asObject, tryParseJson } from '../../text/json.ts'

/**
 * Returns the plain text of a secret in a definition. It may be sealed, or plain text from a definitions directory.
 * Throws if it cannot be opened. The message never quotes the secret.
 */
export function decryptSecret(keys: SealKeys, place: SecretLocation, value: unknown): string {
  if (typeof value === 'string') return value
  const what = place.kind === 'Certificate' ? 'key' : 'secret'
  const reason = openFailure(keys, what, value)
  const opened = open(keys, place, value)
  if (opened !== null) return opened
  throw new Error(reason ?? `the sealed ${what} is damaged`)
}

/** Returns why a secret cannot be opened, as far as can be determined without trying. Null if no problem is known. */
export function openFailure(keys: SealKeys, what: string, value: unknown): string | null {
  if (typeof value === 'string') return null
  if (value === undefined) return `the ${what} has not been read from its store yet`
  if (!isSealed(value)) return `the ${what} is redacted: provide the actual value`
  if (value.resealed === null) return null
  const keyId = parseKeyId(value.sealed)
  if (keys.some(({ id }) => id === keyId || id === parseKeyId(value.resealed ?? ''))) return null
  return (
    `the ${what} was sealed with ${keyId}, which --seal-key does not have, and no node has sent it: nodes send secrets only over ` +
    'https or loopback'
  )
}

/**
 * Encrypts the secrets in the text of a definition once more, for another holder. `keys` open them. `target` returns the new key, or
 * null to mark the secrets as not needed. A secret that cannot be opened is only sealed as before, and `onFailure` is called.
 */
export function resealText(
  text: string,
  keys: SealKeys,
  target: () => SealKey | null,
  onFailure?: () => void,
): string {
  return mapSealed(text, (value, place) => {
    const { sealed } = value
    const key = value.resealed === null ? null : target()
    if (key === null) return { sealed, resealed: null }
    const opened = open(keys, place, value)
    if (opened !== null) return { sealed, resealed: sealSecret(key, place, opened) }
    onFailure?.()
    return { sealed }
  })
}

/** Undoes `resealText`: returns the text as the cluster has committed and hashed it. */
export function committedText(text: string): string {
  return text.includes('"resealed":') ? mapSealed(text, ({ sealed }) => ({ sealed })) : text
}

/** Every text with a sealed secret contains this. */
export const SEALED_MARK = '"sealed":'

function mapSealed(
  text: string,
  change: (value: SealedSecret, place: SecretLocation) => SealedSecret,
): string {
  const definition = text.includes(SEALED_MARK) ? asObject(tryParseJson(text)) : {}
  const kind = kindNames().find((each) => each === definition['kind'])
  if (kind === undefined) return text
  const name = String(definition['name'])
  const spec = mapSecrets(definition['spec'], secretPathsOf(kind), (value, path) =>
    isSealed(value)
      ? change(value, secretLocation({ kind, name, spec: definition['spec'] }, path))
      : value,
  )
  return spec === definition['spec'] ? text : JSON.stringify({ ...definition, spec })
}

/** A staged secret is sealed for the location that it has after the rollout. */
export function secretLocation(
  { kind, name, spec }: Pick<SecretLocation, 'kind' | 'name'> & { readonly spec: unknown },
  path: string,
): SecretLocation {
  if (kind !== 'StagedChange') return { kind, name, path }
  // It was validated when the rollout started.
  const staged = asObject(spec)['definition'] as Pick<SecretLocation, 'kind' | 'name'>
  return { kind: staged.kind, name: staged.name, path: path.replace('spec.definition.', '') }
}

function open(keys: SealKeys, place: SecretLocation, value: unknown): string | null {
  for (const text of isSealed(value) ? [value.resealed, value.sealed] : []) {
    const opened = typeof text === 'string' ? openSecret(keys, place, text) : null
    if (opened?.ok === true) return opened.value
  }
  return null
}
