import { errorMessage } from '#shared/base/traffic-messages.ts'
import { COLON, CR, FIELD_TEXT, LF, SPACE, TAB, TOKEN } from './bytes.ts'
import { FIELD, identifyField, type FieldId } from './field-names.ts'
import type { Fields } from './fields.ts'
import { TOO_LARGE, type Refusal } from './head-bounds.ts'

/** Positions within a field line. */
type LineOffsets = {
  readonly nameEnd: number
  readonly valueStart: number
  readonly valueEnd: number
}

/** The input ends before the end of the head, or of the part being read. */
export const MORE = -1
/** The head is refused. `refusal` has the reason. */
export const REFUSED = -2

/**
 * The target of a HeadReader: the head of a request or response, or trailers. `Fault` is the type of errors that are not reported to
 * clients.
 */
export type HeadSink<Fault = never> = {
  readonly fields: Fields
  /** Longest start line with its CRLF, or 0 if there is none. `tooLong` is the error for a longer one. */
  readonly startLineBytesMax: number
  readonly tooLong: Refusal | Fault
  /** Maximum bytes from the start line to the empty line. */
  readonly headBytesMax: number
  readonly headFieldsMax: number
  readonly tooManyFields: Refusal
  /** Whether to skip one empty line before a request (RFC 9112 2.2). */
  readonly mayFollowEmptyLine: boolean
  /** Whether to repair ambiguous lines as RFC 9112 specifies, instead of refusing them. */
  readonly isLenient?: boolean
  refusal: Refusal | Fault | null
  clear(): void
  /**
   * Reads the start line in `bytes[at, end)`. Returns where the next line begins, MORE (only if there was no LF), or
   * REFUSED with `refusal` set.
   */
  startLine(bytes: Uint8Array, at: number, end: number): number
  /** Handles a known field. Returns false with `refusal` set if it refuses the field. */
  field(id: FieldId, bytes: Uint8Array, from: number, to: number): boolean
  /**
   * Called when the head is complete and `fields.text` is set. Returns false with `refusal` set if it refuses the head.
   */
  finish(): boolean
}

const NO_NAME = errorMessage('BAD_REQUEST.field-name')
const BAD_VALUE = errorMessage('BAD_REQUEST.field-value')
/** Maximum bytes of a rejected line that are shown. */
const SHOWN_BYTES_MAX = 60
const NO_BYTES = Buffer.alloc(0)

/**
 * Reads heads one after another, however their bytes are split. A head usually arrives in one chunk, and is then read in place, each
 * byte once.
 *
 * An incomplete head is kept line by line, so no split costs more than its bytes. Every split gives the same result, because a line is
 * checked only when its LF has arrived or its limit is exceeded.
 */
export class HeadReader<Fault = never> {
  readonly #sink: HeadSink<Fault>
  readonly #fieldsMax: number
  #held: Buffer = NO_BYTES
  #heldLength = 0
  /** Start of the head, and of the current line: in `#held` if bytes are held, otherwise in the current chunk. */
  #base = 0
  #line = 0
  #isStarted = false
  #hasSkipped = false
  /** Whether some line must be rewritten before it is forwarded. */
  #isUntidy = false

  constructor(sink: HeadSink<NoInfer<Fault>>) {
    this.#sink = sink
    this.#fieldsMax = sink.headFieldsMax
    this.reset()
  }

  /** Whether part of a head has arrived. */
  get isPartial(): boolean {
    return this.#heldLength > 0 && this.#heldLength > this.#base
  }

