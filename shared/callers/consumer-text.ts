/**
 * Compresses the JSON texts of Consumers. Nodes and gateways keep up to a million of them. Common fragments become one byte, and 64
 * hex digits become 32 bytes. JSON has no raw control characters, so these bytes are free:
 *
 * 0: as the first byte, the text follows uncompressed. 1: the next 32 bytes were 64 hex digits. 2 to 31: the fragments below.
 *
 * A typical Consumer with one key takes 110 bytes instead of 300.
 */
const FRAGMENTS = [
  '{"kind":"Consumer","name":"',
  '","spec":{"credentials":{"keys":[{"createdAt":"20',
  '"},{"createdAt":"20',
  '","spec":{"credentials":{"keys":[{"hash":"',
  '"},{"hash":"',
  '","hash":"',
  '","lastFour":"',
  '","name":"',
  '","prefix":"',
  '"}]},"plans":["',
  '","',
  '"]},"revision":',
  '"}]}},"revision":',
  ',"createdRevision":',
  '","expiresAt":"20',
  '","labels":{"',
  '"},"spec":{"credentials":{"keys":[{"createdAt":"20',
  '"},"spec":{',
  '","spec":{',
  '"credentials":{',
  '"plans":["',
  '"roles":["',
  '"metadata":{"',
  '":"',
  '"],"',
  '"basic":[{"hash":"$argon2id$v=19$m=',
  '","username":"',
  '"hmac":[{"keyId":"',
  '"certificates":[{"fingerprint":"',
  '"subjects":[{"issuer":"',
] as const

type Fragment = (typeof FRAGMENTS)[number]

/** Returns the byte for a fragment. */
function fragmentCode(fragment: Fragment): number {
  return FRAGMENTS.indexOf(fragment) + FIRST_FRAGMENT
}

const AS_IT_IS = 0
/** Marks 32 bytes that were 64 hex digits. */
const DIGITS = 1
const FIRST_FRAGMENT = 2
const CONTROLS_END = 0x20
const HASH_DIGITS = 64
const ASCII = 128
const QUOTE = 34
const COLON = 58
const BACKSLASH = 92

/** The most bytes that `packText` writes for a text of `textBytes`. */
export function packedBytesMax(textBytes: number): number {
  return textBytes + 1
}

/**
 * Compresses the UTF-8 text in `bytes` from `from` to `to`, and writes it to the start of `into`. Returns the length
 * written. Fills `values` with the positions in `bytes` where the string values of members begin.
 */
export function packText(
  bytes: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
  into: Uint8Array,
  values: number[],
): number {
  values.length = 0
  let end = 0
  let at = from
  /** Code of the previous fragment. */
  let before = 0
  while (at < to) {
    const byte = bytes[at] ?? 0
    if (IS_PLAIN[byte] === 1) {
      into[end++] = byte
      at += 1
      continue
    }
    // Whitespace between members may be a control character. Nodes write none, but other writers may.
    if (byte < CONTROLS_END) {
      findValues(bytes, from, to, values)
      return keepText(bytes, from, to, into)
    }
    const code = fragmentAt(bytes, at, to, before)
    if (code === 0) {
      into[end++] = byte
      at += 1
      continue
    }
    into[end++] = before = code
    at += FRAGMENT_BYTES[code - FIRST_FRAGMENT]?.length ?? 0
    // Every `":"` between a member and its string belongs to a fragment, so no value is missed.
    if (VALUE_FOLLOWS[code] === 1) values.push(at)
    if (HASH_FOLLOWS[code] === 1 && packDigits(bytes, { from: at, to }, into, end + 1)) {
      into[end] = DIGITS
      end += 1 + HASH_DIGITS / 2
      at += HASH_DIGITS
    }
  }
  return end
}

/** Bytes that a JSON string holds unescaped: printable ASCII except `"` and `\\`. */
export const PLAIN = new Uint8Array(256).fill(1, CONTROLS_END, 127)
PLAIN[QUOTE] = 0
PLAIN[BACKSLASH] = 0

/** Reads the Consumer's name from the start of its compressed text. */
export function nameInPacked(packed: Buffer): string {
  let end = 1
  while (PLAIN[packed[end] ?? 0] === 1) end++
  return packed.toString('latin1', 1, end)
}

/**
 * Finds the hashes of a Consumer's API keys in its compressed text. Returns the positions of their 32 bytes. Returns
 * null if the Consumer may have other credentials, or if only a JSON parser can tell.
 */
