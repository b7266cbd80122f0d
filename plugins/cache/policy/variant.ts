import { createHash } from 'node:crypto'
import type { CacheRequest, FieldReader } from './types.ts'

/** Longer values are kept as their digest. */
const VARIANT_CHARS_MAX = 128

/**
 * The names of a Vary field in lower case, sorted and joined by commas: what `variantOf` takes. Null: `*` is among them, and no
 * other request can ever match (RFC 9111 4.1).
 */
export function varyOf(get: FieldReader, ignored: readonly string[]): string | null {
  // Some targets compress on request without saying so in Vary.
  const implied = get('content-encoding') === undefined ? '' : 'accept-encoding'
  const text = `${get('vary') ?? ''},${implied}`
  const names = text.split(',').map((name) => name.trim().toLowerCase())
  if (names.includes('*')) return null
  return [...new Set(names.filter((name) => name !== '' && !ignored.includes(name)))]
    .toSorted()
    .join(',')
}

/**
 * What a request says in the fields of `vary`. Two requests match if this text is equal: a field that is missing only matches one
 * that is missing, and spaces around commas do not count (RFC 9111 4.1).
 */
export function variantOf(vary: string, { get }: Pick<CacheRequest, 'get'>): string {
  if (vary === '') return ''
  let text = ''
  for (const name of vary.split(',')) {
    const value = get(name)
    text += value === undefined ? '\n' : `=${value.trim().replaceAll(/[ \t]*,[ \t]*/g, ',')}\n`
  }
  return text.length > VARIANT_CHARS_MAX ? digest(text) : text
}

/** A digest of a text that should not be kept itself. */
export function digest(text: string): string {
  return createHash('sha256').update(text).digest('base64url')
}
