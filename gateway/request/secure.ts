import { httpsRedirect } from './https-redirect.ts'
import { MISDIRECTED, type StageResult } from '../http/reply.ts'
import type { RequestContext } from './context.ts'
import type { RequestServices } from './services.ts'

/**
 * Redirects plain HTTP to https where the route needs TLS. Refuses requests to a host with client certificates if the TLS
 * handshake did not ask for one: 421 MISDIRECTED_REQUEST (RFC 9110 15.5.20).
 */
export function secureStage(context: RequestContext, { tls }: RequestServices): StageResult {
  const { calledBy, exchange, route } = context
  if (!exchange.isTls && route?.traits.isHttpsOnly === true && exchange.host !== '') {
    return httpsRedirect(exchange, tls?.port ?? null)
  }
  if (tls === null || calledBy !== null || !tls.certificates.requiresClient(exchange.host))
    return undefined
  return tls.certificates.clientOf(exchange) === null ? MISDIRECTED : undefined
}
