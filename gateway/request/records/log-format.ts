import { lazy } from '#shared/base/lazy.ts'
import { RECORD_TEXT_CHARS_MAX } from '#shared/base/bounds.ts'
import { recordFields, type FieldType, type FieldValue } from '#shared/records/access-record.ts'
import { suggest } from '#shared/text/suggest.ts'
import { encodePart, type Part, type RecordLines } from './record-lines.ts'
import {
  connectionOutcome,
  type ConnectionRecord,
  type NewRecord,
  type RecordedRequest,
  type Timing,
} from './request-record.ts'
import type { RecordOrigin } from './settings.ts'

const COMMON = '{client} - {consumer} [{clfTime}] "{requestLine}" {status} {responseBytes}'

/** Templates of the named formats. */
const NAMED = new Map([
  ['common', COMMON],
  ['combined', `${COMMON} "{referer}" "{userAgent}"`],
])

/** A piece of a line: fixed text, followed by a value. */
type Piece = {
  readonly text: Part
  readonly type: FieldType | 'clfTime' | 'requestLine' | 'header' | 'end'
  /** Of the field or the header. */
  readonly name: string
  readonly unset: FieldValue
}

type Headers = Pick<RecordedRequest['exchange'], 'header'>

/** The fields of a request. docs/reference/access-records.md lists them. */
const requestFields = lazy(() => recordFields().filter(({ name }) => name !== 'stream'))

/** What a template can contain, besides headers. */
const placeholders = lazy((): readonly Omit<Piece, 'text'>[] => [
  ...requestFields(),
  { name: 'clfTime', type: 'clfTime', unset: null },
  { name: 'requestLine', type: 'requestLine', unset: null },
])

/** One object per line, always with the same fields. The first one is the time, which needs its quotes here. */
const jsonPieces = lazy((): readonly Piece[] => [
  ...requestFields().map((field, at) =>
    encodePiece(at === 0 ? `{"${field.name}":"` : `${at === 1 ? '"' : ''},"${field.name}":`, field),
  ),
  encodeEnd('}'),
])

const NOTHING = encodePart('-')
const UTC = encodePart('Z')

/** Writes the lines of the access log. */
export class LogFormat {
  readonly isJson: boolean
  readonly #pieces: readonly Piece[]
  readonly #moments = new Moments()

  /** `format` is `json`, another named format, or a valid template. */
  constructor(format: string) {
    this.isJson = format === 'json'
    const read = this.isJson ? jsonPieces() : readTemplate(NAMED.get(format) ?? format)
    this.#pieces = typeof read === 'string' ? [] : read
  }

  writeRequest(lines: RecordLines, record: NewRecord, exchange: Headers): void {
    for (const { text, type, name, unset } of this.#pieces) {
      lines.fixed(text)
      if (type === 'end') return
      if (type === 'header') showText(lines, exchange.header(name) ?? null)
      else if (type === 'requestLine') showText(lines, requestLine(record))
      else if (type === 'clfTime') this.#moments.clf(lines, record.time)
      else this.#writeValue(lines, type, record[name] ?? unset)
    }
  }

  /** Copies the headers that the format shows, for a line that is written later. */
  copyHeaders(exchange: Headers): Headers {
    const shown = this.#pieces.filter(({ type }) => type === 'header')
    const values = new Map(shown.map(({ name }) => [name, exchange.header(name)]))
    return { header: (name) => values.get(name) }
  }

  /** Writes JSON. There are far fewer connections than requests, so `JSON.stringify` is fast enough. */
  writeConnection(
    lines: RecordLines,
    connection: ConnectionRecord,
    { gateway, group }: RecordOrigin,
    { startedAtMs, durationMs }: Timing,
  ): void {
    const { client, stream, port, serverName, code, upstream, target } = connection
    const { attempts, reason, revision, receivedBytes, sentBytes } = connection
    const time = new Date(startedAtMs)
    const head = { time, gateway, group, client, protocol: 'TCP', stream, port }
    const result = { serverName, outcome: connectionOutcome(code), code, reason, revision }
    const rest = { ...result, upstream, target, attempts, receivedBytes, sentBytes }
    lines.text(`${JSON.stringify({ ...head, ...rest }).slice(0, -1)},"durationMs":`)
    lines.millis(durationMs)
    lines.plain('}\n')
  }

