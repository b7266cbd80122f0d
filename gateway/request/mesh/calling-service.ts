import { assert } from '#shared/base/assert.ts'
import { hasGroup } from '#shared/base/groups.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import { Identity } from '../../callers/consumers/identity.ts'
import type { TlsFacts } from '../../http/exchange.ts'
import type { Reply } from '../../http/reply.ts'
import type { RequestContext } from '../context.ts'
import { pluginErrorReply } from '../phases/plugin-error.ts'

/** What the certificate of a calling gateway proves. `validToMs` is in milliseconds since 1970. */
type Peer = { readonly uri: string; readonly group: string; readonly validToMs: number }

/** The client of a connection to the mesh port. */
export class CallingService implements TlsFacts {
  readonly certificate = 'mesh'
  readonly serverName = null
  readonly client = null
  readonly isFromGateway = true
  readonly peer: Peer
  /** The service, for limits and plugins. */
  readonly identity: Identity

  constructor(peer: Peer) {
    this.peer = peer
    const claims = { sub: peer.uri, service: peer.group }
    // A revocation closes the connection.
    const validity = (): number => Infinity
    this.identity = new Identity({
      consumer: null,
      credential: null,
      key: `service:${peer.group}`,
      claims,
      validity,
    })
  }
}

/** Returns the service that has sent a request to the mesh port. */
export function callingServiceOf({ exchange: { tls } }: RequestContext): CallingService {
  assert(tls instanceof CallingService, 'every connection to the mesh port has a verified peer')
  return tls
}

/** Whether the `callers` of a route list the service that has sent a request to the mesh port. */
export function isAmongCallers(
  context: RequestContext,
  { traits: { callers } }: CompiledRoute,
): boolean {
  return callers !== null && hasGroup(callers, callingServiceOf(context).peer.group)
}

/** Whether a long request must end, because the new version of its route no longer lists the calling service. */
export function isCallerRevoked(context: RequestContext, route: CompiledRoute): boolean {
  const isFromService = context.internal.port?.isMesh === true && context.calledBy === null
  return isFromService && !isAmongCallers(context, route)
}

/** The reply for a service that may not call another. */
export function callerNotAllowed(from: string, to: string): Reply {
  return callerError(`the service ${from} may not call this route of ${to}: add it to \`callers\``)
}

/** Returns the error CALLER_NOT_ALLOWED with a message. */
export function callerError(message: string): Reply {
  const errors = { CALLER_NOT_ALLOWED: { status: 403, message } }
  return pluginErrorReply({ errors }, 'CALLER_NOT_ALLOWED')
}