  /** Prepares for the next head. */
  reset(): void {
    this.#heldLength = 0
    if (this.#held.length > 0) this.#held = NO_BYTES
    this.#isStarted = this.#sink.startLineBytesMax === 0
    this.#hasSkipped = !this.#sink.mayFollowEmptyLine
    this.#isUntidy = false
    this.#sink.clear()
  }

  /**
   * Continues reading in `bytes[at, end)`. Returns where the bytes after the head begin, once the sink is filled. Returns MORE if it
   * consumed all bytes, or REFUSED with the sink's `refusal` set.
   */
  read(bytes: Buffer, at: number, end: number): number {
    if (this.#heldLength > 0) return this.#readHeld(bytes, at, end)
    this.#base = at
    this.#line = at
    const next = this.#lines(bytes, end)
    if (next === MORE) this.#hold(bytes, this.#base, end)
    return next
  }

  /** Describes the rejected line by its number and name. The value is omitted, because it may be a secret. */
  refusedLine(bytes: Buffer, end: number): string {
    const isHeld = this.#heldLength > 0
    const [from, to] = [isHeld ? this.#held : bytes, isHeld ? this.#heldLength : end]
    const text = from.toString('latin1', this.#line, Math.min(to, this.#line + SHOWN_BYTES_MAX))
    const name = /^[^:=\r\n]*/.exec(text)?.[0] ?? ''
    return `line ${this.#sink.fields.count + (this.#isStarted ? 2 : 1)}, ${JSON.stringify(name)}`
  }

  /** Returns a header of a refused head by its lower-case name, if its line has arrived. The value is not validated. */
  refusedHeader(name: string, bytes: Buffer, end: number): string | undefined {
    const [from, to] = this.#heldLength > 0 ? [this.#held, this.#heldLength] : [bytes, end]
    const [head = ''] = from.toString('latin1', this.#base, to).split('\r\n\r\n', 1)
    return new RegExp(`\\n${name}:([^\\r\\n]*)`, 'i').exec(head)?.[1]?.trim()
  }

  #readHeld(bytes: Buffer, at: number, end: number): number {
    const before = this.#heldLength
    // Two bytes more than allowed suffice to see that the head is too large.
    const sink = this.#sink
    const room = sink.headBytesMax + this.#base + 2 - before
    const taken = Math.min(end - at, room)
    this.#append(bytes, at, at + taken)
    const line = bytes.indexOf(LF, at)
    const hasLine = line !== -1 && line < at + taken
    const isFull = this.#isStarted
      ? this.#heldLength - this.#base > sink.headBytesMax
      : this.#heldLength - this.#line > sink.startLineBytesMax
    if (!hasLine && !isFull) return MORE
    const next = this.#lines(this.#held, this.#heldLength)
    return next < 0 ? next : at + (next - before)
  }

  #hold(bytes: Buffer, from: number, to: number): void {
    this.#line -= from
    this.#base = 0
    this.#append(bytes, from, to)
  }

  #append(bytes: Buffer, from: number, to: number): void {
    const needed = this.#heldLength + to - from
    if (needed > this.#held.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(512, needed * 2))
      this.#held.copy(larger, 0, 0, this.#heldLength)
      this.#held = larger
    }
    bytes.copy(this.#held, this.#heldLength, from, to)
    this.#heldLength = needed
  }

  /** Reads lines until the head ends, the bytes end, or a line is refused. */
  #lines(bytes: Buffer, end: number): number {
    const sink = this.#sink
    for (;;) {
      const line = this.#line
      if (!this.#hasSkipped && bytes[line] === CR) {
        if (line + 1 === end) return MORE
        if (bytes[line + 1] !== LF) {
          return this.#unfinished(bytes, end, this.#refuse(NO_NAME))
        }
        this.#hasSkipped = true
        this.#line = line + 2
        this.#base = line + 2
        if (this.#line === end) return MORE
        continue
      }
      const isFirst = !this.#isStarted
      const next = isFirst ? sink.startLine(bytes, line, end) : this.#fieldLine(bytes, line, end)
      if (next < 0) return this.#unfinished(bytes, end, next)
      if (isFirst && next - line > sink.startLineBytesMax) return this.#refuse(sink.tooLong)
      if (next - this.#base > sink.headBytesMax) return this.#refuse(TOO_LARGE)
      this.#hasSkipped = true
      this.#isStarted = true
      this.#line = next
      // Only the empty line has fewer than three bytes.
      if (next - line < 3 && !isFirst) {
        sink.fields.text = bytes.toString('latin1', this.#base, next)
        if (this.#isUntidy) sink.fields.tidy()
        return sink.finish() ? next : REFUSED
      }
    }
  }

  /** Handles an incomplete or refused line. Size limits take precedence over other errors. */
  #unfinished(bytes: Buffer, end: number, result: number): number {
    const lf = result === MORE ? -1 : bytes.indexOf(LF, this.#line)
    const lineEnd = lf === -1 || lf >= end ? end : lf + 1
    if (!this.#isStarted && lineEnd - this.#line > this.#sink.startLineBytesMax) {
      return this.#refuse(this.#sink.tooLong)
    }
    if (lineEnd - this.#base > this.#sink.headBytesMax) return this.#refuse(TOO_LARGE)
    return lf === -1 || lf >= end ? MORE : REFUSED
  }

  #fieldLine(bytes: Uint8Array, line: number, end: number): number {
    let at = line
    while (at < end && TOKEN[bytes[at] ?? 0] === 1) at++
    if (at === end) return MORE
    if (at === line && bytes[at] === CR) {
      if (at + 1 === end) return MORE
      return bytes[at + 1] === LF ? at + 2 : this.#untidyLine(bytes, end, NO_NAME)
    }
    if (bytes[at] !== COLON || at === line) return this.#untidyLine(bytes, end, NO_NAME)
    const nameEnd = at
    at++
    while (at < end && (bytes[at] === SPACE || bytes[at] === TAB)) at++
    const valueStart = at
    while (at < end && FIELD_TEXT[bytes[at] ?? 0] === 1) at++
    if (at === end) return MORE
    if (bytes[at] !== CR) return this.#untidyLine(bytes, end, BAD_VALUE)
    if (at + 1 === end) return MORE
    if (bytes[at + 1] !== LF) return this.#untidyLine(bytes, end, BAD_VALUE)
    let valueEnd = at
    while (bytes[valueEnd - 1] === SPACE || bytes[valueEnd - 1] === TAB) valueEnd--
    if (valueEnd < valueStart) valueEnd = valueStart
    return this.#add(bytes, { nameEnd, valueStart, valueEnd }) ? at + 2 : REFUSED
  }

  #add(bytes: Uint8Array, { nameEnd, valueStart, valueEnd }: LineOffsets): boolean {
    const line = this.#line
    const id = identifyField(bytes, line, nameEnd)
    if (id !== FIELD.OTHER && !this.#sink.field(id, bytes, valueStart, valueEnd)) return false
    const { fields } = this.#sink
    if (fields.count === this.#fieldsMax) {
      this.#refuse(this.#sink.tooManyFields)
      return false
    }
    const base = this.#base
    fields.add(line - base, nameEnd - base, valueStart - base, valueEnd - base, id)
    return true
  }

  /** Reads a malformed line if RFC 9112 lets recipients accept it. Otherwise refuses it with `refusal`. */
  #untidyLine(bytes: Uint8Array, end: number, refusal: Refusal): number {
    if (this.#sink.isLenient !== true) return this.#refuse(refusal)
    const line = this.#line
    const lf = bytes.indexOf(LF, line)
    if (lf === -1 || lf >= end) return MORE
    const read = readUntidyLine(bytes, line, lf)
    if (read === null) return this.#refuse(refusal)
    this.#isUntidy = true
    if (read === 'empty') return lf + 1
    const isRead =
      read.nameEnd === line
        ? this.#sink.fields.extend(read.valueEnd - this.#base)
        : this.#add(bytes, read)
    if (isRead) return lf + 1
    this.#sink.refusal ??= refusal
    return REFUSED
  }

  #refuse(refusal: Refusal | Fault): number {
    this.#sink.refusal = refusal
    return REFUSED
  }
}

/** Length of `HTTP/1.1`. */
export const VERSION_BYTES = 8

const SHAPE = 'HTTP/0.0'

/**
 * Returns the version at `from` as major × 10 + minor: 11 for `HTTP/1.1`. Returns MORE if it is incomplete (never after
 * an LF), and REFUSED if it is malformed.
 */
export function readVersion(bytes: Uint8Array, from: number, end: number): number {
  for (let i = 0; i < VERSION_BYTES; i++) {
    if (from + i >= end) return MORE
    const byte = bytes[from + i] ?? 0
    const isFitting = i === 5 || i === 7 ? byte >= 48 && byte <= 57 : byte === SHAPE.charCodeAt(i)
    if (!isFitting) return REFUSED
  }
  return ((bytes[from + 5] ?? 0) - 48) * 10 + (bytes[from + 7] ?? 0) - 48
}

/**
 * Reads a malformed field line of a response, `bytes[line, lf)`, where RFC 9112 lets recipients accept it: it ends in LF alone or has
 * a CR within (2.2), has whitespace before the colon (5.1), or continues the previous line (5.2). `nameEnd` is `line` for a
 * continuation.
 *
 * Returns null if the line cannot be parsed, and `empty` for the line that ends a head.
 */
function readUntidyLine(bytes: Uint8Array, line: number, lf: number): LineOffsets | 'empty' | null {
  const end = bytes[lf - 1] === CR && lf > line ? lf - 1 : lf
  if (end === line) return 'empty'
  let nameEnd = line
  while (nameEnd < end && TOKEN[bytes[nameEnd] ?? 0] === 1) nameEnd++
  let valueStart = afterBlanks(bytes, nameEnd, end)
  if (nameEnd > line) {
    if (bytes[valueStart] !== COLON) return null
    valueStart = afterBlanks(bytes, valueStart + 1, end)
  } else if (valueStart === line) {
    return null
  }
  for (let at = valueStart; at < end; at++) {
    if (FIELD_TEXT[bytes[at] ?? 0] !== 1 && bytes[at] !== CR) return null
  }
  let valueEnd = end
  while (valueEnd > valueStart && isBlank(bytes[valueEnd - 1])) valueEnd--
  return { nameEnd, valueStart, valueEnd }
}

function afterBlanks(bytes: Uint8Array, from: number, end: number): number {
  let at = from
  while (at < end && isBlank(bytes[at])) at++
  return at
}

function isBlank(byte: number | undefined): boolean {
  return byte === SPACE || byte === TAB
}
