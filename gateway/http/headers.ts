import { GATEWAY_FIELDS, isEditable } from './http1/gateway-fields.ts'
import { fieldSeparator } from '#shared/text/cookies.ts'
import { without } from './hop-by-hop.ts'

/** Headers in any usual form: an object, pairs of name and value, or other headers. In an object, null and undefined are skipped. */
export type HeadersInput =
  | ReadonlyHeaders
  | Iterable<readonly [name: string, value: string]>
  | Readonly<Record<string, string | null | undefined>>

/** Headers that cannot be edited. `new HttpHeaders(headers)` creates a copy that can. */
export type ReadonlyHeaders = Omit<
  HttpHeaders,
  'set' | 'append' | 'appendAll' | 'delete' | 'deleteAll'
>

/** The message that a view shows and edits. Lines end in CRLF, and names are in lower case. */
export type HeaderStore = {
  lines(): string
  get(name: string): string | undefined
  /** Omitted, like `remove`: the view is read-only. */
  add?(lines: string): void
  remove?(names: readonly string[]): void
}

/** `received`: they may contain headers that only the gateway sets, which must not be copied into another message. */
type Origin = 'checked' | 'received'

let create: (source: string | HeaderStore, access: 'read' | 'write', origin?: Origin) => HttpHeaders
let originOf: (headers: HttpHeaders) => Origin

/**
 * The headers of a message, with the methods of the standard `Headers`. Names may have any case. Values are byte strings, with one
 * character per byte: use `encodeHeaderValue` for other text. Order, case and repeated headers are preserved on the wire.
 *
 * An edit throws a TypeError for an invalid name or value, and for a header that only the gateway sets, such as Content-Length. When
 * received headers are copied into another message, those are omitted.
 *
 * @example
 * const headers = new HttpHeaders({ 'Cache-Control': 'no-store' })
 * headers.append('Vary', 'Origin')
 */
export class HttpHeaders {
  #source: string | HeaderStore
  #isReadonly = false
  #origin: Origin = 'checked'

  static {
    originOf = (headers) => headers.#origin
    create = (source, access, origin = 'checked') => {
      const headers = new HttpHeaders()
      headers.#source = source
      headers.#origin = origin
      headers.#isReadonly = access === 'read'
      return headers
    }
  }

  constructor(headers?: HeadersInput) {
    this.#source = headers === undefined ? '' : toLines(headers)
  }

  /** Restores headers from the result of `serialize`. Throws a TypeError for other text. */
  static deserialize(text: string): HttpHeaders {
    if (text.replaceAll(LINE, '') !== '')
      throw new TypeError('the text is not the result of serialize(): use new HttpHeaders()')
    return create(text, 'write')
  }

  /** Returns a value, or null. Repeated headers are joined by `, `, and cookies by `; `. */
  get(name: string): string | null {
    const source = this.#source
    const key = name.toLowerCase()
    return (typeof source === 'string' ? findValue(source, key) : source.get(key)) ?? null
  }

  /** Whether there is a header of this name. */
  has(name: string): boolean {
    return this.get(name) !== null
  }

  /** Replaces all headers of this name. */
  set(name: string, value: string): void {
    const line = formatLine(name, value)
    this.#remove([name.toLowerCase()])
    this.#add(line)
  }

  /** Adds a header, and keeps others of this name. */
  append(name: string, value: string): void {
    this.#add(formatLine(name, value))
  }

  /** Removes all headers of this name. */
  delete(name: string): void {
    checkName(name)
    this.#remove([name.toLowerCase()])
  }

  /** Returns the value of each Set-Cookie header. */
  getSetCookie(): string[] {
    return this.pick(['set-cookie'])
      .rawEntries()
      .map(([, value]) => value)
  }

  /** Calls a function for each of `entries`. */
  forEach(visit: (value: string, name: string, headers: ReadonlyHeaders) => void): void {
    for (const [name, value] of this) visit(value, name, this)
  }

  /** Iterates over lower-case names in alphabetical order, with their values. Repeated headers are joined, except Set-Cookie. */
  entries(): IterableIterator<[name: string, value: string]> {
    const entries: [string, string][] = []
    const sorted = this.rawEntries()
      .map(([name, value]) => [name.toLowerCase(), value] as const)
      .toSorted(([a], [b]) => Number(a > b) - Number(a < b))
    for (const [name, value] of sorted) {
      const last = entries.at(-1)
      if (last?.[0] === name && name !== 'set-cookie') last[1] += fieldSeparator(name) + value
      else entries.push([name, value])
    }
    return entries.values()
  }

