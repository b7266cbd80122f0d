import { errorMessage } from '#shared/base/traffic-messages.ts'
import { CR, FIELD_TEXT, LF, TOKEN } from './http1/bytes.ts'
import { HeadReader, MORE, REFUSED, type HeadSink } from './http1/head-reader.ts'
import { TOO_LARGE, USUAL_BOUNDS, type Refusal } from './http1/head-bounds.ts'
import { Fields } from './http1/fields.ts'
import { unreachable } from '#shared/base/assert.ts'

/** Size of the trailer fields of a chunked body. @limit Clients */
export const TRAILER_BYTES_MAX = 8 * 1024

/** Position of the parser within the extensions of a chunk. */
type ExtensionState =
  | 'name-start'
  | 'name'
  | 'value-start'
  | 'value'
  | 'quoted'
  | 'escaped'
  | 'quoted-end'
  | 'end'

/** Hexadecimal digits of a chunk size, including leading zeros. 12 digits allow 256 TiB. */
const CHUNK_SIZE_DIGITS_MAX = 12
/** Extensions of one chunk, which we read and drop. */
const CHUNK_LINE_BYTES_MAX = 256

/** Results of `next`. */
export const BODY = {
  /** All bytes were consumed, and the body continues. */
  MORE: 0,
  /** `bytes[start, end)` of the reader are a piece of the body. */
  PIECE: 1,
  /** The body is complete. Bytes from `at` on do not belong to it. */
  END: 2,
  /** `refusal` has the reason. */
  REFUSED: 3,
} as const

export type BodyEvent = (typeof BODY)[keyof typeof BODY]

const NO_SIZE = errorMessage('BAD_REQUEST.chunk-size')
const LARGE_CHUNK = errorMessage('BAD_REQUEST.large-chunk')
const LONG_LINE = errorMessage('BAD_REQUEST.long-extension')
const BAD_LINE = errorMessage('BAD_REQUEST.chunk-line')
const BAD_END = errorMessage('BAD_REQUEST.chunk-end')

type Step =
  | 'done'
  | 'length'
  | 'close'
  | 'size'
  | 'extension'
  | 'size-lf'
  | 'data'
  | 'cr'
  | 'lf'
  | 'trailers'

/**
 * Reads one message body: a fixed length, chunks (RFC 9112 7.1), or everything until the connection ends. Pieces are
 * ranges of the input, never copies. Chunk extensions are checked against a bound and dropped.
 */
export class BodyReader {
  /** After `next`: the first byte that was not consumed. */
  at = 0
  /** The piece, if `next` returned PIECE. */
  start = 0
  end = 0
  refusal: Refusal | null = null
  /** Whether the body ends with the connection. */
  endsWithConnection = false
  /** The trailer fields after a complete body, or null if there are none. */
  trailers: Fields | null = null
  /** Whether the body is complete. */
  isDone = true
  #step: Step = 'done'
  /** Bytes left in the body or chunk. */
  #left = 0
  #digits = 0
  #lineBytes = 0
  /** Position of the parser within an extension. */
  #place: ExtensionState = 'name-start'
  #trailers: HeadReader | null = null
  #trailersHead: Trailers | null = null

  /** Expects a body of `length` bytes. With 0 the body has already ended. */
  beginLength(length: number): void {
    this.#begin(length === 0 ? 'done' : 'length')
    this.#left = length
  }

  beginChunks(): void {
    this.#begin('size')
  }

  /** Expects a body that ends with the connection. */
  beginClose(): void {
    this.#begin('close')
    this.endsWithConnection = true
  }

