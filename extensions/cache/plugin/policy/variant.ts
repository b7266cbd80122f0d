import { createHash } from 'node:crypto'
import type { FieldReader } from 'raftway/http'
import type { CacheRequest } from './types.ts'

/** Longer values are kept as their digest. */
const VARIANT_CHARS_MAX = 128

/**
 * The names in a Vary field, in lower case, sorted and joined by commas, as `selectVariant` expects. Null: it contains `*`, so no other
 * request can match (RFC 9111 4.1).
 */
export function parseVary(get: FieldReader, ignored: readonly string[]): string | null {
  // Some targets compress on request without declaring it in Vary.
  const implied = get('content-encoding') === undefined ? '' : 'accept-encoding'
  const text = `${get('vary') ?? ''},${implied}`
  const names = text.split(',').map((name) => name.trim().toLowerCase())
  if (names.includes('*')) return null
  return [...new Set(names.filter((name) => name !== '' && !ignored.includes(name)))]
    .toSorted()
    .join(',')
}

/**
 * A request's values for the fields in `vary`. Two requests match if this text is equal. A missing field only matches a missing field,
 * and spaces around commas are ignored (RFC 9111 4.1).
 */
export function selectVariant(vary: string, { get }: Pick<CacheRequest, 'get'>): string {
  if (vary === '') return ''
  let text = ''
  for (const name of vary.split(',')) {
    const value = get(name)
    text += value === undefined ? '\n' : `=${value.trim().replaceAll(/[ \t]*,[ \t]*/g, ',')}\n`
  }
  return text.length > VARIANT_CHARS_MAX ? digest(text) : text
}

/** Hashes a value that must not be stored in clear text. */
export function digest(text: string): string {
  return createHash('sha256').update(text).digest('base64url')
}