  #writeValue(lines: RecordLines, type: FieldType, value: FieldValue): void {
    if (typeof value !== 'number') {
      if (this.isJson) lines.quoted(value)
      else showText(lines, value)
    } else if (type === 'millis') {
      lines.millis(value)
    } else if (type === 'time') {
      this.#moments.iso(lines, value)
      lines.fixed(UTC)
    } else if (type === 'count' || value === 0) {
      lines.integer(value)
    } else {
      lines.plain(`${value}`)
    }
  }
}

/** Returns the error in a format, or null. */
export function faultOfFormat(format: string): string | null {
  if (format === 'json' || NAMED.has(format)) return null
  const read = readTemplate(format)
  if (typeof read === 'string') return read
  return read.length > 1
    ? null
    : 'must be json, common, combined, or a template with at least one {field}'
}

/** Returns the pieces in order, or the error. */
function readTemplate(template: string): readonly Piece[] | string {
  // Texts and names alternate.
  const parts = template.split(/\{([^{}]*)\}/)
  const pieces: Piece[] = []
  for (let at = 1; at < parts.length; at += 2) {
    const name = parts[at] ?? ''
    const header = /^header\.([!#$%&'*+.^_`|~0-9A-Za-z-]+)$/.exec(name)?.[1]?.toLowerCase()
    const value =
      header === undefined
        ? placeholders().find((each) => each.name === name)
        : ({ type: 'header', name: header, unset: null } as const)
    if (value === undefined) {
      const meant = suggest(
        name,
        placeholders().map((each) => each.name),
      )
      return `has no field {${name}}${meant === null ? '' : `, did you mean {${meant}}?`}`
    }
    pieces.push(encodePiece(parts[at - 1] ?? '', value))
  }
  return parts.some((part) => /[{}\r\n]/.test(part))
    ? 'must be one line, with braces only around field names'
    : [...pieces, encodeEnd(parts.at(-1) ?? '')]
}

function encodePiece(text: string, { type, name, unset }: Omit<Piece, 'text'>): Piece {
  return { text: encodePart(text), type, name, unset }
}

function encodeEnd(text: string): Piece {
  return encodePiece(`${text}\n`, { type: 'end', name: '', unset: null })
}

function requestLine({ method, path, query, protocol }: NewRecord): string {
  return method === '' ? '' : `${method} ${path}${query === '' ? '' : `?${query}`} ${protocol}`
}

// Characters that could end a line or a quoted text, backslashes, and everything except ASCII.
const UNSAFE = /[^\x20-\x21\x23-\x5b\x5d-\x7e]/g
const SAFE = /^[\x20-\x21\x23-\x5b\x5d-\x7e]*$/

/** Writes a text, escaped so that client data can never look like another field or another line. */
function showText(lines: RecordLines, text: string | null): void {
  if (text === null || text === '') {
    lines.fixed(NOTHING)
    return
  }
  const cut = text.length > RECORD_TEXT_CHARS_MAX ? text.slice(0, RECORD_TEXT_CHARS_MAX) : text
  lines.plain(SAFE.test(cut) ? cut : cut.replaceAll(UNSAFE, escaped))
}

function escaped(char: string): string {
  const code = char.charCodeAt(0)
  const hex = code.toString(16).toUpperCase()
  return code < 256 ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`
}

const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

/** Formats times. The part that all requests of a second share is formatted once. */
export class Moments {
  #second = Number.NaN
  #iso = encodePart('')
  #clf = encodePart('')

  /** Writes `2026-01-31T12:00:00.123` in UTC. The caller adds the `Z`. */
  iso(lines: RecordLines, ms: number): void {
    this.#toSecond(ms)
    lines.fixed(this.#iso)
    lines.digits(Math.trunc(ms) - this.#second * 1_000, 3)
  }

  /** Writes a time in the Common Log Format, in UTC: `31/Jan/2026:12:00:00 +0000`. */
  clf(lines: RecordLines, ms: number): void {
    this.#toSecond(ms)
    lines.fixed(this.#clf)
  }

  #toSecond(ms: number): void {
    const second = Math.floor(ms / 1_000)
    if (second === this.#second) return
    this.#second = second
    const iso = new Date(second * 1_000).toISOString()
    this.#iso = encodePart(iso.slice(0, 20))
    const [year = '', month = '', day = ''] = iso.slice(0, 10).split('-')
    const time = iso.slice(11, 19)
    this.#clf = encodePart(`${day}/${MONTHS[Number(month) - 1]}/${year}:${time} +0000`)
  }
}
