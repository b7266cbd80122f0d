import { parameterName } from '#shared/routing/match/query-parameters.ts'
import { withoutCookies } from '#shared/text/cookies.ts'
import type { RequestContext } from '../context.ts'

/** Removes request headers. `names` are in lower case. Use a constant list: the result is cached by it. */
export function dropFields(context: RequestContext, names: readonly string[]): void {
  const { dropped: before } = context.outgoing
  if (before === null) {
    context.outgoing.dropped = names
    return
  }
  // Most requests to a route drop the same lists in the same order, so the joined list is cached.
  let known = JOINED.get(before)
  if (known === undefined || known.names !== names) {
    known = { names, joined: [...before, ...names] }
    JOINED.set(before, known)
  }
  context.outgoing.dropped = known.joined
}

type Joined = { readonly names: readonly string[]; readonly joined: readonly string[] }

/** By first list: the last second list, and both joined. */
const JOINED = new WeakMap<readonly string[], Joined>()

/** Returns a header line. The value may be any text. */
export function fieldLine(name: string, value: string): string {
  return `${name}: ${fieldText(value)}\r\n`
}

/** Encodes a header value as UTF-8, one character per byte. Replaces control characters with spaces, so that none ends the line. */
export function fieldText(value: string): string {
  if (PLAIN.test(value)) return value
  // oxlint-disable-next-line no-control-regex -- those are what must not be in it
  return Buffer.from(value.replace(/[\x00-\x1f\x7f]/g, ' ')).toString('latin1')
}

const PLAIN = /^[\x20-\x7e]*$/

/** Removes a query parameter from the forwarded request. The others stay unchanged. */
export function dropParameter(context: RequestContext, name: string): void {
  const query = context.outgoing.query ?? context.exchange.query
  if (query === '') return
  context.outgoing.query = query
    .split('&')
    .filter((pair) => parameterName(pair) !== name)
    .join('&')
}

/** Removes cookies from the forwarded request. The others stay in order. */
export function dropCookies(context: RequestContext, isDropped: (name: string) => boolean): void {
  // Another plugin may have removed cookies before.
  const left = COOKIE_LINE.exec(context.outgoing.added)
  const field = left === null ? context.exchange.header('cookie') : left[1]
  if (
    field === undefined ||
    (left === null && context.outgoing.dropped?.includes('cookie') === true)
  )
    return
  const kept = withoutCookies(field, isDropped)
  if (kept === field) return
  if (left === null) dropFields(context, COOKIE)
  else context.outgoing.added = context.outgoing.added.replace(COOKIE_LINE, '')
  if (kept !== '') context.outgoing.added += `Cookie: ${kept}\r\n`
}

const COOKIE = ['cookie']
const COOKIE_LINE = /^Cookie: (.*)\r\n/m