export function keyHashesIn(packed: Uint8Array): readonly number[] | null {
  const found: number[] = []
  for (let at = 0; at < packed.length;) {
    const code = packed[at++] ?? 0
    if (ENDS_KEYS[code] === 1) return found
    if (KEEPS_TO_KEYS[code] !== 1) return null
    if (HASH_FOLLOWS[code] === 1) {
      if (packed[at] !== DIGITS) return null
      found.push(at + 1)
      at += 1 + HASH_DIGITS / 2
    }
    while (PLAIN[packed[at] ?? 0] === 1) at++
  }
  return null
}

/** Decompresses the text in `bytes` from `from` to `to`. */
export function unpackText(bytes: Uint8Array, from: number, to: number): string {
  return unpackBytes(bytes, from, to).toString('utf8')
}

/** Like `unpackText`, but returns UTF-8. The buffer is valid until the next call. */
export function unpackBytes(bytes: Uint8Array, from: number, to: number): Buffer {
  if (bytes[from] === AS_IT_IS) {
    return Buffer.from(bytes.buffer, bytes.byteOffset + from + 1, to - from - 1)
  }
  let end = 0
  for (let at = from; at < to; at++) {
    if (end + STEP_BYTES_MAX > scratch.length) scratch = larger(scratch)
    const byte = bytes[at] ?? 0
    if (byte >= CONTROLS_END) {
      scratch[end++] = byte
    } else if (byte === DIGITS) {
      for (let i = 1; i <= HASH_DIGITS / 2; i++) {
        const two = bytes[at + i] ?? 0
        scratch[end++] = DIGIT_CODES[two >> 4] ?? 0
        scratch[end++] = DIGIT_CODES[two & 15] ?? 0
      }
      at += HASH_DIGITS / 2
    } else {
      const fragment = FRAGMENT_BYTES[byte - FIRST_FRAGMENT] ?? NOTHING
      for (let i = 0; i < fragment.length; i++) scratch[end++] = fragment[i] ?? 0
    }
  }
  return scratch.subarray(0, end)
}

