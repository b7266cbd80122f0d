import { readHost } from '#gateway/http/host.ts'
import { isRelayed } from '#gateway/http/relayed.ts'
import {
  NO_CONFIG,
  NO_TRACE,
  SERVER_OPTIONS,
  withReason,
  type Reply,
  type StageResult,
} from '#gateway/http/reply.ts'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import type { PortRules, RequestContext } from '#gateway/request/context.ts'
import { callerNotAllowed } from '#gateway/request/mesh/calling-service.ts'
import { takeRoutedHeader } from '#gateway/request/mesh/hop-headers.ts'
import type { RequestServices } from '#gateway/request/services.ts'
import type { Services } from '#shared/registry/extension.ts'
import { TIMEOUT_MS_MAX } from '#shared/base/bounds.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { MESH_SUFFIX } from '#shared/definitions/service-identity.ts'
import { meshError } from './errors.ts'
import { ExternalHosts, refuseTunnel } from './external-hosts.ts'
import type { MeshWorker } from './mesh-worker.ts'
import type { CallOptions } from '../protocol.ts'

/** How long a call waits while its sidecar has no certificate or no list of services yet. @limit Service mesh */
const STARTUP_WAIT_MS = 5_000
/** How long a call waits for a service without a ready replica. The registry may be a moment behind. @limit Service mesh */
const REPLICA_WAIT_MS = 1_000
/** The called sidecar enforces the timeouts of its routes. The caller's are longer by this, and only detect a lost machine. */
const TIMEOUT_MARGIN_MS = 5_000
/** For a service without upstreams, whose plugins respond. */
const TIMEOUT_MS_MIN = 60_000

const RELAYED = meshError('RELAYED_CALL')
const NOT_READY = withReason(
  NO_CONFIG,
  'the sidecar has not received its certificate and the services from a node yet',
)

/** Returns the outbound port: it forwards the calls of the application to the service in their host. */
export function createOutboundPort(
  mesh: MeshWorker,
  { guard, options }: WorkerHost,
): Services['port'] {
  const external = new ExternalHosts(options.mesh.outboundHosts, guard)
  return {
    name: 'outbound',
    onConnect(authority, takeOver) {
      const host = readHost(authority) ?? ''
      const destination = external.find(host, authority)
      // gRPC clients show a refused CONNECT without its reason, so a call to a service is refused inside the tunnel.
      if (destination === null && (looksLikeService(host) || mesh.find(host) !== undefined))
        return host
      if (destination === null) refuseTunnel(takeOver(), hostNotAllowed(host))
      else external.openTunnel(takeOver(), destination)
      return null
    },
    createRules: (services) => new OutboundRules(mesh, external, services),
  }
}

class OutboundRules implements PortRules {
  readonly #mesh: MeshWorker
  readonly #external: ExternalHosts
  readonly #services: RequestServices
  /** Of the services that were called. */
  readonly #upstreams = new Map<string, CompiledUpstream>()

