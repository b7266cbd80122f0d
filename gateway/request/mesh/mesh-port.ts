import { CALLER_HEADER } from '#shared/definitions/service-identity.ts'
import { findLoginRules } from '#shared/registry/sections.ts'
import { readHost } from '../../http/host.ts'
import { withReason, type StageResult } from '../../http/reply.ts'
import { parentOf, type PortRules, type RequestContext } from '../context.ts'
import { matchStage } from '../match.ts'
import type { RequestServices } from '../services.ts'
import {
  callerError,
  callerNotAllowed,
  callingServiceOf,
  isAmongCallers,
} from './calling-service.ts'
import { IS_RETURNED, takeRoutedHeader } from './hop-headers.ts'
import { takeConsumer } from './vouched-consumer.ts'

const EXPIRED = callerError('the certificate of the calling gateway has expired')

/** The service that a gateway belongs to, and the counts of its calls. Null: they are not counted. */
type Service = {
  readonly group: string
  readonly calls: {
    add(from: string, to: string, status: number, durationMs: number): void
    deny(from: string, to: string): void
  } | null
}

/** Returns the rules of the mesh port: it serves the APIs with `callers`, to the services that these list. Its clients are `CallingService`s. */
export function createMeshRules(mesh: Service, services: RequestServices): PortRules {
  return {
    isMesh: true,
    route: (context) => admit(context, mesh.group, services),
    done(context, status, durationMs) {
      if (parentOf(context) !== null) return
      if (status >= 500 && IS_RETURNED.get(context)) {
        Object.assign((context.internal.fields ??= {}), { hop: 'returned' })
        return
      }
      const from = callingServiceOf(context).peer.group
      if (String(context.code) === 'CALLER_NOT_ALLOWED') mesh.calls?.deny(from, mesh.group)
      else mesh.calls?.add(from, mesh.group, status, durationMs)
    },
  }
}

function admit(context: RequestContext, service: string, services: RequestServices): StageResult {
  const { internal } = context
  const caller = callingServiceOf(context)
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
  const consumerLines = takeConsumer(context)
  // Routes and plugins see the header too. An inner request has inherited it.
  if (context.access.sentBy === null) internal.exchange.fields.append(CALLER_HEADER, group)
  const refusal = matchStage(context, services)
  const { route, upstream } = context
  if (route === null) return refusal
  if (!isAmongCallers(context, route))
    return withReason(
      callerNotAllowed(group, service),
      `${group} is not among the callers of ${route.name}`,
    )
  context.identity = caller.identity
  // A route with its own authentication decides who the Consumer is. As added lines, they separate cached responses.
  if (consumerLines !== '' && !services.plugins.of(route)?.authenticators.length)
    internal.addedLines += consumerLines
  if (internal.plugins === null && upstream?.spec.api === undefined) return refusal
  // As a header of a plugin, it separates the cached responses of services even if authentication replaces the identity.
  context.request.headers.set(CALLER_HEADER, group)
  // The limits of the anonymous Consumer apply to every client without credentials.
  if (findLoginRules(services.current.pluginsOf(route))?.anonymous !== undefined)
    context.identity = null
  return refusal
}