const NOTHING = new Uint8Array(0)
const FRAGMENT_BYTES = FRAGMENTS.map((fragment) => new Uint8Array(Buffer.from(fragment)))
/** The most bytes that one byte can expand to. */
const STEP_BYTES_MAX = HASH_DIGITS
const DIGIT_CODES = new Uint8Array(Buffer.from('0123456789abcdef'))
/** Character code of a hex digit → its value + 1. */
const DIGIT_VALUES = new Uint8Array(256)
DIGIT_CODES.forEach((code, value) => {
  DIGIT_VALUES[code] = value + 1
})
/** Fragment code → 1 if a hash may follow. */
const HASH_FOLLOWS = new Uint8Array(CONTROLS_END)
/** Fragment code → 1 if a string value follows. */
const VALUE_FOLLOWS = new Uint8Array(CONTROLS_END)
FRAGMENTS.forEach((fragment, at) => {
  if (fragment.endsWith('":"')) VALUE_FOLLOWS[at + FIRST_FRAGMENT] = 1
  if (/"(hash|fingerprint)":"$/.test(fragment)) HASH_FOLLOWS[at + FIRST_FRAGMENT] = 1
})

/**
 * Fragments that can only introduce labels, API keys and Plans. If a text has no others between its strings, the
 * Consumer has no other credentials.
 */
const KEEPS_TO_KEYS = marked([
  '{"kind":"Consumer","name":"',
  '","labels":{"',
  '":"',
  '","',
  '"},"spec":{"credentials":{"keys":[{"createdAt":"20',
  '","spec":{"credentials":{"keys":[{"createdAt":"20',
  '","spec":{"credentials":{"keys":[{"hash":"',
  '"},{"createdAt":"20',
  '"},{"hash":"',
  '","hash":"',
  '","expiresAt":"20',
  '","lastFour":"',
  '","name":"',
  '","prefix":"',
  '"}]},"plans":["',
])
const ENDS_KEYS = marked(['"]},"revision":', '"}]}},"revision":'])

function marked(fragments: readonly Fragment[]): Uint8Array {
  const marks = new Uint8Array(256)
  for (const fragment of fragments) marks[fragmentCode(fragment)] = 1
  return marks
}

/** All fragments as a trie: node × 128 + byte → next node, or 0 if no fragment continues with that byte. */
const NEXT = new Uint16Array(ASCII * (1 + FRAGMENTS.join('').length))
/** Node → code of the fragment that ends there, or 0. */
const CODES = new Uint8Array(NEXT.length / ASCII)
/** Fragment code → the node where it ends. */
const END_NODES = new Uint16Array(CONTROLS_END)
let nodes = 1
FRAGMENT_BYTES.forEach((fragment, at) => {
  let node = 0
  for (const byte of fragment) {
    if (NEXT[node * ASCII + byte] === 0) NEXT[node * ASCII + byte] = nodes++
    node = NEXT[node * ASCII + byte] ?? 0
  }
  CODES[node] = at + FIRST_FRAGMENT
  END_NODES[at + FIRST_FRAGMENT] = node
})

/** Bytes that neither begin a fragment nor are control characters. */
const IS_PLAIN = new Uint8Array(256)
for (let byte = CONTROLS_END; byte < IS_PLAIN.length; byte++)
  IS_PLAIN[byte] = byte < ASCII && NEXT[byte] !== 0 ? 0 : 1

/** `unpackText` writes here before it creates a string. */
let scratch = Buffer.alloc(4_096)

function larger(full: Buffer): Buffer<ArrayBuffer> {
  const next = Buffer.alloc(2 * full.length)
  next.set(full)
  return next
}

/** Fragment code → the code that followed it last time. Texts resemble one another, so this guess is often right. */
const USUAL_NEXT = new Uint8Array(CONTROLS_END)

/**
 * Returns the code of the longest fragment that begins at `from`, or 0. `before` is the code of the previous fragment.
 */
function fragmentAt(bytes: Uint8Array, from: number, to: number, before: number): number {
  const usual = USUAL_NEXT[before] ?? 0
  if (usual !== 0 && isLongest(bytes, from, to, usual)) return usual
  const code = longestFragment(bytes, from, to)
  if (code !== 0) USUAL_NEXT[before] = code
  return code
}

/** Whether the fragment is at `from`, and no longer fragment with the same beginning is. */
function isLongest(bytes: Uint8Array, from: number, to: number, code: number): boolean {
  const fragment = FRAGMENT_BYTES[code - FIRST_FRAGMENT] ?? NOTHING
  const end = from + fragment.length
  if (end >= to) return false
  for (let i = 0; i < fragment.length; i++) if (bytes[from + i] !== fragment[i]) return false
  const next = bytes[end] ?? 0
  return next >= ASCII || NEXT[(END_NODES[code] ?? 0) * ASCII + next] === 0
}

/** Returns the code of the longest fragment that begins at `from`, or 0. */
function longestFragment(bytes: Uint8Array, from: number, to: number): number {
  let found = 0
  let node = 0
  for (let at = from; at < to; at++) {
    const byte = bytes[at] ?? 0
    node = byte < ASCII ? (NEXT[node * ASCII + byte] ?? 0) : 0
    if (node === 0) break
    if (CODES[node] !== 0) found = CODES[node] ?? 0
  }
  return found
}

/** Writes 64 hex digits as 32 bytes. Returns false if there are fewer than 64, or any is not lower-case hex. */
function packDigits(
  bytes: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
  into: Uint8Array,
  end: number,
): boolean {
  if (from + HASH_DIGITS > to) return false
  for (let i = 0; i < HASH_DIGITS; i += 2) {
    const high = DIGIT_VALUES[bytes[from + i] ?? 0] ?? 0
    const low = DIGIT_VALUES[bytes[from + i + 1] ?? 0] ?? 0
    if (high === 0 || low === 0) return false
    into[end + i / 2] = ((high - 1) << 4) | (low - 1)
  }
  return true
}

/** Fills `values` as `packText` does, for a text that stays uncompressed. */
function findValues(bytes: Uint8Array, from: number, to: number, values: number[]): void {
  values.length = 0
  for (let at = from + 1; at < to; at++)
    if (bytes[at] === COLON && bytes[at - 1] === QUOTE && bytes[at + 1] === QUOTE)
      values.push(at + 2)
}

function keepText(bytes: Uint8Array, from: number, to: number, into: Uint8Array): number {
  into[0] = AS_IT_IS
  into.set(bytes.subarray(from, to), 1)
  return 1 + to - from
}
