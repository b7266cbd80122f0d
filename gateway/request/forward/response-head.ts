import type { StickyOptions } from '../../../shared/routing/types.ts'
import type { Fields } from '../../../shared/http1/fields.ts'
import type { RequestContext } from '../context.ts'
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
  const { exchange, fetch, mcp, plugins, requestId, responseLines: before, status } = context
  if (fetch !== null) {
    fetch.takeHead(fields, stickyLineOf(sticky, from, exchange))
    return ''
  }
  if (plugins !== null && plugins.responseHead !== null) {
    const head = responseEdits(context, fields)
    for (const edit of plugins.responseHead) edit(status, head, context)
  }
  const { responseDropped, responseLines } = context
  const received = rewriteResponse(fields, httpDate, requestId)
  const hasAddresses = fields.hasAny(ADDRESS_NAMES, ADDRESS_SIZES)
  const given = hasAddresses ? translateAddresses(received, context) : received
  const kept = responseDropped === null ? given : without(given, responseDropped)
  const lines =
    kept + responseLines + (status === 426 ? requiredUpgrade(fields, exchange.protocol) : '')
  // If a reply replaces this response, plugins edit it anew.
  context.responseLines = before
  if (mcp !== null && from !== null) return mcp.responseLines(lines, fields, tokenOf(from))
  return sticky === null ? lines : lines + stickyLineOf(sticky, from, exchange)
}

function stickyLineOf(
  sticky: StickyOptions | null,
  from: LiveTarget | null,
  exchange: Exchange,
): string {
  return sticky === null || from === null ? '' : targetLine(sticky, from, exchange)
}

/** The field lines of a stored response for a client. `lines` are those for all clients. See `namesAddresses`. */
export function storedHead(
  context: RequestContext,
  { lines, hasAddresses }: { readonly lines: string; readonly hasAddresses: boolean },
  get: (name: string) => string | undefined,
): string {
  const { plugins, requestId, responseLines: before, status } = context
  if (plugins !== null && plugins.responseHead !== null) {
    const head = responseEdits(context, { get })
    for (const edit of plugins.responseHead) edit(status, head, context)
  }
  const { responseDropped, responseLines } = context
  const given = hasAddresses ? translateAddresses(lines, context) : lines
  const kept = responseDropped === null ? given : without(given, responseDropped)
  context.responseLines = before
  return `${kept}${responseLines}X-Request-Id: ${requestId}\r\n`
}
