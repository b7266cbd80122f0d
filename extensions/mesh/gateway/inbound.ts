import { Identity } from '#gateway/callers/consumers/identity.ts'
import { readHost } from '#gateway/http/host.ts'
import type { TlsFacts } from '#gateway/http/exchange.ts'
import { withHeaders, withReason, type Reply, type StageResult } from '#gateway/http/reply.ts'
import {
  parentOf,
  RequestState,
  type PortRules,
  type RequestContext,
} from '#gateway/request/context.ts'
import { matchStage } from '#gateway/request/match.ts'
import type { RequestServices } from '#gateway/request/services.ts'
import { assert } from '#shared/assert.ts'
import type { Services } from '#shared/extension.ts'
import { hasGroup } from '#shared/groups.ts'
import { findLoginRules } from '#shared/plugins/sections.ts'
import { accessListHost } from '#shared/routing/match/hosts.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import type { MeshIdentity } from '../identity.ts'
import { CALLER_HEADER } from '../manifest.ts'
import { MESH_NODE_OPTIONS } from '../options.ts'
import {
  callerNotAllowed,
  formatProxyStatus,
  meshError,
  takeProxyStatus,
  takeRoutedHeader,
  UNANSWERED,
  UNSENT,
} from './errors.ts'
import type { MeshWorker } from './mesh-worker.ts'

const EXPIRED = meshError(
  'CALLER_NOT_ALLOWED',
  'the certificate of the calling gateway has expired',
)

/** Errors after which another replica may succeed, if the application has not seen the request. */
const UNAVAILABLE =
  /^(UPSTREAM_(UNREACHABLE|DENIED|UNHEALTHY|TIMEOUT|BUSY|OPEN)|NO_CONFIG|GATEWAY_STOPPING)$/

/** Set for a request that is left to the caller, who counts it if no other replica serves it. */
const IS_RETURNED = new RequestState<true>()

type Peer = Pick<MeshIdentity, 'uri' | 'group' | 'validToMs'>

/** The handshake of a connection to the mesh port. */
class Caller implements TlsFacts {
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

/** Returns the mesh port: it serves the APIs with `callers`, to the services that these list. */
export function createInboundPort(mesh: MeshWorker): Services['port'] {
  return {
    name: 'mesh',
    fixedHost: accessListHost('callers'),
    tls: {
      accept: (socket, { onSecure }) =>
        mesh.peers.accept(socket, (secure, peer) => onSecure(secure, new Caller(peer))),
    },
    createRules: (services) => createRules(mesh, services),
  }
}

/** Returns the mesh port of `raftway test`, whose clients need no certificate. */
export function createTestPort({
  from,
  to,
}: {
  readonly from: string
  readonly to: string
}): Services['port'] {
  const uri = `spiffe://${MESH_NODE_OPTIONS.domain.default}/${from}`
  const caller = new Caller({ uri, group: from, validToMs: Infinity })
  return {
    name: 'mesh',
    fixedHost: accessListHost('callers'),
    tls: { accept: (socket, { onSecure }) => onSecure(socket, caller) },
    createRules: (services) => createRules({ group: to, calls: null }, services),
  }
}

function createRules(
  mesh: { readonly group: string; readonly calls: MeshWorker['calls'] | null },
  services: RequestServices,
): PortRules {
  return {
    isBehindGateway: true,
    route: (context) => admit(context, mesh.group, services),
    isRevoked: (context, route) =>
      context.calledBy === null && !isAllowed(route, callerOf(context)),
    // An application that passes on the responses of others must not make its callers repeat a request.
    filterResponse: takeProxyStatus,
    ownError: markError,
    done(context, status, durationMs) {
      if (parentOf(context) !== null) return
      if (status >= 500 && IS_RETURNED.get(context)) {
        Object.assign((context.internal.fields ??= {}), { hop: 'returned' })
        return
      }
      const from = callerOf(context).peer.group
      if (String(context.code) === 'CALLER_NOT_ALLOWED') mesh.calls?.deny(from, mesh.group)
      else mesh.calls?.add(from, mesh.group, status, durationMs)
    },
  }
}

function admit(context: RequestContext, service: string, services: RequestServices): StageResult {
  const { internal } = context
  const caller = callerOf(context)
  const { group, validToMs } = caller.peer
  internal.fields = {
    callerService: group,
    calledService: service,
    hop: takeRoutedHeader(internal.exchange.fields) ? 'routed' : 'service',
    host: readHost(context.exchange.authority) ?? '',
  }
  if (Date.now() > validToMs) {
    internal.exchange.closeAfterResponse?.()
    return EXPIRED
  }
  // Routes and plugins see the header too. An inner request has inherited it.
  if (context.access.sentBy === null) internal.exchange.fields.append(CALLER_HEADER, group)
  const refusal = matchStage(context, services)
  const { route, upstream } = context
  if (route === null) return refusal
  if (!isAllowed(route, caller))
    return withReason(
      callerNotAllowed(group, service),
      `${group} is not among the callers of ${route.name}`,
    )
  context.identity = caller.identity
  if (internal.plugins === null && upstream?.spec.api === undefined) return refusal
  // As a header of a plugin, it separates the cached responses of services even if authentication replaces the identity.
  context.request.headers.set(CALLER_HEADER, group)
  // The limits of the anonymous Consumer apply to every client without credentials.
  if (findLoginRules(services.current.pluginsOf(route))?.anonymous !== undefined)
    context.identity = null
  return refusal
}

function isAllowed({ traits: { accessList } }: CompiledRoute, { peer }: Caller): boolean {
  return accessList !== null && hasGroup(accessList, peer.group)
}

/**
 * Marks an error if the caller may try another replica, or else describes it for the record of the caller's route. The error of an
 * internal API reaches the caller as the response of the calling API. The inner requests of an envelope may have had effects.
 */
function markError(context: RequestContext, reply: Reply): Reply {
  let outermost = context
  while (outermost.calledBy !== null && !outermost.access.isEnvelope) outermost = outermost.calledBy
  const { access, internal } = outermost
  const mayMove = internal.wasSent
    ? reply.code === 'UPSTREAM_UNREACHABLE'
    : UNAVAILABLE.test(reply.code ?? '')
  if (access.isEnvelope || access.sentBy !== null) return reply
  if (!mayMove)
    return internal.fields?.hop === 'routed'
      ? withHeaders(reply, { 'Proxy-Status': formatProxyStatus(reply) })
      : reply
  IS_RETURNED.set(outermost, true)
  return withHeaders(reply, { 'Proxy-Status': internal.wasSent ? UNANSWERED : UNSENT })
}

function callerOf({ exchange: { tls } }: RequestContext): Caller {
  assert(tls instanceof Caller, 'every connection to the mesh port has a verified peer')
  return tls
}
