import { parseDictionary, Token, type Dictionary } from 'structured-headers'
import { listElements, type FieldReader } from 'raftway/http'

/** A response's directives for a shared cache (RFC 9111 5.2.2, RFC 5861). Times are in seconds, or null if unspecified. */
export type Directives = {
  readonly noStore: boolean
  readonly noCache: boolean
  readonly isPrivate: boolean
  readonly isPublic: boolean
  /** `must-revalidate` or `proxy-revalidate`. */
  readonly mustRevalidate: boolean
  /** `must-revalidate` alone: it allows what `proxy-revalidate` does not (RFC 9111 3.5). */
  readonly allowsAuthorization: boolean
  readonly mustUnderstand: boolean
  readonly maxAge: number | null
  readonly sMaxage: number | null
  readonly staleWhileRevalidate: number | null
  readonly staleIfError: number | null
  /** Lower-case names of `no-cache="…"`. */
  readonly withheld: readonly string[]
  /** Lower-case names of `private="…"`. */
  readonly privateFields: readonly string[]
}

/** Directive → argument; true: it has none. */
type DirectiveMap = ReadonlyMap<string, string | true>

/**
 * The targeted fields that apply here, in order of precedence (RFC 9213 2.2). The gateway consumes its own, and forwards the other to
 * CDN caches.
 */
const TARGETED = ['raftway-cache-control', 'cdn-cache-control']

/** Lower-case names of fields that are meant for this cache only. Clients never get them. */
export const CONSUMED: readonly string[] = ['raftway-cache-control', 'surrogate-control']

/** Larger numbers of seconds are clamped to this (RFC 9111 1.2.2). */
export const SECONDS_MAX = 2_147_483_648

/**
 * Returns the directives of a response, and whether Expires also applies. A valid targeted field overrides Cache-Control and Expires
 * (RFC 9213 2.2), and so does Surrogate-Control.
 */
export function parseDirectives(get: FieldReader): {
  readonly directives: Directives
  readonly isTargeted: boolean
} {
  for (const name of TARGETED) {
    const members = targetedMembers(get(name))
    if (members !== null) return { directives: read(members), isTargeted: true }
  }
  const surrogate = surrogateMembers(get('surrogate-control'))
  if (surrogate !== null) return { directives: read(surrogate), isTargeted: true }
  return { directives: read(members(get('cache-control') ?? '')), isTargeted: false }
}

/** Whether a client's Cache-Control has a directive. */
export function hasClientDirective(get: FieldReader, directive: string): boolean {
  const text = get('cache-control')
  return text !== undefined && members(text).has(directive)
}

function read(given: DirectiveMap): Directives {
  const noCache = parseNames(given.get('no-cache'))
  const isPrivate = parseNames(given.get('private'))
  return {
    noStore: given.has('no-store'),
    noCache: noCache === 'all',
    isPrivate: isPrivate === 'all',
    isPublic: given.has('public'),
    mustRevalidate: given.has('must-revalidate') || given.has('proxy-revalidate'),
    allowsAuthorization: given.has('must-revalidate'),
    mustUnderstand: given.has('must-understand'),
    maxAge: parseSeconds(given.get('max-age')),
    sMaxage: parseSeconds(given.get('s-maxage')),
    staleWhileRevalidate: parseSeconds(given.get('stale-while-revalidate')),
    staleIfError: parseSeconds(given.get('stale-if-error')),
    withheld: noCache === 'all' ? [] : noCache,
    privateFields: isPrivate === 'all' ? [] : isPrivate,
  }
}

/** These only restrict caching, so they apply even if the text after them is malformed. */
const FORBIDDING = new Set([
  'must-revalidate',
  'must-understand',
  'no-cache',
  'no-store',
  'private',
  'proxy-revalidate',
])
const ELEMENT = /^([!#$%&'*+.^_`|~0-9A-Za-z-]+)(?:=("(?:[^"\\]|\\.)*"|[^\s",;]*))?$/
const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+/

/**
 * Parses Cache-Control. If a directive is repeated, the first one applies (RFC 9111 4.2.1). Restrictions accumulate, so the stricter
 * one wins.
 */
function members(text: string): DirectiveMap {
  const found = new Map<string, string | true>()
  for (const element of listElements(text)) {
    const parsed = ELEMENT.exec(element)
    const name = (parsed?.[1] ?? TOKEN.exec(element)?.[0] ?? '').toLowerCase()
    const value = parsed?.[2] === undefined ? true : unquoted(parsed[2])
    const before = found.get(name)
    if (FORBIDDING.has(name)) found.set(name, before === undefined ? value : both(before, value))
    else if (parsed !== null && before === undefined) found.set(name, value)
  }
  return found
}

function both(a: string | true, b: string | true): string | true {
  return a === true || b === true ? true : `${a},${b}`
}

function unquoted(text: string): string {
  return text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, '$1') : text
}

/**
 * Parses a targeted field strictly (RFC 9213 2.1). Null: it is missing, empty or malformed, and is ignored. A directive whose value
 * has the wrong type is skipped.
 */
function targetedMembers(text: string | undefined): DirectiveMap | null {
  if (text === undefined || text.trim() === '') return null
  let dictionary: Dictionary
  try {
    dictionary = parseDictionary(text)
  } catch {
    return null
  }
  const found = new Map<string, string | true>()
  for (const [name, [item]] of dictionary) {
    const value = item instanceof Token ? item.toString() : item
    const isNumber = typeof value === 'number'
    if (value === true && !IN_SECONDS.has(name)) found.set(name, true)
    else if (isNumber && IN_SECONDS.has(name) && Number.isInteger(value) && value >= 0) {
      found.set(name, String(value))
    } else if (typeof value === 'string' && FORBIDDING.has(name)) found.set(name, value)
  }
  return found
}

const IN_SECONDS = new Set(['max-age', 's-maxage', 'stale-if-error', 'stale-while-revalidate'])

/**
 * Parses Surrogate-Control (W3C Edge Architecture Specification 1.0). `max-age=60+30` allows a stale copy to be served for 30 s.
 * Directives for another surrogate (`max-age=60;other`) are ignored.
 */
function surrogateMembers(text: string | undefined): DirectiveMap | null {
  if (text === undefined) return null
  const elements = listElements(text).flatMap((element) => {
    const [directive = '', address = 'raftway'] = element.split(';').map((part) => part.trim())
    return address.toLowerCase() === 'raftway' ? [directive] : []
  })
  const found = new Map(members(elements.join(',')))
  const age = found.get('max-age')
  if (typeof age === 'string' && age.includes('+')) {
    const [fresh = '', stale = ''] = age.split('+')
    found.set('max-age', fresh).set('stale-while-revalidate', stale).set('stale-if-error', stale)
  }
  return found.has('max-age') || found.has('no-store') ? found : null
}

/** Null: unspecified. An invalid number of seconds makes a response stale (RFC 9111 4.2.1). */
function parseSeconds(value: string | true | undefined): number | null {
  if (value === undefined) return null
  if (value === true || !/^\d+$/.test(value)) return 0
  return Math.min(Number(value), SECONDS_MAX)
}

const FIELD_NAMES = /^[\w!#$%&'*+.^`|~-]+$/

/** The names that a directive is limited to; `all`: it is not limited, or its names cannot be read. */
function parseNames(value: string | true | undefined): readonly string[] | 'all' {
  if (value === undefined) return []
  if (value === true) return 'all'
  const names = value.split(',').map((name) => name.trim().toLowerCase())
  return names.every((name) => FIELD_NAMES.test(name)) ? names : 'all'
}
