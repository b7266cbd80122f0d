/** Members at the top level of a request or response body. */
const MODEL_MEMBERS_MAX = 256

/** A member at the top level of a JSON object. */
export type Member = {
  readonly name: string
  /** Undefined: the value is malformed, or longer than VALUE_BYTES_MAX. */
  readonly value: unknown
  /** Where its value begins and ends in the body, in bytes. */
  readonly from: number
  readonly to: number
}

/** Longer names and values are not kept. */
const VALUE_BYTES_MAX = 16_384

const QUOTE = 0x22
const BACKSLASH = 0x5c
const COMMA = 0x2c
const COLON = 0x3a
const OPEN_OBJECT = 0x7b
const CLOSE_OBJECT = 0x7d
const OPEN_LIST = 0x5b
const CLOSE_LIST = 0x5d

const SPACES = buildCharTable(' \t\r\n')
/** Characters allowed outside strings. Lenient parsers accept comments and single quotes, which could hide other members. */
const ALLOWED = buildCharTable(' \t\r\n{}[]:,"0123456789+-.Eetruefalsn')

/**
 * Finds some members at the top level of a JSON object, while its bytes pass. It builds no other values. So its time is linear
 * and its memory is constant, whatever the body holds. It checks nested values only for balance.
 */
export class JsonMembers {
  readonly found: Member[] = []
  readonly #isWanted: (name: string) => boolean
  /** `name` and `value` are the parts of a member at the top level. */
  #place: 'before' | 'name' | 'value' | 'after' | 'malformed' = 'before'
  #depth = 0
  #isInString = false
  #isEscaped = false
  #members = 0
  /** Bytes of earlier pieces. */
  #offset = 0
  /** Where the current part begins in the body. */
  #partFrom = 0
  /** Earlier pieces of the current part. */
  #kept: Buffer[] = []
  /** The name of the current member. Null: it is not wanted. */
  #name: string | null = null
  #endsAt = -1

  constructor(isWanted: (name: string) => boolean) {
    this.#isWanted = isWanted
  }

  /** The offset of the closing brace. -1: the bytes so far are not exactly one object. */
  get endsAt(): number {
    return this.#place === 'after' ? this.#endsAt : -1
  }

  /** Reads the next piece. The caller may reuse it afterwards. */
  write(piece: Buffer): void {
    for (let at = 0; at < piece.length && this.#place !== 'malformed'; at++) {
      if (this.#isInString) at = this.#skipString(piece, at)
      else this.#consume(piece, at)
    }
    const end = this.#offset + piece.length
    if (this.#isKept(end)) this.#kept.push(Buffer.from(this.#partIn(piece, piece.length)))
    this.#offset = end
  }

  /** Returns the offset of the closing quote, or the end of the piece. */
  #skipString(piece: Buffer, from: number): number {
    let at = this.#isEscaped ? from + 1 : from
    for (; at < piece.length; at++) {
      const byte = piece[at]
      if (byte === QUOTE) break
      if (byte === BACKSLASH) at += 1
    }
    this.#isEscaped = at > piece.length
    this.#isInString = at >= piece.length
    return at
  }

  #consume(piece: Buffer, at: number): void {
    const byte = piece[at] ?? 0
    if (SPACES[byte] === 1) return
    if (this.#place === 'before' && byte === OPEN_OBJECT) {
      this.#depth = 1
      this.#begin('name', at)
    } else if (this.#depth === 0 || ALLOWED[byte] !== 1) this.#place = 'malformed'
    else if (byte === QUOTE) this.#isInString = true
    else if (byte === OPEN_OBJECT || byte === OPEN_LIST) this.#depth += 1
    else if (this.#depth > 1) this.#depth -= Number(byte === CLOSE_OBJECT || byte === CLOSE_LIST)
    else if (byte === COLON) this.#endName(piece, at)
    else if (byte === COMMA || byte === CLOSE_OBJECT) this.#endValue(piece, at)
    else if (byte === CLOSE_LIST) this.#place = 'malformed'
  }

  #endName(piece: Buffer, at: number): void {
    const name = this.#place === 'name' ? this.#parsed(piece, at) : undefined
    this.#members += 1
    if (typeof name !== 'string' || this.#members > MODEL_MEMBERS_MAX) {
      this.#place = 'malformed'
      return
    }
    this.#name = this.#isWanted(name) ? name : null
    this.#begin('value', at)
  }

  #endValue(piece: Buffer, at: number): void {
    if (this.#place !== 'value') {
      this.#place = 'malformed'
      return
    }
    const name = this.#name
    const to = this.#offset + at
    if (name !== null) {
      this.found.push({ name, value: this.#parsed(piece, at), from: this.#partFrom, to })
    }
    if (piece[at] === COMMA) {
      this.#begin('name', at)
      return
    }
    this.#place = 'after'
    this.#depth = 0
    this.#endsAt = to
  }

  #begin(place: 'name' | 'value', after: number): void {
    this.#place = place
    this.#partFrom = this.#offset + after + 1
    if (this.#kept.length > 0) this.#kept = []
  }

  /** Whether the current part is needed, if it extends to `end`. */
  #isKept(end: number): boolean {
    const isWanted = this.#place === 'name' || (this.#place === 'value' && this.#name !== null)
    return isWanted && end - this.#partFrom <= VALUE_BYTES_MAX
  }

  #partIn(piece: Buffer, to: number): Buffer {
    return piece.subarray(Math.max(0, this.#partFrom - this.#offset), to)
  }

  #parsed(piece: Buffer, to: number): unknown {
    if (!this.#isKept(this.#offset + to)) return undefined
    const last = this.#partIn(piece, to)
    const bytes = this.#kept.length === 0 ? last : Buffer.concat([...this.#kept, last])
    return parseJson(bytes.toString())
  }
}

/** Undefined: the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Returns a member of an object. Undefined: it has none, or the value is not an object. */
export function memberOf(value: unknown, name: string): unknown {
  return typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined
}

function buildCharTable(characters: string): Uint8Array {
  const table = new Uint8Array(256)
  for (const byte of Buffer.from(characters)) table[byte] = 1
  return table
}
