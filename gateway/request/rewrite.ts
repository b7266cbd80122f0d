import { KEEP_PATH } from '#shared/routing/compile/rewrite.ts'
import { errorReply, type StageResult } from '../http/reply.ts'
import type { RequestContext } from './context.ts'
import type { RequestServices } from './services.ts'
import { resolveRequestId, type RequestIds } from './request-id.ts'
import { addressTarget } from './target-address.ts'
import { rewriteRequest } from './forward/rewrite-request.ts'
import { applyPublicPrefix } from './public-prefix.ts'

/** RFC 9110 7.6.3. Not 508: with a 5xx, a client's own Via header could make a gateway behind this one look unhealthy. */
const LOOP = errorReply('BAD_REQUEST.loop')

/** Prepares the request for the target: path, query and headers. */
export function rewriteStage(
  context: RequestContext,
  { requestIds, tracer }: RequestServices,
): StageResult {
  const { exchange, route } = context
  const { plugins } = context.internal
  if (plugins !== null && plugins.requestHead !== null) {
    // A plugin may have needed it before.
    context.requestId ??= resolveRequestId(exchange, requestIds)

    for (const edit of plugins.requestHead) {
      const reply = edit(context)
      if (reply !== undefined) return reply
    }
  }
  const { requestDropped: dropped, addedLines: added } = context.internal
  const ids = plugins === null ? requestIds : requestIdSource(context, requestIds)
  const {
    lines: given,
    requestId,
    isLoop,
  } = rewriteRequest(context.internal.exchange, ids, dropped)
  if (isLoop) return LOOP
  const lines = given + added
  context.internal.requestLines = tracer === null ? lines : tracer.propagate(context, lines)
  context.requestId = requestId
  if (exchange.wantsUpgrade && exchange.bodyLength === 0) {
    context.outgoing.upgrade = allowedUpgrade(exchange.header('upgrade') ?? '')
  }
  const traits = route === null ? null : route.traits
  const isKept =
    traits === null || (traits.rewrite === null && traits.rewritePath === KEEP_PATH.rewritePath)
  const mayHavePrefix = !isKept || context.internal.port !== null || context.calledBy !== null
  if (mayHavePrefix) return addressTarget(context) ?? applyPublicPrefix(context)
  if (plugins !== null) return addressTarget(context)
  context.outgoing.path = exchange.hasQuery ? `${exchange.path}?${exchange.query}` : exchange.path
  return undefined
}

/** A plugin may have used the request id already. Then it must stay the same. */
function requestIdSource(
  { requestId }: RequestContext,
  ids: Pick<RequestIds, 'next'>,
): Pick<RequestIds, 'next'> {
  return requestId === null ? ids : { next: () => requestId }
}

/**
 * Returns the Upgrade field if the gateway may forward it, else null. Upgrades to HTTP/2 or TLS are not allowed: further
 * requests on the connection would bypass the gateway's checks.
 */
export function allowedUpgrade(value: string): string | null {
  const names = value.split(',').map((name) => name.trim().toLowerCase())
  const isAllowed = names.every(
    (name) =>
      name !== '' && !name.startsWith('h2') && !name.startsWith('http') && !name.startsWith('tls'),
  )
  return isAllowed ? value : null
}
