import { parseAddress } from 'raftway/http'
import type { ValidationRun } from './run.ts'

/** Longer strings match no format. The expressions below take linear time. */
const TEXT_CHARS_MAX = 64 * 1024

type TextFormat = { readonly words: string; readonly test: (text: string) => boolean }

const HOST_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i
const URI_TEXT =
  /^(?:[\w.~:/?[\]@!$&'()*+,;=-]|%[\da-f]{2})*(?:#(?:[\w.~:/?@!$&'()*+,;=-]|%[\da-f]{2})*)?$/i
const SCHEME = /^[a-z][a-z0-9+.-]*:/i
const LOCAL_PART = /^[\w!#$%&'*+/=?^`{|}~-]+(?:\.[\w!#$%&'*+/=?^`{|}~-]+)*$/

const TEXTS: Readonly<Record<string, TextFormat>> = {
  date: { words: 'a date such as 2030-01-31', test: isDate },
  time: { words: 'a time such as 12:30:00Z', test: isTime },
  'date-time': { words: 'a time such as 2030-01-31T12:30:00Z', test: isDateTime },
  duration: { words: 'a duration such as P1DT12H', test: isDuration },
  email: { words: 'an e-mail address', test: isEmail },
  'idn-email': { words: 'an e-mail address', test: (text) => isEmail(inAscii(text)) },
  hostname: { words: 'a host name', test: isHost },
  'idn-hostname': { words: 'a host name', test: (text) => isHost(inAscii(text)) },
  ipv4: {
    words: 'an IPv4 address',
    test: (text) => !text.includes(':') && parseAddress(text) !== null,
  },
  ipv6: {
    words: 'an IPv6 address',
    test: (text) => text.includes(':') && parseAddress(text) !== null,
  },
  uri: {
    words: 'a URL such as https://example.com/a',
    test: (text) => SCHEME.test(text) && URI_TEXT.test(text),
  },
  'uri-reference': { words: 'a URL or a part of one', test: (text) => URI_TEXT.test(text) },
  iri: {
    words: 'a URL such as https://example.com/a',
    test: (text) => SCHEME.test(text) && URI_TEXT.test(inAscii(text)),
  },
  'iri-reference': {
    words: 'a URL or a part of one',
    test: (text) => URI_TEXT.test(inAscii(text)),
  },
  'uri-template': {
    words: 'a URL template such as /a/{id}',
    test: (text) => /^(?:[^\s"'<>\\^`{|}]|\{[^{}]+\})*$/.test(text),
  },
  uuid: {
    words: 'a UUID',
    test: (text) => /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text),
  },
  'json-pointer': {
    words: 'a JSON Pointer such as /a/0',
    test: (text) => /^(?:\/(?:[^~/]|~[01])*)*$/.test(text),
  },
  'relative-json-pointer': {
    words: 'a relative JSON Pointer such as 1/a',
    test: (text) => /^(?:0|[1-9]\d*)(?:#|(?:\/(?:[^~/]|~[01])*)*)$/.test(text),
  },
  regex: { words: 'a regular expression', test: isExpression },
}

const INTEGER_BITS: ReadonlyMap<string, number> = new Map([
  ['int32', 32],
  ['int64', 64],
])

/** Whether a value has a format. An unknown format allows every value. */
export function hasFormat(value: unknown, name: string, run: ValidationRun): boolean {
  if (typeof value === 'number') {
    const bits = INTEGER_BITS.get(name)
    if (bits === undefined || (bits === 64 && value === 2 ** 63 && run.hasRoundedInt64()))
      return true
    return Number.isInteger(value) && value >= -(2 ** (bits - 1)) && value < 2 ** (bits - 1)
  }
  if (typeof value !== 'string') return true
  if (name === 'byte') {
    run.spend(value.length >> 7)
    return value.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(value)
  }
  if (!Object.hasOwn(TEXTS, name)) return true
  run.spend((name === 'regex' ? 8 : 2) + (value.length >> 5))
  if (name === 'time' && run.allowsLocalTime && LOCAL_TIME.test(value)) return true
  // RFC 3339 5.6 permits a space, and Python's `str` writes one. openapi-python-client 0.29 sends that in a path.
  const hasSpace = name === 'date-time' && run.isFromText && value[10] === ' '
  const text = hasSpace ? value.replace(' ', 'T') : value
  return text.length <= TEXT_CHARS_MAX && TEXTS[name]?.test(text) === true
}

/** Describes a known format, after "must be". */
export function formatWords(name: string): string {
  if (name === 'byte') return 'in base64'
  return TEXTS[name]?.words ?? `a whole number of ${INTEGER_BITS.get(name)} bits`
}

/** Replaces non-ASCII letters with an ASCII one, for rules that support only ASCII. */
function inAscii(text: string): string {
  return text.replaceAll(/[^\0-\x7f]/g, 'a')
}

const DAYS = [31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]

function isDate(text: string): boolean {
  if (!/^\d{4}-\d\d-\d\d$/.test(text)) return false
  const [year, month, day] = [Number(text.slice(0, 4)), twoDigits(text, 5), twoDigits(text, 8)]
  const isLeap = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0)
  return day >= 1 && day <= (month === 2 && isLeap ? 29 : (DAYS[month - 1] ?? 0))
}

function twoDigits(text: string, at: number): number {
  return (text.charCodeAt(at) - 0x30) * 10 + text.charCodeAt(at + 1) - 0x30
}

const LOCAL_TIME = /^(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:\.\d{1,12})?)?$/
/** Most times, without capturing their parts. */
const USUAL_TIME = /^(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d+)?(?:Z|[+-][01]\d:[0-5]\d)$/

function isTime(text: string): boolean {
  if (USUAL_TIME.test(text)) return true
  const match = /^(\d\d):(\d\d):(\d\d)(?:\.\d+)?(?:z|([+-])(\d\d):(\d\d))$/i.exec(text)
  if (match === null) return false
  const [hour = 0, minute = 0, second = 0, , zoneHour = 0, zoneMinute = 0] = match
    .slice(1)
    .map((part: string | undefined) => Number(part ?? 0))
  if (hour > 23 || minute > 59 || second > 60 || zoneHour > 23 || zoneMinute > 59) return false
  if (second < 60) return true
  // A leap second ends a day in UTC.
  const offset = (zoneHour * 60 + zoneMinute) * (match[4] === '-' ? -1 : 1)
  return (hour * 60 + minute - offset + 2 * 1440) % 1440 === 1439
}

function isDateTime(text: string): boolean {
  return /^t$/i.test(text[10] ?? '') && isDate(text.slice(0, 10)) && isTime(text.slice(11))
}

/** RFC 3339 has no sign and no fraction. ISO 8601 has both, and Pydantic 2 sends them. */
function isDuration(text: string): boolean {
  return /^-?P(?:\d+W|(?=\d|T\d)(?:\d+Y)?(?:\d+M)?(?:\d+D)?(?:T(?=\d)(?:\d+H)?(?:\d+M)?(?:\d+(?:\.\d+)?S)?)?)$/.test(
    text,
  )
}

function isEmail(text: string): boolean {
  const at = text.lastIndexOf('@')
  const local = text.slice(0, at)
  const host = text.slice(at + 1)
  if (at < 1 || at > 64) return false
  const isLocal = LOCAL_PART.test(local) || /^"[^"\\\r\n]*"$/.test(local)
  const literal = /^\[(?:IPv6:)?(.*)\]$/i.exec(host)?.[1]
  return isLocal && (literal === undefined ? isHost(host) : parseAddress(literal) !== null)
}

function isHost(text: string): boolean {
  return text.length <= 253 && text.split('.').every((label) => HOST_LABEL.test(label))
}

function isExpression(text: string): boolean {
  try {
    return new RegExp(text, 'u') instanceof RegExp
  } catch {
    return false
  }
}
