import { z } from 'zod'
import { isNetwork } from '#shared/addresses/networks.ts'
import { parseDuration } from '#shared/text/duration.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { suggest } from '#shared/text/suggest.ts'
import type { Hop } from '#shared/records/hop.ts'
import { GROUP_FIELDS, STORED_FIELDS, type Filter, type Selection } from '../store/traffic-query.ts'

const FILTER_FIELDS = STORED_FIELDS.map(({ name }) => name).filter((name) => name !== 'time')
const FILTER_CHARS_MAX = 2_048
const HOUR_MS = 3_600_000

/** Aliases for field names. */
const OTHER_WORDS: Readonly<Record<string, string>> = {
  key: 'credential',
  address: 'client',
  ip: 'client',
  agent: 'userAgent',
}

/** An ISO time, or a time before now such as `-90s`, `-15m`, `-1h` or `-7d`. */
export const momentSchema = z
  .string()
  .refine(
    (text) => parseTime(text.trim(), 0) !== null,
    'must be a time such as 2026-01-31T12:00:00Z or -1h',
  )

/** A filter: see `parseFilter`. */
export const filterSchema = z.string().transform((text, context) => {
  const filter = text.length > FILTER_CHARS_MAX ? 'is too long' : parseFilter(text)
  if (typeof filter !== 'string') return filter
  context.addIssue(filter)
  return z.NEVER
})

/** The fields to group by, separated by commas. */
export const groupsSchema = z.string().transform((text, context) => {
  const names = [...new Set(text.split(','))].filter((name) => name !== '')
  for (const name of names)
    if (!GROUP_FIELDS.includes(name)) context.addIssue(unknown(name, GROUP_FIELDS))
  return names
})

/** Converts what `momentSchema` has accepted to milliseconds since 1970. Null if it was not given. */
export function parseMoment(text: string | undefined, nowMs: number): number | null {
  return text === undefined ? null : parseTime(text.trim(), nowMs)
}

/** Returns which records a call is about. Without a time, the last hour. Throws INVALID_REQUEST. */
export function buildSelection(
  query: {
    readonly from?: string | undefined
    readonly to?: string | undefined
    readonly filter: readonly Filter[]
  },
  nowMs: number,
): Omit<Selection, 'apis'> {
  const toMs = parseMoment(query.to, nowMs) ?? nowMs
  const fromMs = parseMoment(query.from, nowMs) ?? toMs - HOUR_MS
  if (fromMs < toMs) return { fromMs, toMs, filters: query.filter }
  const issues = [{ path: 'from', message: 'must be before `to`' }]
  throw new RaftwayError('INVALID_REQUEST', 'The request is not valid: from must be before `to`.', {
    issues,
  })
}

/** The fields that describe a call as a whole. The others, such as `api` or `cost`, may have a value in only one of its records. */
const CALL_FIELDS = new Set([
  ...'method path status grpcStatus outcome durationMs client country userAgent'.split(' '),
  'callerService',
  'calledService',
])

/** With a filter for one of these, the record that counts a call may not match. Then its other records must not be left out. */
const RECORD_SELECTORS = new Set(['requestId', 'traceId', 'api', 'route', 'gateway'])

/** Adds the filters that select one record for each call between services. Lists, totals and exports all use it, so they agree. */
export function withoutRepeats(selection: Selection, by: readonly string[] = []): Selection {
  const { filters, apis } = selection
  const wanted = filters
    .filter((filter) => !filter.isNot && !(filter.type === 'equals' && filter.value === null))
    .map(({ field }) => field)
  const isAboutHops = by.includes('hop') || filters.some(({ field }) => field === 'hop')
  if (apis !== null || isAboutHops || wanted.some((field) => RECORD_SELECTORS.has(field)))
    return selection
  // A call through a route belongs to two APIs: that of the caller, and that of the service.
  const isPerApi = [...by, ...wanted].some((field) => !CALL_FIELDS.has(field))
  const repeats: Hop[] = isPerApi ? ['forwarded', 'returned'] : ['forwarded', 'returned', 'routed']
  const added = repeats.map((value): Filter => ({
    field: 'hop',
    isNot: true,
    type: 'equals',
    value,
  }))
  return { ...selection, filters: [...filters, ...added] }
}

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(Z|[+ -]\d\d:?\d\d)?)?$/i