  /** Iterates over the names of `entries`. */
  keys(): IterableIterator<string> {
    return Array.from(this, ([name]) => name).values()
  }

  /** Iterates over the values of `entries`. */
  values(): IterableIterator<string> {
    return Array.from(this, ([, value]) => value).values()
  }

  /** The same as `entries`. */
  [Symbol.iterator](): IterableIterator<[name: string, value: string]> {
    return this.entries()
  }

  /** Whether there are no headers. */
  get isEmpty(): boolean {
    return this.serialize() === ''
  }

  /** Returns each header as it is on the wire: in order, with the case of its name, and not joined. */
  rawEntries(): [name: string, value: string][] {
    const lines = this.serialize()
    const entries: [string, string][] = []
    for (let at = 0; at < lines.length; at = nextLine(lines, at)) {
      const colon = lines.indexOf(':', at)
      entries.push([lines.slice(at, colon), valueAfter(lines, colon)])
    }
    return entries
  }

  /** Returns the names of `rawEntries`. */
  rawNames(): string[] {
    const lines = this.serialize()
    const names: string[] = []
    for (let at = 0; at < lines.length; at = nextLine(lines, at))
      names.push(lines.slice(at, lines.indexOf(':', at)))
    return names
  }

  /** Whether there is a header with one of these names. */
  hasAny(names: readonly string[]): boolean {
    const lines = this.serialize()
    return without(lines, lowerCased(names)).length < lines.length
  }

  /** Adds several headers. An `HttpHeaders` is not validated again, so create constant ones once, in `setup`. */
  appendAll(headers: HeadersInput): void {
    this.#add(toLines(headers))
  }

  /** Removes all headers of these names. Unlike `delete`, it accepts any name, so the list may come from outside. */
  deleteAll(names: readonly string[]): void {
    this.#remove(lowerCased(names))
  }

