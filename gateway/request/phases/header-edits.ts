import { parameterName } from '#shared/routing/match/query-parameters.ts'
import { normalHeaderName } from '#shared/text/name-spellings.ts'
import { withoutCookies } from '#shared/text/cookies.ts'
import type { RequestContext } from '../context.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'

/** Removes the client's headers, before the lines for the target are derived. `names` are in lower case. Use a constant list: the result is cached by it. */
export function dropFields(context: RequestContext, names: readonly string[]): void {
  const { requestDropped: before } = context.internal
  if (before === null) {
    context.internal.requestDropped = names
    return
  }
  // Most requests to a route drop the same lists in the same order, so the joined list is cached.
  let known = JOINED.get(before)
  if (known === undefined || known.names !== names) {
    known = { names, joined: [...before, ...names] }
    JOINED.set(before, known)
  }
  context.internal.requestDropped = known.joined
}

type Joined = { readonly names: readonly string[]; readonly joined: readonly string[] }

/** By first list: the last second list, and both joined. */
const JOINED = new WeakMap<readonly string[], Joined>()

/**
 * Replaces the client's headers of these lower-case names, in every spelling, as if the client had sent `headers` instead. Unlike an
 * edit of `request.headers`, this also changes what later authenticators, templates and scripts read.
 */
export function replaceReceivedHeaders(
  context: RequestContext,
  names: readonly string[],
  headers: ReadonlyHeaders,
): void {
  const { fields } = context.exchange
  context.request.headers.deleteAll(names)
  context.request.headers.appendAll(headers)
  fields.keep((at) => !names.includes(normalHeaderName(fields.nameAt(at))))
  for (const [name, value] of headers.rawEntries()) fields.append(name, value)
}

/**
 * Removes the client's headers that a server may take for the one with this lower-case name, such as `X_Key` for `x-key`. Later plugins
 * do not see them either. Call it in the phase `request`.
 */
export function removeOtherSpellings({ exchange: { fields } }: RequestContext, name: string): void {
  const names = [normalHeaderName(name)]
  const isOther = (at: number): boolean =>
    fields.isNamed(at, names) && fields.nameAt(at).toLowerCase() !== name
  for (let at = 0; at < fields.count; at++)
    if (isOther(at)) return fields.keep((each) => !isOther(each))
}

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
  const { headers } = context.request
  const field = headers.get('cookie')
  if (field === null) return
  const kept = withoutCookies(field, isDropped)
  if (kept === field) return
  if (kept === '') headers.delete('Cookie')
  else headers.set('Cookie', kept)
}
