import type { StickyOptions } from '#shared/routing/types.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { RequestContext, ResponseHead, RoutePhases, ServedHead } from '../context.ts'
import type { Reply } from '../../http/reply.ts'
import type { Exchange } from '../../http/exchange.ts'
import { httpDate } from '../../http/http-date.ts'
import { targetToken, type LiveTarget } from '../../upstream/live-upstreams.ts'
import { requiredUpgrade, rewriteResponse } from './rewrite-response.ts'
import { targetLine } from './sticky.ts'
import { ADDRESS_NAMES, ADDRESS_SIZES, translateAddresses } from './translate-addresses.ts'
import { toLines } from '../../http/headers.ts'
import { editResponse } from '../phases/header-edits.ts'
import { fromFields } from '../plugin-response.ts'

/** The header lines of a target's response for the client, with the edits of plugins and the sticky session. */
export function responseHead(
  context: RequestContext,
  fields: Fields,
  sticky: StickyOptions | null,
  from: LiveTarget | null,
): string {
  const { exchange, requestId } = context
  const { fetch, plugins } = context.internal
  if (fetch !== null) {
    fetch.receiveHead(fields, formatStickyLine(sticky, from, exchange))
    return ''
  }
  if (plugins !== null && plugins.response !== null)
    context.attempt.token = from === null ? null : targetToken(from)
  const received = rewriteResponse(fields, httpDate, requestId)
  const hasAddresses = fields.hasAny(ADDRESS_NAMES, ADDRESS_SIZES)
  const given = hasAddresses ? translateAddresses(received, context) : received
  const edited = editResponse(context, plugins === null ? null : fromFields(fields), given)
  const lines =
    context.response.status === 426 ? edited + requiredUpgrade(fields, exchange.protocol) : edited
  return sticky === null ? lines : lines + formatStickyLine(sticky, from, exchange)
}

function formatStickyLine(
  sticky: StickyOptions | null,
  from: LiveTarget | null,
  exchange: Exchange,
): string {
  return sticky === null || from === null ? '' : targetLine(sticky, from, exchange)
}

/** The header lines for the client of a response that a plugin serves. */
export function servedHead(
  context: RequestContext,
  { hasAddresses, headers, receivedHeaders = headers }: ServedHead,
): string {
  const lines = toLines(headers)
  const given = hasAddresses ? translateAddresses(lines, context) : lines
  return `${editResponse(context, receivedHeaders, given)}X-Request-Id: ${context.requestId}\r\n`
}

/** Runs the phase `upstreamHead`, and returns the first reply. */
export function inspectHead(
  context: RequestContext,
  phase: NonNullable<RoutePhases['upstreamHead']>,
  head: ResponseHead,
): Reply | null {
  let refusal: Reply | null = null
  context.internal.received = head.headers
  for (const inspect of phase) refusal ??= inspect(context, head) ?? null
  // Another response may still replace this one.
  context.internal.received = null
  return refusal
}

/**
 * Forwards an interim response (1xx). HTTP/1.1 clients get only those that they expect, unless the upstream allows all: some programs
 * and caches mistake the others for the final response. A calling gateway decides for its own client.
 */
export function passInterim(context: RequestContext, status: number, lines: string): void {
  const { exchange, fetch, port } = context.internal
  const isExpected =
    status === 100 ||
    (status === 104 && exchange.header('upload-draft-interop-version') !== undefined)
  const getsAll =
    exchange.protocol === 'HTTP/2' ||
    port?.isMesh === true ||
    context.upstream?.earlyHints === 'all'
  if (!isExpected && !getsAll) return
  // The response to a fetch is translated for the client that gets it.
  exchange.inform(status, fetch === null ? translateAddresses(lines, context) : lines)
}
