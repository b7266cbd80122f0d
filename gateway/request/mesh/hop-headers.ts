// What the gateways on both sides of a call between services tell each other. Applications neither send nor receive these headers.
import type { Fields } from '../../http/http1/fields.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { withHeaders, type Reply } from '../../http/reply.ts'
import type { UpstreamFailure } from '../../upstream/connections/upstream-connection.ts'
import type { LiveTarget } from '../../upstream/live-upstreams.ts'
import { RequestState, type RequestContext } from '../context.ts'

/** A failure behind a sidecar. Unless `isSent`, no application has seen the request, so it may be retried whatever its method. */
export type RelayedFailure = UpstreamFailure & { readonly isSent: boolean }

/** Tells the called sidecar that a route of the caller records the call. */
export const ROUTED_HEADER = 'raftway-routed'
const ROUTED_LINE = `${ROUTED_HEADER}: 1\r\n`

/** Errors after which another replica may succeed, if the application has not seen the request. */
const UNAVAILABLE =
  /^(UPSTREAM_(UNREACHABLE|DENIED|UNHEALTHY|TIMEOUT|BUSY|OPEN)|NO_CONFIG|GATEWAY_STOPPING)$/

/** Set for a request that is left to the caller, who counts it if no other replica serves it. */
export const IS_RETURNED = new RequestState<true>()

/**
 * The values of Proxy-Status (RFC 9209) with which a sidecar reports that it has no response from its application. The caller's sidecar
 * turns them into its own errors, so they never reach an application that could pass them on.
 */
export const UNSENT = 'raftway-mesh; error=destination_unavailable'
/** See `UNSENT`. */
const UNANSWERED = 'raftway-mesh; error=connection_terminated'

/** What these values mean for the caller. */
const RELAYED_FAILURES: ReadonlyMap<string, RelayedFailure> = new Map([
  [
    UNSENT,
    {
      code: 'UPSTREAM_UNREACHABLE',
      detail: 'the sidecar cannot reach its application',
      isSent: false,
    },
  ],
  [
    UNANSWERED,
    {
      code: 'UPSTREAM_UNREACHABLE',
      detail: 'the application closed the connection without a response',
      isSent: true,
    },
  ],
])

const DETAILS = 'raftway-mesh; details='
const DETAILS_CHARS_MAX = 300

/** Returns the header line with ROUTED_HEADER if a route sends this request to a service. Otherwise it is empty. */
export function routedLine({ internal }: RequestContext, { transport }: LiveTarget): string {
  return transport !== null && internal.fields?.hop === 'caller' ? ROUTED_LINE : ''
}

/** Removes ROUTED_HEADER from a request, and returns whether it had one. */
export function takeRoutedHeader(fields: Fields): boolean {
  if (fields.get(ROUTED_HEADER) === undefined) return false
  fields.keep((at) => !fields.isNamed(at, [ROUTED_HEADER]))
  return true
}

/** Returns the failure that a called sidecar reports in place of a response. Null: it reports none, or the target is not a sidecar. */
export function findRelayedFailure(
  target: LiveTarget | null,
  fields: Fields,
): RelayedFailure | null {
  return target?.transport ? (RELAYED_FAILURES.get(fields.get('proxy-status') ?? '') ?? null) : null
}

/** Removes the mesh's Proxy-Status from a response. Returns the error that a called sidecar has described in it, or null. */
export function takeSidecarError(
  { internal }: RequestContext,
  upstream: CompiledUpstream,
  target: LiveTarget | null,
  fields: Fields,
): string | null {
  if (target?.transport) {
    const details = takeProxyStatus(fields)
    return details === null ? null : `${target.transport.service} responded with ${details}`
  }
  // An application that passes on the responses of others must not make its callers repeat a request.
  if (internal.port?.isMesh === true && upstream.spec.api === undefined) takeProxyStatus(fields)
  return null
}

/** Gives the access record the result of `takeSidecarError`, if this effective status is an error. */
export function noteSidecarError(
  { internal }: RequestContext,
  status: number,
  reason: string | null,
): void {
  if (reason !== null && status >= 400) internal.responseError = { status, reason }
}

/**
 * On the mesh port: marks an error if the caller may try another replica, or else describes it for the record of the caller's route. The error of an
 * internal API reaches the caller as the response of the calling API. The inner requests of an envelope may have had effects.
 */
export function markForCaller(context: RequestContext, reply: Reply): Reply {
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

/** Returns the Proxy-Status that describes any other error of a sidecar. It has the message, because the reason is not for callers. */
function formatProxyStatus({ code, message = '' }: Reply): string {
  const details = `${code}: ${message}`.slice(0, DETAILS_CHARS_MAX)
  return `${DETAILS}"${details.replaceAll(/[^ -~]|["\\]/g, "'")}"`
}

/** Removes a Proxy-Status of the mesh from a response. Returns its details, or null. */
function takeProxyStatus(fields: Fields): string | null {
  const value = fields.get('proxy-status')
  if (value?.startsWith('raftway-mesh;') !== true) return null
  fields.keep((at) => !fields.isNamed(at, ['proxy-status']))
  return value.startsWith(DETAILS) ? value.slice(DETAILS.length + 1, -1) : null
}
