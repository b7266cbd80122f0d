// Paths are looked up as UTF-8 bytes. V8 14.6 takes up to 14 ns to read one character of a string, and 0.4 µs for
// `startsWith`.
// Writing the string into a buffer costs 0.1 µs once. After that, hashing or comparing four bytes takes 2 ns.

/** Returns the hash of a text. */
export function hashText(text: string): number {
  scratch.load(text)
  return hashOfRange(scratch, 0, scratch.length)
}

/**
 * Hashes the bytes from `start` up to `end`. Upper and lower case give the same hash, so a path in another case finds
 * the same entries (`other-readings.ts`).
 */
export function hashOfRange({ bytes, view }: ByteScratch, start: number, end: number): number {
  let hash = end - start
  for (let at = start; at < end;) {
    const isWord = at + WORD <= end
    const word = isWord ? view.getInt32(at) | LOWER_WORD : (bytes[at] ?? 0) | LOWER
    // After two more steps, each bit of the word has reached the lowest bits.
    const product = Math.imul(hash ^ word, 0x2c1b3c6d)
    hash = product ^ (product >>> 15)
    at += isWord ? WORD : 1
  }
  return hash ^ (hash >>> 13)
}

/** The bit that turns an upper-case letter into a lower-case one. */
const LOWER = 0x20
const LOWER_WORD = 0x20202020

/** Texts up to this size need no new buffer. */
const SCRATCH_BYTES = 32_768

const SLASH = 47
/** Bytes compared at a time. */
const WORD = 4

/** Holds the bytes of one text at a time, in a reused buffer. */
export class ByteScratch {
  readonly #own = Buffer.alloc(SCRATCH_BYTES)
  readonly #ownView = toDataView(this.#own)
  /** The bytes of the text, then leftovers of earlier texts. Valid until the next `load`. */
  bytes: Buffer = this.#own
  /** The same memory as `bytes`. */
  view: DataView = this.#ownView
  /** Number of bytes in the text. */
  length = 0

  /** Replaces the text. */
  load(text: string): void {
    // Each UTF-16 code unit becomes at most three bytes.
    const size = text.length * 3
    this.bytes = size <= SCRATCH_BYTES ? this.#own : Buffer.alloc(size)
    this.view = size <= SCRATCH_BYTES ? this.#ownView : toDataView(this.bytes)
    this.length = this.bytes.write(text)
  }
}

function toDataView(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Returns the end of the path segment that contains `at`. */
export function endOfSegment({ bytes, length }: ByteScratch, at: number): number {
  let end = at
  while (end < length && bytes[end] !== SLASH) end++
  return end
}

/**
 * Literal parts of a path pattern, with the remainder of one segment between each pair.
 *
 * The bytes of many patterns are contiguous in one slab. That takes far fewer memory pages than an object for each. In a large table,
 * matching is limited by memory latency (test/bench/table.ts).
 */
export type Literals = {
  /** For each literal, its size in two bytes and its bytes. A size of -1 ends the list. */
  readonly slab: DataView
  readonly from: number
}

/** Large enough that slabs are few. Small enough that a slab kept alive by few literals wastes little. */
const SLAB_BYTES = 65_536
const SIZE_BYTES = 2

let slab = toDataView(Buffer.alloc(0))
let used = 0

/** Writes literals of up to 32,767 bytes each into a slab. The slab lives as long as any of its literals. */
export function packLiterals(texts: readonly string[]): Literals {
  let needed = SIZE_BYTES
  for (const text of texts) needed += SIZE_BYTES + text.length * 3
  if (used + needed > slab.byteLength) {
    slab = toDataView(Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, needed)))
    used = 0
  }
  const from = used
  for (const text of texts) {
    scratch.load(text)
    slab.setInt16(used, scratch.length)
    used += SIZE_BYTES
    for (let at = 0; at < scratch.length; at++) slab.setUint8(used++, scratch.bytes[at] ?? 0)
  }
  slab.setInt16(used, -1)
  used += SIZE_BYTES
  return { slab, from }
}

/** Matches a pattern at the start of a text. Returns the position after it, or -1. */
export function endOfLiterals({ slab, from }: Literals, text: ByteScratch): number {
  const { view, length } = text
  let at = 0
  let here = from
  for (;;) {
    const end = here + SIZE_BYTES + slab.getInt16(here)
    here += SIZE_BYTES
    if (at + end - here > length) return -1
    for (; here + WORD <= end; here += WORD, at += WORD) {
      if (slab.getInt32(here) !== view.getInt32(at)) return -1
    }
    for (; here < end; here++, at++) if (slab.getUint8(here) !== view.getUint8(at)) return -1
    if (slab.getInt16(here) < 0) return at
    const segment = at
    at = endOfSegment(text, at)
    if (at === segment) return -1
  }
}

/** Path differences that a target may ignore: letter case, and a final slash. */
export type Leniency = { readonly ignoresCase: boolean; readonly ignoresSlash: boolean }

/** Like `endOfLiterals`, but matches as a lenient target would. */
export function endOfLiteralsFor(
  { ignoresCase, ignoresSlash }: Leniency,
  { slab, from }: Literals,
  { bytes, length }: ByteScratch,
): number {
  let at = 0
  let here = from
  for (;;) {
    const end = here + SIZE_BYTES + slab.getInt16(here)
    const isLast = slab.getInt16(end) < 0
    for (here += SIZE_BYTES; here < end; here++, at++) {
      const wanted = slab.getUint8(here)
      if (at === length) {
        const isFinalSlash = isLast && here === end - 1 && wanted === SLASH
        return ignoresSlash && isFinalSlash ? at : -1
      }
      const given = bytes[at] ?? 0
      const isSame = wanted === given || (ignoresCase && lowered(wanted) === lowered(given))
      if (!isSame) return -1
    }
    if (isLast) return at
    const segment = at
    while (at < length && bytes[at] !== SLASH) at++
    if (at === segment) return -1
  }
}

function lowered(byte: number): number {
  return byte >= 65 && byte <= 90 ? byte | LOWER : byte
}

const scratch = new ByteScratch()