  constructor(mesh: MeshWorker, external: ExternalHosts, services: RequestServices) {
    this.#mesh = mesh
    this.#external = external
    this.#services = services
    mesh.onChange(() => this.#updateUpstreams())
  }

  route(context: RequestContext): StageResult {
    const { exchange } = context.internal
    const { current, upstreams } = this.#services
    const { authority, host } = exchange
    context.internal.revision = current.revision
    // The guard keeps the definitions of this gateway away. Those of another one on this machine could borrow its identity.
    if (!exchange.usesProxy && isRelayed(exchange.header('via'), exchange.header(RELAY_MARK.name)))
      return RELAYED
    if (exchange.path === '*') return SERVER_OPTIONS
    if (exchange.method === 'TRACE') return NO_TRACE
    if (current.isExpired) return NO_CONFIG
    const destination = this.#external.find(host, authority)
    if (destination !== null)
      return void (context.upstream = this.#external.upstreamFor(destination, upstreams))
    const service = host.endsWith(MESH_SUFFIX) ? host.slice(0, -MESH_SUFFIX.length) : host
    takeRoutedHeader(exchange.fields)
    if (looksLikeService(host) || this.#mesh.find(service) !== undefined)
      context.internal.fields = { callerService: this.#mesh.group, calledService: service }
    if (!this.#mustWait(service)) return this.#choose(context, service)
    return this.#waitFor(service).then(() =>
      context.isOver ? undefined : this.#choose(context, service),
    )
  }

  done({ attempt, code, internal }: RequestContext): void {
    if (!internal.fields?.calledService) return
    // The called sidecar also records a call that the application has cancelled.
    const isForwarded = attempt.upstreamMs !== null || (code === null && internal.wasSent)
    Object.assign(internal.fields, { hop: isForwarded ? 'forwarded' : 'caller' })
  }

  #choose(context: RequestContext, service: string): Reply | undefined {
    const mesh = this.#mesh
    if (!mesh.isReady) return NOT_READY
    const view = mesh.find(service)
    if (view === undefined) {
      const { host } = context.exchange
      const message = `there is no service ${service}: \`raftway get services\` lists them`
      return looksLikeService(host) ? meshError('UNKNOWN_SERVICE', message) : hostNotAllowed(host)
    }
    context.internal.fields ??= { callerService: mesh.group, calledService: service }
    if (view === 'forbidden') {
      mesh.calls.deny(mesh.group, service)
      return callerNotAllowed(mesh.group, service)
    }
    context.upstream = this.#upstreams.get(service) ?? this.#compile(service, view)
    return undefined
  }

  #mustWait(service: string): boolean {
    const view = this.#mesh.find(service)
    return !this.#mesh.isReady || (typeof view === 'object' && view.replicas.length === 0)
  }

  #waitFor(service: string): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        stopTimer()
        stopListening()
        resolve()
      }
      const stopTimer = this.#services.after(
        this.#mesh.isReady ? REPLICA_WAIT_MS : STARTUP_WAIT_MS,
        end,
      )
      const stopListening = this.#mesh.onChange(() => this.#mustWait(service) || end())
    })
  }

  #compile(service: string, { earlyHints, timeoutMs }: CallOptions): CompiledUpstream {
    const ms = toCallerTimeoutMs(timeoutMs)
    // As defaults instead of options, so that a longer deadline of a gRPC call replaces them.
    const upstream = {
      ...compileUpstream(`Service/${service}`, {
        discover: { group: service },
        redirects: 'keep',
        earlyHints,
      }),
      firstByteMs: ms,
      idleMs: ms,
    }
    this.#upstreams.set(service, upstream)
    this.#services.upstreams.adopt(upstream.key, upstream)
    return upstream
  }

  #updateUpstreams(): void {
    const { upstreams } = this.#services
    for (const [service, { key, idleMs, spec }] of this.#upstreams) {
      const view = this.#mesh.find(service)
      if (typeof view !== 'object') {
        this.#upstreams.delete(service)
        upstreams.adopt(key, null)
      } else if (
        idleMs !== toCallerTimeoutMs(view.timeoutMs) ||
        spec.earlyHints !== view.earlyHints
      )
        this.#compile(service, view)
    }
  }
}

function toCallerTimeoutMs(calleeMs: number): number {
  return Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS_MIN, calleeMs)) + TIMEOUT_MARGIN_MS
}

/** Names of services may contain dots too, but an unknown host with dots is more likely outside the mesh. */
function looksLikeService(host: string): boolean {
  if (host.endsWith(MESH_SUFFIX)) return true
  return /^[\w-]+$/.test(host) && host !== 'localhost'
}

function hostNotAllowed(host: string): Reply {
  const remedy = 'add it to --outbound-hosts of the sidecar, or to NO_PROXY of the application'
  return meshError('HOST_NOT_ALLOWED', `${host} is not a service: ${remedy}`)
}
