import { METHOD_BYTES_MAX } from '#shared/base/bounds.ts'
import { errorMessage } from '#shared/base/traffic-messages.ts'
import {
  CR,
  equalsLower,
  escapeRaw,
  LF,
  RAW_TARGET_TEXT,
  SPACE,
  TARGET_TEXT,
  TOKEN,
} from './bytes.ts'
import { connectionOptions, OPTION, staysOpen } from './connection-options.ts'
import { FIELD, type FieldId } from './field-names.ts'
import { Fields } from './fields.ts'
import { Framing } from './framing.ts'
import type { HeadBounds, Refusal } from './head-bounds.ts'
import { MORE, REFUSED, type HeadSink, readVersion, VERSION_BYTES } from './head-reader.ts'

const NO_LINE = errorMessage('BAD_REQUEST.request-line')
const LONG_METHOD = errorMessage('BAD_REQUEST.long-method')
const NO_HOST = errorMessage('BAD_REQUEST.no-host')
const TWO_HOSTS = errorMessage('BAD_REQUEST.two-hosts')
const OTHER_EXPECTATION = errorMessage('BAD_REQUEST.expectation')
const OTHER_VERSION = errorMessage('HTTP_VERSION_NOT_SUPPORTED')

/** Method, two spaces, version and CRLF: the start line without its target. */
const BESIDE_TARGET_BYTES_MAX = METHOD_BYTES_MAX + 12

/** Length of a method → the common methods of that length, which need no new string. */
const METHODS: readonly (readonly string[])[] = [
  [],
  [],
  [],
  ['GET', 'PUT'],
  ['POST', 'HEAD'],
  ['PATCH'],
  ['DELETE'],
  ['OPTIONS'],
]

/** The head of one request (RFC 9112 3 and 5), filled by a HeadReader. Reused for the next one. */
export class RequestHead implements HeadSink {
  readonly fields = new Fields()
  readonly framing = new Framing()
  readonly startLineBytesMax: number
  readonly headBytesMax: number
  readonly headFieldsMax: number
  readonly tooManyFields: Refusal
  readonly tooLong: Refusal
  readonly mayFollowEmptyLine = true
  refusal: Refusal | null = null
  method = ''
  /** As the client sent it, except that bytes above ASCII are percent-encoded. */
  target = ''
  /** 1 for HTTP/1.1, 0 for HTTP/1.0. */
  minor = 1
  /** Value of the Host field. Null if an HTTP/1.0 request has none. */
  host: string | null = null
  /** OPTION bits of the Connection fields. */
  options = 0
  expectsContinue = false
  /** Whether the client allows the connection to be reused. This and the next two are set with the complete head. */
  isPersistent = true
  /** Whether the client requests a protocol upgrade (RFC 9110 7.8). HTTP/1.0 cannot. */
  wantsUpgrade = false
  /** Length of the body in bytes, or null if it is chunked (RFC 9112 6.3). */
  bodyLength: number | null = 0
  readonly #targetBytesMax: number
  #targetStart = 0
  #targetEnd = 0
  /** Whether the target has bytes that must be percent-encoded. */
  #isTargetRaw = false
  #hostAt = -1

  constructor(bounds: HeadBounds) {
    this.startLineBytesMax = bounds.targetBytesMax + BESIDE_TARGET_BYTES_MAX
    this.headBytesMax = bounds.headBytesMax
    this.headFieldsMax = bounds.headFieldsMax
    this.tooManyFields = bounds.tooManyFields
    this.tooLong = bounds.longTarget
    this.#targetBytesMax = bounds.targetBytesMax
  }

  clear(): void {
    this.fields.clear()
    this.framing.clear()
    this.refusal = null
    this.method = ''
    this.target = ''
    this.options = 0
    this.expectsContinue = false
    this.host = null
    this.#hostAt = -1
  }

