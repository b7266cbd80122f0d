import { httpsRedirect } from './https-redirect.ts'
import { hasAllowedOrigin } from '../../plugins/mcp/origin.ts'
import { errorReply, MISDIRECTED, type StageResult } from '../http/reply.ts'
import type { RequestContext } from './context.ts'
import type { RequestServices } from './services.ts'

const ORIGIN_DENIED = errorReply('ORIGIN_DENIED')

/**
 * Redirects plain HTTP to https where the route needs TLS. Refuses requests to a host with client certificates if the TLS
 * handshake did not ask for one: 421 MISDIRECTED_REQUEST (RFC 9110 15.5.20). Refuses requests of foreign web pages to
 * MCP servers: 403 ORIGIN_DENIED.
 */
export function secureStage(
  context: RequestContext,
  { current, tls }: RequestServices,
): StageResult {
  const { calledBy, exchange, mcp, route } = context
  if (!exchange.isTls && route?.traits.isHttpsOnly === true && exchange.host !== '') {
    return httpsRedirect(exchange, tls?.port ?? null)
  }
  if (mcp !== null && !hasAllowedOrigin(context, current.table)) return ORIGIN_DENIED
  if (tls === null || calledBy !== null || !tls.certificates.requiresClient(exchange.host))
    return undefined
  return tls.certificates.clientOf(exchange) === null ? MISDIRECTED : undefined
}
