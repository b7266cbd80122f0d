import { RECORD_TEXT_CHARS_MAX } from '../../../shared/limits.ts'
import { suggest } from '../../../shared/text/suggest.ts'
import { recordedQuery, recordedReferer } from './masks.ts'
import {
  recordedOperation,
  recordedStatus,
  recordedTraceId,
  type Recorded,
  type RecordFormat,
} from './record-format.ts'
import { partOf, type Part, type RecordLines } from './record-lines.ts'
import type { QueryForm, RecordSettings } from './settings.ts'
import { Moments, type Timing } from './timing.ts'

const COMMON = '{client} - {consumer} [{clfTime}] "{requestLine}" {status} {responseBytes}'

/** Templates of the named formats. */
const NAMED: Readonly<Record<string, string>> = {
  common: COMMON,
  combined: `${COMMON} "{referer}" "{userAgent}"`,
}

/** The data that fields read. */
type Source = {
  readonly context: Recorded
  readonly timing: Timing
  readonly moments: Moments
  readonly settings: Pick<RecordSettings, 'gateway' | 'query'>
}

/** Writes a text of a request in the way of a format. */
type WriteText = (lines: RecordLines, text: string | null | undefined) => void

/** Writes one value. */
type Field = (lines: RecordLines, source: Source, write: WriteText) => void

/** The fields of a record, in the order of the JSON format, which has all but the last two. */
const FIELDS: Readonly<Record<string, Field>> = {
  time: (lines, { moments, timing }) => {
    moments.iso(lines, timing.startedAtMs)
    lines.plain('Z')
  },
  gateway: (lines, { settings }, write) => write(lines, settings.gateway),
  requestId: (lines, { context }, write) => write(lines, context.requestId),
  traceId: (lines, { context }, write) => write(lines, recordedTraceId(context)),
  client: (lines, { context }, write) => write(lines, context.exchange.clientAddress),
  consumer: (lines, { context }, write) => write(lines, context.shown?.consumer?.name),
  credential: (lines, { context }, write) => write(lines, context.shown?.credential),
  method: (lines, { context }, write) => write(lines, context.exchange.method),
  scheme: (lines, { context }, write) => write(lines, context.exchange.isTls ? 'https' : 'http'),
  host: (lines, { context }, write) => write(lines, context.exchange.host),
  path: (lines, { context }, write) => write(lines, context.exchange.path),
  query: (lines, { context, settings }, write) =>
    write(lines, recordedQuery(context.exchange.query, settings.query)),
  protocol: (lines, { context }, write) => write(lines, context.exchange.protocol),
  status: (lines, { context }) => lines.integer(recordedStatus(context)),
  code: (lines, { context }, write) => write(lines, context.code),
  api: (lines, { context }, write) => write(lines, context.route?.api),
  route: (lines, { context }, write) => write(lines, context.route?.id),
  upstream: (lines, { context }, write) =>
    write(lines, context.model?.upstreamKey ?? context.route?.upstreamKey),
  target: (lines, { context }, write) => write(lines, context.target),
  attempts: (lines, { context }) => lines.integer(context.attempts),
  requestBytes: (lines, { context }) => lines.integer(context.requestBytes),
  responseBytes: (lines, { context }) => lines.integer(context.responseBytes),
  durationMs: (lines, { timing }) => lines.millis(timing.durationMs),
  upstreamMs: (lines, { context }, write) =>
    context.upstreamMs === null ? write(lines, null) : lines.millis(context.upstreamMs),
  referer: (lines, { context, settings }, write) =>
    write(lines, refererOf(context, settings.query)),
  userAgent: (lines, { context }, write) => write(lines, context.exchange.header('user-agent')),
  cache: (lines, { context }, write) => write(lines, context.cache?.outcome),
  notStored: (lines, { context }, write) => write(lines, context.cache?.reason),
  operation: (lines, { context }, write) => write(lines, recordedOperation(context)),
  model: (lines, { context }, write) => write(lines, context.model?.name),
  providerModel: (lines, { context }, write) => write(lines, context.model?.providerModel),
  team: (lines, { context }, write) => write(lines, context.model?.team),
  inputTokens: (lines, { context }) => lines.integer(context.model?.inputTokens ?? 0),
  outputTokens: (lines, { context }) => lines.integer(context.model?.outputTokens ?? 0),
  firstTokenMs: (lines, { context }, write) => {
    const ms = context.model?.firstTokenMs ?? null
    return ms === null ? write(lines, null) : lines.millis(ms)
  },
  cost: (lines, { context }) => lines.plain(context.model === null ? '0' : `${context.model.cost}`),
  clfTime: (lines, { moments, timing }) => moments.clf(lines, timing.startedAtMs),
  requestLine: (lines, { context, settings }, write) =>
    write(lines, requestLine(context, settings.query)),
}

