import { keyIdOf, openSecret, type SealKeys, type SecretLocation } from './seal.ts'
import { isSealed } from './secret-values.ts'

/**
 * Returns the plain text of a secret in a definition. It may be sealed, or plain text from a definitions directory.
 * Throws if it cannot be opened. The message never quotes the secret.
 */
export function openedText(keys: SealKeys, place: SecretLocation, value: unknown): string {
  if (typeof value === 'string') return value
  const what = place.kind === 'Certificate' ? 'key' : 'secret'
  const reason = openFailure(keys, what, value)
  const opened = isSealed(value) ? openSecret(keys, place, value.sealed) : null
  if (opened?.ok === true) return opened.value
  throw new Error(reason ?? `the sealed ${what} is damaged`)
}

/** Returns why a secret cannot be opened, as far as can be determined without trying. Null if no problem is known. */
export function openFailure(keys: SealKeys, what: string, value: unknown): string | null {
  if (typeof value === 'string') return null
  if (!isSealed(value)) return `the ${what} is redacted: provide the actual value`
  const keyId = keyIdOf(value.sealed)
  if (keys.some(({ id }) => id === keyId)) return null
  return `the ${what} was sealed with ${keyId}, which --seal-key does not have`
}