  /** Returns how many bytes are still to come, or null if that is unknown. */
  get bytesLeft(): number | null {
    if (this.#step === 'done') return 0
    return this.#step === 'length' ? this.#left : null
  }

  /** Returns the next event in `bytes[at, end)`. After PIECE, call again from `this.at`. */
  next(bytes: Buffer, at: number, end: number): BodyEvent {
    this.at = at
    while (this.#step !== 'done') {
      if (this.at === end) return BODY.MORE
      if (this.#step === 'length' || this.#step === 'data') return this.#counted(end)
      if (this.#step === 'close') return this.#piece(end)
      if (this.#step === 'trailers') return this.#readTrailers(bytes, end)
      if (!this.#frame(bytes, end)) return BODY.REFUSED
    }
    return BODY.END
  }

  #begin(step: Step): void {
    this.#step = step
    this.isDone = step === 'done'
    this.#left = 0
    this.#digits = 0
    this.#lineBytes = 0
    this.endsWithConnection = false
    this.trailers = null
    this.refusal = null
  }

  #counted(end: number): BodyEvent {
    const size = Math.min(this.#left, end - this.at)
    this.#left -= size
    if (this.#left === 0) {
      this.isDone = this.#step === 'length'
      this.#step = this.isDone ? 'done' : 'cr'
    }
    return this.#piece(this.at + size)
  }

  #piece(to: number): BodyEvent {
    this.start = this.at
    this.end = to
    this.at = to
    return BODY.PIECE
  }

  /** Reads the bytes between the data of two chunks. Returns false if they are refused. */
  #frame(bytes: Uint8Array, end: number): boolean {
    for (; this.at < end; this.at++) {
      const byte = bytes[this.at] ?? 0
      switch (this.#step) {
        case 'size':
          if (!this.#size(byte)) return false
          break
        case 'extension':
          if (!this.#extension(byte)) return false
          break
        case 'size-lf':
          if (byte !== LF) return this.#refuse(BAD_LINE)
          this.at++
          this.#beginChunk()
          return true
        case 'cr':
          if (byte !== CR) return this.#refuse(BAD_END)
          this.#step = 'lf'
          break
        case 'lf':
          if (byte !== LF) return this.#refuse(BAD_END)
          this.#step = 'size'
          break
        default:
          return true
      }
    }
    return true
  }

  #size(byte: number): boolean {
    const digit = hexDigit(byte)
    if (digit >= 0) {
      this.#digits += 1
      if (this.#digits > CHUNK_SIZE_DIGITS_MAX) return this.#refuse(LARGE_CHUNK)
      this.#left = this.#left * 16 + digit
      return true
    }
    if (this.#digits === 0) return this.#refuse(NO_SIZE)
    if (byte === CR) this.#step = 'size-lf'
    // RFC 9112 7.1.1: an extension begins with a semicolon. Whitespace before it could smuggle bytes past another
    // parser.
    else if (byte === 59) {
      this.#step = 'extension'
      this.#place = 'name-start'
    } else return this.#refuse(NO_SIZE)
    return true
  }

  #extension(byte: number): boolean {
    this.#lineBytes += 1
    if (this.#lineBytes > CHUNK_LINE_BYTES_MAX) return this.#refuse(LONG_LINE)
    const place = extensionState(this.#place, byte)
    if (place === null) return this.#refuse(BAD_LINE)
    this.#place = place
    if (place === 'end') this.#step = 'size-lf'
    return true
  }

  #beginChunk(): void {
    this.#step = this.#left === 0 ? 'trailers' : 'data'
    this.#digits = 0
    this.#lineBytes = 0
    if (this.#step !== 'trailers') return
    this.#trailersHead ??= new Trailers()
    this.#trailers ??= new HeadReader(this.#trailersHead)
    this.#trailers.reset()
  }

  #readTrailers(bytes: Buffer, end: number): BodyEvent {
    const next = this.#trailers?.read(bytes, this.at, end) ?? REFUSED
    if (next === MORE) {
      this.at = end
      return BODY.MORE
    }
    if (next === REFUSED) {
      this.refusal = this.#trailersHead?.refusal ?? BAD_END
      return BODY.REFUSED
    }
    this.at = next
    this.#step = 'done'
    this.isDone = true
    const fields = this.#trailersHead?.fields ?? null
    if (fields !== null && fields.count > 0) this.trailers = fields
    return BODY.END
  }

  #refuse(refusal: Refusal): boolean {
    this.refusal = refusal
    return false
  }
}

function hexDigit(byte: number): number {
  if (byte >= 48 && byte <= 57) return byte - 48
  const lower = byte | 0x20
  return lower >= 97 && lower <= 102 ? lower - 87 : -1
}

/** The fields after a chunked body (RFC 9112 7.1.2), filled by a HeadReader. */
export class Trailers implements HeadSink {
  readonly fields = new Fields()
  readonly startLineBytesMax = 0
  readonly headBytesMax = TRAILER_BYTES_MAX
  readonly headFieldsMax = USUAL_BOUNDS.headFieldsMax
  readonly tooManyFields = USUAL_BOUNDS.tooManyFields
  readonly tooLong = TOO_LARGE
  readonly mayFollowEmptyLine = false
  refusal: Refusal | null = null

  clear(): void {
    this.fields.clear()
    this.refusal = null
  }

  startLine(): number {
    return REFUSED
  }

  /**
   * Accepts every field. Where trailers are forwarded, fields that may not be trailers are removed (RFC 9110 6.5.1).
   */
  field(): boolean {
    return true
  }

  finish(): boolean {
    return true
  }
}

/**
 * Returns the position after this byte in `name`, `name=value` or `name="value"`, separated by `;`. Returns null if the
 * byte is not allowed. RFC 9112 7.1.1 lets recipients accept whitespace there, but we refuse it.
 */
function extensionState(place: ExtensionState, byte: number): ExtensionState | null {
  switch (place) {
    case 'name-start':
      return TOKEN[byte] === 1 ? 'name' : null
    case 'name':
      if (byte === 61) return 'value-start'
      return TOKEN[byte] === 1 ? 'name' : behindExtension(byte)
    case 'value-start':
      if (byte === 34) return 'quoted'
      return TOKEN[byte] === 1 ? 'value' : null
    case 'value':
      return TOKEN[byte] === 1 ? 'value' : behindExtension(byte)
    case 'quoted':
      if (byte === 34) return 'quoted-end'
      if (byte === 92) return 'escaped'
      return FIELD_TEXT[byte] === 1 ? 'quoted' : null
    case 'escaped':
      return FIELD_TEXT[byte] === 1 ? 'quoted' : null
    case 'quoted-end':
      return behindExtension(byte)
    case 'end':
      return null
    default:
      return unreachable(place)
  }
}

function behindExtension(byte: number): ExtensionState | null {
  if (byte === CR) return 'end'
  return byte === 59 ? 'name-start' : null
}