/** A piece of a template: text, followed by a field. */
type Piece = { readonly text: string; readonly field: Field | null }

const LINE_END = partOf('\n')
const NOTHING = partOf('-')

/** Returns the error in a format, or null. */
export function faultOfFormat(format: string): string | null {
  if (format === 'json' || format in NAMED) return null
  const read = readTemplate(format)
  if (typeof read === 'string') return read
  return read.some(({ field }) => field !== null)
    ? null
    : 'must be json, common, combined, or a template with at least one {field}'
}

/** Compiles `json`, another named format, or a template, which must be valid. */
export function recordFormat(settings: RecordSettings): RecordFormat {
  const isJson = settings.format === 'json'
  const read = isJson ? JSON_PIECES : readTemplate(NAMED[settings.format] ?? settings.format)
  const write: WriteText = isJson ? quoted : shown
  const moments = new Moments()
  const pieces = (typeof read === 'string' ? [] : read).map(
    ({ text, field }): readonly [Part, Field | null] => [partOf(text), field],
  )
  return (lines, context, timing) => {
    const source = { context, timing, moments, settings }
    for (const [part, field] of pieces) {
      lines.fixed(part)
      field?.(lines, source, write)
    }
    lines.fixed(LINE_END)
  }
}

const TEMPLATES_ONLY = ['clfTime', 'requestLine']

/** One object a line, always with the same fields. docs/reference/access-records.md lists them. The time needs its quotes here. */
const JSON_PIECES: readonly Piece[] = [
  ...Object.entries(FIELDS)
    .filter(([name]) => !TEMPLATES_ONLY.includes(name))
    .map(([name, field], at) => ({
      text: at === 0 ? `{"${name}":"` : `${at === 1 ? '"' : ''},"${name}":`,
      field,
    })),
  { text: '}', field: null },
]

/** Returns the pieces in order, or the error. */
function readTemplate(template: string): readonly Piece[] | string {
  const pieces: Piece[] = []
  let rest = 0
  for (const found of template.matchAll(/\{([^{}]*)\}/g)) {
    const name = found[1] ?? ''
    const field = fieldOf(name)
    if (field === null) {
      const meant = suggest(name, Object.keys(FIELDS))
      return `has no field {${name}}${meant === null ? '' : `, did you mean {${meant}}?`}`
    }
    pieces.push({ text: template.slice(rest, found.index), field })
    rest = found.index + found[0].length
  }
  pieces.push({ text: template.slice(rest), field: null })
  const isBroken = pieces.some(({ text }) => /[{}\r\n]/.test(text))
  return isBroken ? 'must be one line, with braces around names of fields only' : pieces
}

function fieldOf(name: string): Field | null {
  const header = /^header\.([!#$%&'*+.^_`|~0-9A-Za-z-]+)$/.exec(name)?.[1]?.toLowerCase()
  if (header !== undefined) {
    return (lines, { context }, write) => write(lines, context.exchange.header(header))
  }
  return Object.hasOwn(FIELDS, name) ? (FIELDS[name] ?? null) : null
}

function refererOf({ exchange }: Recorded, form: QueryForm): string | null {
  const referer = exchange.header('referer')
  return referer === undefined ? null : recordedReferer(referer, form)
}

function requestLine({ exchange }: Recorded, form: QueryForm): string {
  if (exchange.method === '') return ''
  const query = recordedQuery(exchange.query, form)
  return `${exchange.method} ${exchange.path}${query === '' ? '' : `?${query}`} ${exchange.protocol}`
}

// Characters that could end a line or a quoted text, backslashes, and everything except ASCII.
const UNSAFE = /[^\x20-\x21\x23-\x5b\x5d-\x7e]/g
const SAFE = /^[\x20-\x21\x23-\x5b\x5d-\x7e]*$/

function quoted(lines: RecordLines, text: string | null | undefined): void {
  lines.quoted(text ?? null)
}

/** Writes a text, escaped so that client data can never look like another field or another line. */
function shown(lines: RecordLines, text: string | null | undefined): void {
  if (text === null || text === undefined || text === '') {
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
