/** The field of a definition by which a Consumer is found. */
export type LookupField = 'name' | 'hash' | 'username' | 'keyId' | 'fingerprint' | 'subject'

/** Start of every Consumer's JSON text, up to the name. */
const HEAD = Buffer.from('{"kind":"Consumer","name":"')
const QUOTE = 34
/** Length of `":"` between a field's name and its string. */
const BETWEEN_BYTES = 3
const BACKSLASH = 92
/** Digits of an API key's hash. The hash of a password has another length. */
const KEY_DIGITS = 64

type Member = { readonly length: number; readonly first: number; readonly last: number }

const SHOWN: readonly LookupField[] = [
  'name',
  'hash',
  'username',
  'keyId',
  'fingerprint',
  'subject',
]
/** Placeholder for a redacted hash or secret in a displayed definition. It is not searchable. */
const REDACTED = SHOWN.length
const MEMBERS: readonly Member[] = [...SHOWN, 'redacted'].map((name) => ({
  length: name.length,
  first: name.charCodeAt(0),
  last: name.charCodeAt(name.length - 1),
}))
const NAME = SHOWN.indexOf('name')
const HASH = SHOWN.indexOf('hash')
const KEY_ID = SHOWN.indexOf('keyId')

/** Whether the text at `from` is a Consumer as nodes write it. */
export function isConsumerText(bytes: Uint8Array, from: number): boolean {
  // The kind decides. The text before it is the same in all definitions.
  for (let i = 9; i < HEAD.length; i++) if (bytes[from + i] !== HEAD[i]) return false
  return true
}

/** Returns the name of a Consumer from its text. */
export function nameIn(bytes: Uint8Array, from: number): string {
  const begin = from + HEAD.length
  return Buffer.from(
    bytes.buffer,
    bytes.byteOffset + begin,
    endOfString(bytes, begin) - begin,
  ).toString('latin1')
}

/**
 * Writes the hashes of a Consumer's name and credentials into `into`. Its text begins at `from`; `values` has the start
 * of each string value, as `packText` reports them. The text is not parsed. So a label named like a credential adds a
 * useless hash, but none is ever missing. Returns whether the Consumer may have secrets (one beside each `keyId`) or
 * redacted credentials.
 */
export function hashesIn(
  bytes: Uint8Array,
  { from, values }: { readonly from: number; readonly values: readonly number[] },
  seed: number,
  into: number[],
): boolean {
  const begin = from + HEAD.length
  let hasSecrets = false
  into.length = 0
  into.push(hashBytes(bytes, begin, endOfString(bytes, begin), seed + NAME))
  for (const at of values) {
    const member = memberBefore(bytes, at - BETWEEN_BYTES)
    if (member <= NAME) continue
    hasSecrets ||= member === KEY_ID || member === REDACTED
    if (member === REDACTED) continue
    if (member === HASH && bytes[at + KEY_DIGITS] !== QUOTE) continue
    const end = member === HASH ? at + KEY_DIGITS : endOfString(bytes, at)
    into.push(hashBytes(bytes, at, end, seed + member))
  }
  return hasSecrets
}

/** Returns the hash that `hashesIn` writes for a value. */
export function hashOfShown(shown: LookupField, value: string, seed: number): number {
  const start = seed + SHOWN.indexOf(shown)
  // JSON escapes these characters, or UTF-8 needs several bytes for them.
  if (shown !== 'hash' && !/^[\x20\x21\x23-\x5b\x5d-\x7e]*$/.test(value)) {
    const bytes = Buffer.from(JSON.stringify(value))
    return hashBytes(bytes, 1, bytes.length - 1, start)
  }
  const { length } = value
  let hash = start
  let at = 0
  for (; at + 4 <= length; at += 4) {
    const low = value.charCodeAt(at) | (value.charCodeAt(at + 1) << 8)
    hash = step(hash, low | (value.charCodeAt(at + 2) << 16) | (value.charCodeAt(at + 3) << 24))
  }
  for (; at < length; at++) hash = step(hash, value.charCodeAt(at))
  return finish(hash)
}

/** Hashes `bytes[from, to)` to 32 bits. If clients can choose the bytes, `start` must be secret. */
export function hashBytes(bytes: Uint8Array, from: number, to: number, start: number): number {
  let hash = start
  let at = from
  for (; at + 4 <= to; at += 4) {
    const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8)
    hash = step(hash, low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24))
  }
  for (; at < to; at++) hash = step(hash, bytes[at] ?? 0)
  return finish(hash)
}

/** Adds four bytes or one, with the steps of MurmurHash3. */
function step(hash: number, bytes: number): number {
  const next = Math.imul(hash ^ bytes, 0x9e3779b1)
  return next ^ (next >>> 15)
}

function finish(hash: number): number {
  const next = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  return next ^ (next >>> 13)
}

/** Returns the searchable field whose name ends at the quote at `end`, or 0. A false match does no harm. */
function memberBefore(bytes: Uint8Array, end: number): number {
  for (let member = HASH; member < MEMBERS.length; member++) {
    const { length, first, last } = MEMBERS[member] ?? NO_MEMBER
    const isSame =
      bytes[end - 1] === last && bytes[end - length] === first && bytes[end - length - 1] === QUOTE
    if (isSame) return member
  }
  return 0
}

const NO_MEMBER: Member = { length: 0, first: 0, last: 0 }

/** Returns the end of the string whose content begins at `from`. */
function endOfString(bytes: Uint8Array, from: number): number {
  let at = from
  while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1
  return at
}