  startLine(bytes: Uint8Array, line: number, end: number): number {
    let at = line
    while (at < end && TOKEN[bytes[at] ?? 0] === 1) at++
    if (at === end) return MORE
    if (bytes[at] !== SPACE || at === line) return this.#refuse(NO_LINE)
    if (at - line > METHOD_BYTES_MAX) return this.#refuse(LONG_METHOD)
    const methodEnd = at
    at++
    const start = at
    while (at < end && TARGET_TEXT[bytes[at] ?? 0] === 1) at++
    this.#isTargetRaw = at < end && (bytes[at] ?? 0) > 127
    if (this.#isTargetRaw) while (at < end && RAW_TARGET_TEXT[bytes[at] ?? 0] === 1) at++
    if (at === end) return MORE
    if (bytes[at] !== SPACE || at === start) return this.#refuse(NO_LINE)
    if (at - start > this.#targetBytesMax) return this.#refuse(this.tooLong)
    const next = this.#lineEnd(bytes, at + 1, end)
    if (next < 0) return next
    this.method = identifyMethod(bytes, line, methodEnd)
    this.#targetStart = start - line
    this.#targetEnd = at - line
    return next
  }

  field(id: FieldId, bytes: Uint8Array, from: number, to: number): boolean {
    switch (id) {
      case FIELD.HOST:
        if (this.#hostAt !== -1) return this.#accepts(TWO_HOSTS)
        this.#hostAt = this.fields.count
        return true
      case FIELD.CONTENT_LENGTH:
        return this.#accepts(this.framing.length(bytes, from, to))
      case FIELD.TRANSFER_ENCODING:
        return this.#accepts(this.framing.coding(bytes, from, to))
      case FIELD.CONNECTION:
        this.options |= connectionOptions(bytes, from, to)
        return true
      case FIELD.EXPECT:
        if (!equalsLower(bytes, from, to, '100-continue')) return this.#accepts(OTHER_EXPECTATION)
        // RFC 9110 10.1.1: ignore the expectation of an HTTP/1.0 client.
        this.expectsContinue = this.minor === 1
        return true
      default:
        return true
    }
  }

  finish(): boolean {
    const { framing, minor, options } = this
    if (framing.isChunked && !this.#accepts(framing.check(minor))) return false
    this.bodyLength = framing.isChunked ? null : (framing.contentLength ?? 0)
    this.isPersistent = staysOpen(options, minor)
    this.wantsUpgrade = (options & OPTION.UPGRADE) !== 0 && minor === 1
    if (this.#hostAt !== -1) this.host = this.fields.valueAt(this.#hostAt)
    else if (this.minor === 1) return this.#accepts(NO_HOST)
    const target = this.fields.text.slice(this.#targetStart, this.#targetEnd)
    this.target = this.#isTargetRaw ? escapeRaw(target) : target
    return true
  }

  #lineEnd(bytes: Uint8Array, from: number, end: number): number {
    const version = readVersion(bytes, from, end)
    if (version === MORE) return MORE
    const at = from + VERSION_BYTES
    if (version === REFUSED) return this.#refuse(NO_LINE)
    if (at === end) return MORE
    if (bytes[at] !== CR) return this.#refuse(NO_LINE)
    if (at + 1 === end) return MORE
    if (bytes[at + 1] !== LF) return this.#refuse(NO_LINE)
    if (version !== 10 && version !== 11) return this.#refuse(OTHER_VERSION)
    this.minor = version - 10
    return at + 2
  }

  #accepts(refusal: Refusal | null): boolean {
    if (refusal === null) return true
    this.refusal = refusal
    return false
  }

  #refuse(refusal: Refusal): number {
    this.refusal = refusal
    return REFUSED
  }
}

function identifyMethod(bytes: Uint8Array, from: number, to: number): string {
  for (const method of METHODS[to - from] ?? []) {
    if (isAt(bytes, from, method)) return method
  }
  return String.fromCharCode(...bytes.subarray(from, to))
}

function isAt(bytes: Uint8Array, from: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    if (bytes[from + i] !== text.charCodeAt(i)) return false
  }
  return true
}