  /** Returns a copy with more headers at the end. */
  concat(...others: readonly HeadersInput[]): HttpHeaders {
    let lines = this.serialize()
    for (const other of others) lines += toLines(other)
    return create(lines, 'write', this.#origin)
  }

  /** Returns a copy without the headers of these names. */
  omit(names: readonly string[]): HttpHeaders {
    return create(without(this.serialize(), lowerCased(names)), 'write', this.#origin)
  }

  /** Returns a copy with only the headers of these names. */
  pick(names: readonly string[]): HttpHeaders {
    const [lines, keys] = [this.serialize(), lowerCased(names)]
    let kept = ''
    for (let at = 0; at < lines.length; at = nextLine(lines, at)) {
      if (keys.some((key) => isNamed(lines, at, key))) kept += lines.slice(at, nextLine(lines, at))
    }
    return create(kept, 'write', this.#origin)
  }

  /** Returns an opaque byte string, to store, compare or hash the headers. `HttpHeaders.deserialize` restores them. */
  serialize(): string {
    const source = this.#source
    return typeof source === 'string' ? source : source.lines()
  }

  #add(lines: string): void {
    const source = this.#editableSource()
    if (typeof source === 'string') this.#source = source + lines
    else source.add?.(lines)
  }

  #remove(names: readonly string[]): void {
    const source = this.#editableSource()
    if (typeof source === 'string') this.#source = without(source, names)
    else source.remove?.(names)
  }

  #editableSource(): string | HeaderStore {
    if (!this.#isReadonly) return this.#source
    throw new TypeError(
      'these headers are read-only: edit request.headers, response.headers, or a copy from new HttpHeaders(headers)',
    )
  }
}

/** An empty, read-only set of headers. */
export const NO_HEADERS: ReadonlyHeaders = create('', 'read')

/** Encodes any text as a header value: as UTF-8, with one character per byte, and with spaces in place of control characters. */
export function encodeHeaderValue(text: string): string {
  if (PLAIN.test(text)) return text
  // oxlint-disable-next-line no-control-regex -- those are what must not be in it
  return Buffer.from(text.replace(/[\x00-\x1f\x7f]/g, ' ')).toString('latin1')
}

/** Whether a plugin may set a header of this name: it is valid, and not one that only the gateway sets. */
export function maySetHeader(name: string): boolean {
  return TOKEN.test(name) && isEditable(name)
}

/** Returns a function that reads the headers, with `undefined` for a missing one. */
export function headerReader(headers: ReadonlyHeaders): (name: string) => string | undefined {
  return (name) => headers.get(name) ?? undefined
}

/** Wraps header lines that the gateway has checked or written. The result is read-only. */
export function fromLines(lines: string): ReadonlyHeaders {
  return lines === '' ? NO_HEADERS : create(lines, 'read')
}

/** Like `fromLines`, for the lines of a message as it was received. */
export function fromReceivedLines(lines: string): ReadonlyHeaders {
  return create(lines, 'read', 'received')
}

/** Returns headers that show the current state of a message, and edit it if the store can. */
export function createView(store: HeaderStore): HttpHeaders {
  return create(store, store.add === undefined ? 'read' : 'write', 'received')
}

/** Returns header lines, each with its CRLF. Throws a TypeError for an invalid header. */
export function toLines(headers: HeadersInput): string {
  if (headers instanceof HttpHeaders)
    return originOf(headers) === 'checked'
      ? headers.serialize()
      : without(headers.serialize(), GATEWAY_FIELDS)
  if (typeof headers !== 'object')
    throw new TypeError("headers must be an object, such as { 'Cache-Control': 'no-store' }")
  let lines = ''
  for (const [name, value] of Symbol.iterator in headers ? headers : Object.entries(headers))
    if (value !== undefined && value !== null) lines += formatLine(name, value)
  return lines
}

/** Returns a header of these lines by its lower-case name. Repeated headers are joined. */
export function findValue(lines: string, name: string): string | undefined {
  let found: string | undefined
  for (let at = 0; at < lines.length; at = nextLine(lines, at)) {
    if (!isNamed(lines, at, name)) continue
    const value = valueAfter(lines, at + name.length)
    found = found === undefined ? value : found + fieldSeparator(name) + value
  }
  return found
}

/** Returns the same list if it is in lower case already, because the result of removing a list is cached by it. */
export function lowerCased(names: readonly string[]): readonly string[] {
  for (const name of names)
    if (name !== name.toLowerCase()) return names.map((each) => each.toLowerCase())
  return names
}

/** RFC 9110 5.1. */
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
const PLAIN = /^[\x20-\x7e]*$/
/** Fetch Standard, "header value". */
// oxlint-disable-next-line no-control-regex -- NUL must not be in it
const NOT_IN_VALUE = /[\0\r\n\u0100-\uffff]/
const LINE = /[^\r\n:]+:[^\r\n]*\r\n/gy
const COLON = 58

/** Plugins set the same few names for each request. */
const VALID_NAMES = new Set<string>()
const VALID_NAMES_MAX = 256

function formatLine(name: string, value: string): string {
  checkName(name)
  // The message omits the value, which may be a credential.
  if (NOT_IN_VALUE.test(value))
    throw new TypeError(
      `the value of the header ${name} contains CR, LF, NUL or a character above 255: encode it with encodeHeaderValue()`,
    )
  return `${name}: ${value}\r\n`
}

function checkName(name: string): void {
  if (VALID_NAMES.has(name)) return
  if (!TOKEN.test(name))
    throw new TypeError(
      `${JSON.stringify(name)} is not a valid header name: use letters, digits and hyphens`,
    )
  if (!isEditable(name))
    throw new TypeError(`only the gateway sets the header ${name}: ${remedyFor(name)}`)
  if (VALID_NAMES.size < VALID_NAMES_MAX) VALID_NAMES.add(name)
}

function remedyFor(name: string): string {
  if (/^host$/i.test(name)) return 'set `hostHeader` of the upstream instead'
  if (/^content-length$/i.test(name)) return 'omit it, and the gateway derives it from the body'
  return 'omit it, because it describes one connection'
}

function nextLine(lines: string, at: number): number {
  return lines.indexOf('\n', at) + 1
}

/** Nearly all lines differ in the length of their name. */
function isNamed(lines: string, at: number, name: string): boolean {
  const end = at + name.length
  return lines.charCodeAt(end) === COLON && lines.slice(at, end).toLowerCase() === name
}

/** `trim` would also remove the byte 0xA0, which ends many characters in UTF-8. */
function valueAfter(lines: string, colon: number): string {
  let from = colon + 1
  let to = lines.indexOf('\n', colon) - 1
  while (from < to && isBlank(lines.charCodeAt(from))) from++
  while (to > from && isBlank(lines.charCodeAt(to - 1))) to--
  return lines.slice(from, to)
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9
}
