import { hostNamed } from '#shared/definitions/upstreams/host-header.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import {
  attemptTarget,
  callWithSecrets,
  signedCall,
  type SecretRefusal,
} from './call-with-secrets.ts'
import { grpcTimeoutMs } from '../../http/grpc.ts'
import type { Exchange } from '../../http/exchange.ts'
import { writeProxyHeader } from '../../http/proxy-protocol/write-proxy-header.ts'
import type { PluginPhases, RequestContext, TargetCredential } from '../context.ts'
import { hasRequestUrls, translateRequestUrls } from './translate-addresses.ts'
import { without } from '../../http/hop-by-hop.ts'
import type { LiveTarget } from '../../upstream/live-upstreams.ts'
import { callBegan } from '../../upstream/target-state.ts'
import type {
  UpstreamCall,
  UpstreamHandler,
} from '../../upstream/connections/upstream-connection.ts'
import { routedLine } from '../mesh/hop-headers.ts'
import { fromFields } from '../plugin-response.ts'
import { untagSessions } from '../mesh/replica-affinity.ts'
import { describeConsumer } from '../mesh/vouched-consumer.ts'

const VIA_FIELD = ['via']
/** Lets the deadline of a gRPC call expire before the timeouts that it replaces. Those would count against the target. */
const AFTER_DEADLINE_MS = 1_000

/**
 * Creates the call for one attempt, which the caller starts. The target counts it as in flight until `callEnded`, even if it is refused.
 */
export function callTarget(
  context: RequestContext,
  upstream: CompiledUpstream,
  { live, credential }: { readonly live: LiveTarget; readonly credential: TargetCredential | null },
  handler: UpstreamHandler,
): UpstreamCall | SecretRefusal {
  const { target, state } = live
  const { route } = context
  const { exchange } = context.internal
  const { bodyLength, method, upgrade } = context.outgoing
  const timeouts = route === null ? null : route.traits.timeouts
  const { firstByteMs, idleMs } = callTimeouts(
    upstream,
    context.isGrpc ? findCallMs(context, live) : null,
  )
  context.attempt.target = target.origin
  context.attempt.count += 1
  context.attempt.hasCredential = credential !== null
  callBegan(state)
  const host =
    credential === null
      ? hostFor(target, upstream, exchange)
      : signedHost(target, upstream, exchange)
  const own = context.internal.requestLines ?? ''
  const given = live.transport === null ? own : untagSessions(own, live) + routedLine(context, live)
  context.internal.isRequestFinal = true
  const lines = hasRequestUrls(context)
    ? translateRequestUrls(given, `${target.isTls ? 'https' : 'http'}://${host}`, context)
    : given
  const request = {
    method,
    path: context.outgoing.path,
    host,
    lines: upstream.sendsVia ? lines : without(lines, VIA_FIELD),
    consumerLines: live.transport === null ? '' : describeConsumer(context),
    bodyLength: bodyLength === 0 ? 0 : upstreamBodyLength(context),
    expectsContinue: exchange.expectsContinue && context.outgoing.body === null,
    upgrade,
    needsHttp2: context.isGrpc,
    proxyHeader: upstream.proxyProtocol === 'none' ? null : buildProxyHeader(exchange, upstream),
    firstByteMs: timeouts?.firstByteMs ?? firstByteMs,
    idleMs: timeouts?.idleMs ?? context.outgoing.idleMs ?? idleMs,
    context,
  }
  const { secrets } = context.outgoing
  if (secrets === null && credential === null) return live.connection.call(request, handler)
  const outgoing = { request, body: findWholeBody(context), upstream, target: live, credential }
  return secrets === null
    ? signedCall(outgoing, handler)
    : callWithSecrets(secrets, outgoing, handler)
}

/** The deadline of a gRPC call. Between sidecars, a call without one may be quiet forever, because pings detect a dead peer. */
function findCallMs({ exchange, internal }: RequestContext, live: LiveTarget): number | null {
  const { port } = internal
  const isInMesh = port !== null && (port.isMesh === true || live.transport !== null)
  return grpcTimeoutMs(exchange) ?? (isInMesh && exchange.protocol === 'HTTP/2' ? Infinity : null)
}

/** The timeouts of an upstream for a call with a deadline of `callMs`, or none. A longer deadline replaces those that are defaults. */
export function callTimeouts(
  upstream: CompiledUpstream,
  callMs: number | null,
): Pick<CompiledUpstream, 'firstByteMs' | 'idleMs'> {
  if (callMs === null) return upstream
  const { timeouts } = upstream.spec
  const ms = callMs + AFTER_DEADLINE_MS
  return {
    firstByteMs: Math.max(upstream.firstByteMs, timeouts?.firstByte === undefined ? ms : 0),
    idleMs: Math.max(upstream.idleMs, timeouts?.idle === undefined ? ms : 0),
  }
}

/** Asks the route's plugins for the credential of an attempt. Null: there is none. A promise never rejects. */
export function credentialFor(
  context: RequestContext,
  upstream: CompiledUpstream,
  live: LiveTarget,
): ReturnType<NonNullable<PluginPhases['credential']>> {
  const phases = context.internal.plugins?.credential ?? null
  if (phases === null) return null
  context.internal.isRequestFinal = false
  const { target } = live
  const described = attemptTarget(target, upstream, signedHost(target, upstream, context.exchange))
  for (const credentialOf of phases) {
    const credential = credentialOf(context, described)
    if (credential !== null) return credential
  }
  return null
}

/** Whether the plugin of a credential wants to replay the request with another one, after this response. */
export function isCredentialRejected(
  credential: TargetCredential | null,
  status: number,
  fields: Fields,
): boolean {
  return credential?.shouldReplay?.({ status, headers: fromFields(fields) }) === true
}

/** Behind a shared address, a client could send the credential to a server of its own by choosing the Host. */
function signedHost(
  target: CompiledTarget,
  upstream: CompiledUpstream,
  exchange: Exchange,
): string {
  return upstream.spec.hostHeader === undefined
    ? target.authority
    : hostFor(target, upstream, exchange)
}

/** The body that plugins have gathered, in this API or in one that calls it. */
export function findWholeBody({
  calledBy,
  outgoing: { body: gathered },
}: RequestContext): Buffer | null {
  return gathered ?? (calledBy === null ? null : findWholeBody(calledBy))
}

/** The Host header for a target. */
export function hostFor(
  { authority }: CompiledTarget,
  { hostHeader }: Pick<CompiledUpstream, 'hostHeader'>,
  exchange: Pick<Exchange, 'authority'>,
): string {
  if (hostHeader === 'client') return exchange.authority
  return hostNamed(hostHeader) ?? authority
}

/**
 * The length of the body for the target. Null if an HTTP/2 client announces trailers: HTTP/1.1 can send them only after a
 * chunked body (RFC 9110 6.5).
 */
function upstreamBodyLength({
  exchange,
  outgoing: { bodyLength, body: gathered },
}: RequestContext): number | null {
  if (exchange.protocol !== 'HTTP/2' || gathered !== null) return bodyLength
  return exchange.header('trailer') === undefined ? bodyLength : null
}

/** The PROXY protocol header for a target of this upstream. Null: the upstream uses none. */
export function buildProxyHeader(
  { clientAddress, localAddress, localPort }: Exchange,
  { proxyProtocol }: CompiledUpstream,
): Uint8Array | null {
  if (proxyProtocol === 'none') return null
  return writeProxyHeader(proxyProtocol, {
    // Behind a trusted proxy, the client's port is unknown.
    source: { address: clientAddress, port: 0 },
    destination: { address: localAddress, port: localPort },
  })
}
