import { parameterName } from '#shared/routing/match/query-parameters.ts'
import { normalHeaderName } from '#shared/text/name-spellings.ts'
import { withoutCookies } from '#shared/text/cookies.ts'
import type { RequestContext } from '../context.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'
import { withResponseEdits } from '../plugin-response.ts'

/**
 * Replaces the client's headers of these lower-case names, in every spelling, as if the client had sent `headers` instead. Unlike an
 * edit of `request.headers`, this also changes what later authenticators, templates and scripts read.
 */
export function replaceReceivedHeaders(
  context: RequestContext,
  names: readonly string[],
  headers: ReadonlyHeaders,
): void {
  const { fields } = context.internal.exchange
  context.request.headers.deleteAll(names)
  context.request.headers.appendAll(headers)
  fields.keep((at) => !names.includes(normalHeaderName(fields.nameAt(at))))
  for (const [name, value] of headers.rawEntries()) fields.append(name, value)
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

/**
 * Runs the phase `response`, and returns `lines` with all edits. `received` is what plugins see as the response. The edits of this
 * phase are then forgotten: if another response replaces this one, plugins edit it again.
 */
export function editResponse(
  context: RequestContext,
  received: ReadonlyHeaders | null,
  lines: string,
): string {
  const { internal } = context
  const { plugins, responseLines, responseDropped } = internal
  internal.isRequestFinal = true
  internal.received = received
  internal.sentLines = null
  if (plugins !== null && plugins.response !== null)
    for (const edit of plugins.response) edit(context)
  const edited = withResponseEdits(internal, lines)
  internal.sentLines = edited
  internal.trailersDropped = internal.responseDropped
  internal.responseLines = responseLines
  internal.responseDropped = responseDropped
  return edited
}
