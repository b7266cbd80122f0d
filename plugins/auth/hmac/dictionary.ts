import { parseDictionary, type Dictionary } from 'structured-headers'

/** Signatures or digests in one field. */
const MEMBERS_MAX = 8

/** Parses a dictionary (RFC 9651 3.2). Null if it is malformed, empty, or has too many members. */
export function readDictionary(text: string): Dictionary | null {
  try {
    const members = parseDictionary(text)
    return members.size > 0 && members.size <= MEMBERS_MAX ? members : null
  } catch {
    return null
  }
}

/** Parses a dictionary of byte sequences, such as Signature and Content-Digest. Null if it is malformed. */
export function readByteSequences(text: string): ReadonlyMap<string, Buffer> | null {
  const found = new Map<string, Buffer>()
  for (const [label, [value]] of readDictionary(text) ?? []) {
    if (!(value instanceof ArrayBuffer)) return null
    found.set(label, Buffer.from(value))
  }
  return found.size === 0 ? null : found
}
