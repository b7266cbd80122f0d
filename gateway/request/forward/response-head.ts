import type { StickyOptions } from '#shared/routing/types.ts'
import type { Fields } from '#shared/http1/fields.ts'
import type { RequestContext, ServedHead } from '../context.ts'
import type { Exchange } from '../../http/exchange.ts'
import { httpDate } from '../../http/http-date.ts'
import { tokenOf, type LiveTarget } from '../../upstream/live-upstreams.ts'
import { responseEdits } from '../phases/head-edits.ts'
import { without } from '../../http/hop-by-hop.ts'
import { requiredUpgrade, rewriteResponse } from './rewrite-response.ts'
import { targetLine } from './sticky.ts'
import { ADDRESS_NAMES, ADDRESS_SIZES, translateAddresses } from './translate-addresses.ts'

/** The header lines of a target's response for the client, with the edits of plugins and the sticky session. */
export function responseHead(
  context: RequestContext,
  fields: Fields,
  sticky: StickyOptions | null,
  from: LiveTarget | null,
): string {
  const { exchange, requestId, status } = context
  const { fetch, plugins } = context.internal
  const { lines: before } = context.response
  if (fetch !== null) {
    fetch.takeHead(fields, stickyLineOf(sticky, from, exchange))
    return ''
  }
  if (plugins !== null && plugins.responseHead !== null) {
    context.attempt.token = from === null ? null : tokenOf(from)
    const head = responseEdits(context, fields)
    for (const edit of plugins.responseHead) edit(status, head, context)
  }
  const { dropped: responseDropped, lines: responseLines } = context.response
  const received = rewriteResponse(fields, httpDate, requestId)
  const hasAddresses = fields.hasAny(ADDRESS_NAMES, ADDRESS_SIZES)
  const given = hasAddresses ? translateAddresses(received, context) : received
  const kept = responseDropped === null ? given : without(given, responseDropped)
  const lines =
    kept + responseLines + (status === 426 ? requiredUpgrade(fields, exchange.protocol) : '')
  // If a reply replaces this response, plugins edit it again.
  context.response.lines = before
  return sticky === null ? lines : lines + stickyLineOf(sticky, from, exchange)
}

function stickyLineOf(
  sticky: StickyOptions | null,
  from: LiveTarget | null,
  exchange: Exchange,
): string {
  return sticky === null || from === null ? '' : targetLine(sticky, from, exchange)
}

/** The header lines for the client of a response that a plugin serves. */
export function servedHead(
  context: RequestContext,
  { get, hasAddresses, lines }: ServedHead,
): string {
  const { requestId, status } = context
  const { plugins } = context.internal
  const { lines: before } = context.response
  if (plugins !== null && plugins.responseHead !== null) {
    const head = responseEdits(context, { get })
    for (const edit of plugins.responseHead) edit(status, head, context)
  }
  const { dropped: responseDropped, lines: responseLines } = context.response
  const given = hasAddresses ? translateAddresses(lines, context) : lines
  const kept = responseDropped === null ? given : without(given, responseDropped)
  context.response.lines = before
  return `${kept}${responseLines}X-Request-Id: ${requestId}\r\n`
}
