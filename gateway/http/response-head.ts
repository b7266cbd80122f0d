import { CR, FIELD_TEXT, LF, SPACE } from './http1/bytes.ts'
import { connectionOptions, staysOpen } from './http1/connection-options.ts'
import { FIELD, type FieldId } from './http1/field-names.ts'
import { Fields } from './http1/fields.ts'
import { Framing } from './http1/framing.ts'
import { USUAL_BOUNDS, type HeadBounds, type Refusal } from './http1/head-bounds.ts'
import { MORE, REFUSED, type HeadSink, readVersion, VERSION_BYTES } from './http1/head-reader.ts'

/** A fault in a response, for the operator of the target. Clients only see UPSTREAM_BAD_RESPONSE. */
export type ResponseFault = { readonly message: string }

const NO_LINE: ResponseFault = { message: 'the status line is malformed' }
const OTHER_VERSION: ResponseFault = { message: 'the response is neither HTTP/1.1 nor HTTP/1.0' }
const NO_STATUS: ResponseFault = { message: 'the status code is invalid' }
const TOO_LONG: ResponseFault = { message: 'the status line is too long' }

/** Which responses to accept from a target. */
export type ResponseRules = {
  readonly bounds: HeadBounds
  /** Whether to refuse anything that two parsers could interpret differently, even where RFC 9112 says how to read it. */
  readonly isStrict: boolean
}

const STRICT: ResponseRules = { bounds: USUAL_BOUNDS, isStrict: true }

/** How a body ends: there is none, after a number of bytes, after the last chunk, or with the connection. */
export type BodyEnd = 'none' | 'length' | 'chunks' | 'close'

/** The head of one response (RFC 9112 4 and 5), filled by a HeadReader. Reused for the next one. */
export class ResponseHead implements HeadSink<ResponseFault> {
  readonly fields = new Fields()
  readonly framing = new Framing()
  readonly startLineBytesMax: number
  readonly headBytesMax: number
  readonly headFieldsMax: number
  readonly tooManyFields: Refusal
  readonly isLenient: boolean
  readonly tooLong = TOO_LONG
  readonly mayFollowEmptyLine = false
  refusal: ResponseFault | null = null
  status = 0
  minor = 1
  /** OPTION bits of the Connection fields. */
  options = 0
  /** How many seconds the target keeps an idle connection. Null if unspecified. */
  keepAliveSeconds: number | null = null
  /** Whether the target allows the connection to be reused. The caller must also check how the body ends. */
  isPersistent = true

  constructor({ bounds, isStrict }: ResponseRules = STRICT) {
    this.startLineBytesMax = bounds.headBytesMax
    this.headBytesMax = bounds.headBytesMax
    this.headFieldsMax = bounds.headFieldsMax
    this.tooManyFields = bounds.tooManyFields
    this.isLenient = !isStrict
  }

  clear(): void {
    this.fields.clear()
    this.framing.clear()
    this.refusal = null
    this.options = 0
    this.keepAliveSeconds = null
  }

  /** How the body of the response to a request with this method ends (RFC 9112 6.3). */
  bodyEnd(method: string): BodyEnd {
    const { status, framing } = this
    if (method === 'HEAD' || status === 204 || status === 304 || status < 200) return 'none'
    if (framing.isChunked) return 'chunks'
    if (framing.contentLength === null) return 'close'
    return framing.contentLength === 0 ? 'none' : 'length'
  }

  startLine(bytes: Uint8Array, line: number, end: number): number {
    const version = readVersion(bytes, line, end)
    if (version === MORE) return MORE
    if (version === REFUSED) return this.#refuse(NO_LINE)
    let at = line + VERSION_BYTES
    if (at === end) return MORE
    if (bytes[at] !== SPACE) return this.#refuse(NO_LINE)
    let status = 0
    for (let digits = 0; digits < 3; digits++) {
      at++
      if (at === end) return MORE
      const digit = (bytes[at] ?? 0) - 48
      if (digit < 0 || digit > 9) return this.#refuse(NO_LINE)
      status = status * 10 + digit
    }
    at++
    if (at === end) return MORE
    // Some servers omit the space if there is no reason phrase. That is harmless.
    const isText = FIELD_TEXT[bytes[at] ?? 0] === 1
    if (isText && bytes[at] !== SPACE) return this.#refuse(NO_LINE)
    while (at < end && FIELD_TEXT[bytes[at] ?? 0] === 1) at++
    if (at === end) return MORE
    const isBare = this.isLenient && bytes[at] === LF
    if (!isBare && bytes[at] !== CR) return this.#refuse(NO_LINE)
    if (!isBare && at + 1 === end) return MORE
    if (!isBare && bytes[at + 1] !== LF) return this.#refuse(NO_LINE)
    if (version !== 11 && version !== 10) return this.#refuse(OTHER_VERSION)
    if (status < 100 || (status > 599 && !this.isLenient)) return this.#refuse(NO_STATUS)
    this.status = status
    this.minor = version - 10
    return isBare ? at + 1 : at + 2
  }

  field(id: FieldId, bytes: Uint8Array, from: number, to: number): boolean {
    switch (id) {
      case FIELD.CONTENT_LENGTH:
        return this.#length(bytes, from, to)
      case FIELD.TRANSFER_ENCODING:
        return this.#accepts(this.framing.coding(bytes, from, to))
      case FIELD.CONNECTION:
        this.options |= connectionOptions(bytes, from, to)
        return true
      case FIELD.KEEP_ALIVE:
        this.keepAliveSeconds = parseTimeout(bytes, from, to)
        return true
      default:
        return true
    }
  }

  finish(): boolean {
    const { framing, minor, options } = this
    this.isPersistent = staysOpen(options, minor)
    return !framing.isChunked || this.#accepts(framing.check(minor))
  }

  #length(bytes: Uint8Array, from: number, to: number): boolean {
    const refusal = this.framing.length(bytes, from, to)
    if (refusal === null) return true
    if (!this.isLenient) return this.#accepts(refusal)
    const value = String.fromCharCode(...bytes.subarray(from, to))
    return this.#accepts(this.framing.equalLengths(value))
  }

  #accepts(refusal: ResponseFault | null): boolean {
    if (refusal === null) return true
    this.refusal = refusal
    return false
  }

  #refuse(refusal: ResponseFault): number {
    this.refusal = refusal
    return REFUSED
  }
}

const TIMEOUT = 'timeout='

/** Reads `timeout=5, max=100` as 5. Returns null for anything else, because this is only a hint. */
function parseTimeout(bytes: Uint8Array, from: number, to: number): number | null {
  for (let i = 0; i < TIMEOUT.length; i++) {
    if (bytes[from + i] !== TIMEOUT.charCodeAt(i)) return null
  }
  let seconds = 0
  let at = from + TIMEOUT.length
  for (; at < to && at < from + TIMEOUT.length + 6; at++) {
    const digit = (bytes[at] ?? 0) - 48
    if (digit < 0 || digit > 9) break
    seconds = seconds * 10 + digit
  }
  return at === from + TIMEOUT.length ? null : seconds
}