/** Returns null if the text is not a time. A time without an offset is in UTC. */
function parseTime(text: string, nowMs: number): number | null {
  const agoMs = text.startsWith('-') ? parseDuration(text.slice(1)) : null
  if (agoMs !== null) return Math.max(0, nowMs - agoMs)
  const [found, day = '', time = '00:00', offset = 'Z'] = TIME.exec(text) ?? []
  // In a query, an unescaped plus sign is a space.
  const ms =
    found === undefined ? Number.NaN : Date.parse(`${day}T${time}${offset.replace(' ', '+')}`)
  return Number.isNaN(ms) || ms < 0 ? null : ms
}

/**
 * Parses `name:value`. Returns an error message as a string. `!name:value` negates the condition. In texts, `*` stands for any
 * characters. Numbers take `404`, `5xx`, `400-499`, `>=500` and `<=500`. A client can be a network.
 */
export function parseFilter(text: string): Filter | string {
  const isNot = text.startsWith('!')
  const colon = text.indexOf(':')
  const name = text.slice(isNot ? 1 : 0, Math.max(0, colon))
  if (colon === -1) return `must be name:value, such as status:404, not "${text.slice(0, 64)}"`
  const field = FILTER_FIELDS.find((known) => known === name)
  if (field === undefined) return unknown(name, FILTER_FIELDS)
  const value = text.slice(colon + 1)
  if (value === '') return { field, isNot, type: 'equals', value: null }
  if (STORED_FIELDS.some((each) => each.name === field && each.type !== 'text')) {
    const range = parseRange(value)
    return range === null
      ? `${name} must be a number or a range, such as 404, 5xx, 400-499 or >=500`
      : { field, isNot, ...range }
  }
  if (field === 'client' && value.includes('/')) {
    if (isNetwork(value)) return { field, isNot, type: 'within', network: value }
    return 'client must be an address or a network, such as 10.0.0.0/8'
  }
  if (value.includes('*')) return { field, isNot, type: 'matches', pattern: value }
  return { field, isNot, type: 'equals', value }
}

type NumberCondition =
  | { readonly type: 'equals'; readonly value: number }
  | { readonly type: 'between'; readonly from: number | null; readonly to: number | null }

function parseRange(text: string): NumberCondition | null {
  const number = String.raw`(\d{1,15}(?:\.\d{1,6})?)`
  const [, one] = new RegExp(`^${number}$`).exec(text) ?? []
  if (one !== undefined) return { type: 'equals', value: Number(one) }
  const [, hundreds] = /^([1-5])xx$/i.exec(text) ?? []
  if (hundreds !== undefined) {
    const from = Number(hundreds) * 100
    return { type: 'between', from, to: from + 99 }
  }
  const [, low, high] = new RegExp(`^${number}-${number}$`).exec(text) ?? []
  if (low !== undefined) return { type: 'between', from: Number(low), to: Number(high) }
  const [, least] = new RegExp(`^>=${number}$`).exec(text) ?? []
  if (least !== undefined) return { type: 'between', from: Number(least), to: null }
  const [, most] = new RegExp(`^<=${number}$`).exec(text) ?? []
  return most === undefined ? null : { type: 'between', from: null, to: Number(most) }
}

function unknown(name: string, known: readonly string[]): string {
  const other = Object.hasOwn(OTHER_WORDS, name) ? OTHER_WORDS[name] : suggest(name, known)
  const hint =
    other === null || other === undefined ? `use ${known.join(', ')}` : `did you mean ${other}?`
  return `"${name.slice(0, 64)}" is not a record field: ${hint}`
}
