import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { CompiledTarget, CompiledUpstream } from '#shared/routing/types.ts'
import type { Deadlines } from '../../base/deadlines.ts'
import { EitherPool } from './either-pool.ts'
import { TargetPool } from './target-pool.ts'
import type {
  UpstreamCall,
  UpstreamConnection,
  UpstreamConnections,
  UpstreamHandler,
  UpstreamRequest,
} from './upstream-connection.ts'
import { NO_SECRETS, type TlsSecrets } from './target-tls.ts'
import type { DialedTarget } from './transport.ts'
import { omitConsumerLines } from '../../http/consumer-fields.ts'

/** This thread's connections to one target, whatever the protocol. */
type Pool = {
  call(request: UpstreamRequest, handler: UpstreamHandler): UpstreamCall
  /** Accepts no further calls. Calls in flight may finish. */
  close(): void
}

type SharedPool = {
  readonly key: string
  readonly pool: Pool
  /** Connections that were opened and not released. At 0 the pool closes. */
  users: number
}

/** Connects to targets over HTTP/1.1 or HTTP/2, as the upstream specifies. Upstreams with the same address and settings share a pool. */
export class Connections implements UpstreamConnections {
  readonly #deadlines: Deadlines
  readonly #guard: TargetGuard
  readonly #secrets: TlsSecrets
  readonly #pools = new Map<string, SharedPool>()
  /** Closed pools whose last calls are still in flight. */
  readonly #closing = new Set<Pool>()
  #whenClosed: (() => void) | null = null

  constructor(deadlines: Deadlines, guard: TargetGuard, secrets = NO_SECRETS) {
    this.#secrets = secrets
    this.#deadlines = deadlines
    this.#guard = guard
  }

  open(target: DialedTarget, upstream: CompiledUpstream): UpstreamConnection {
    const { protocol, proxyProtocol, connectMs, connectionsMax, keepAliveMs, connectionAgeMs } =
      upstream
    const { origin, serverName } = target
    const responses = Object.values(upstream.responses).join(' ')
    const tls =
      target.transport?.service ?? (upstream.tls === null ? '' : JSON.stringify(upstream.tls))
    const key = `${protocol} ${proxyProtocol} ${origin} ${serverName} ${connectMs} ${connectionsMax} ${keepAliveMs} ${connectionAgeMs} ${upstream.retries > 0} ${responses} ${tls}`
    const shared = this.#pools.get(key) ?? this.#makePool(key, target, upstream)
    shared.users += 1
    const guard = this.#guard
    const { pool } = shared
    let forGrpc: UpstreamConnection | null = null
    const choosesHttp2 = ({ context }: UpstreamRequest): boolean =>
      protocol === 'http1' &&
      upstream.spec.protocol === undefined &&
      proxyProtocol === 'none' &&
      (target.transport !== undefined || context?.internal.port?.isMesh === true)
    return {
      get denied() {
        return guard.denialOf(target.socketPath ?? `${target.host}:${target.port}`)
      },
      call: (given, handler) => {
        const request = target.transport === undefined ? given : withVouchedConsumer(given)
        if (!request.needsHttp2 || !choosesHttp2(request)) return pool.call(request, handler)
        forGrpc ??= this.open(target, { ...upstream, protocol: 'http2' })
        return forGrpc.call(request, handler)
      },
      release: () => {
        this.#release(shared)
        forGrpc?.release()
      },
    }
  }

  close(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#whenClosed = resolve
    for (const shared of this.#pools.values()) this.#closePool(shared)
    this.#pools.clear()
    if (this.#closing.size === 0) resolve()
    return promise
  }

  /** Number of open pools, for tests and metrics. */
  get count(): number {
    return this.#pools.size
  }

  #makePool(key: string, target: CompiledTarget, upstream: CompiledUpstream): SharedPool {
    const parts = {
      deadlines: this.#deadlines,
      guard: this.#guard,
      secrets: this.#secrets,
      onEmpty: () => this.#onEmpty(pool),
      onUnreachable: () => {},
    }
    const pool: Pool =
      upstream.protocol === 'http2' || (upstream.protocol === 'auto' && target.isTls)
        ? new EitherPool(target, upstream, parts)
        : new TargetPool(target, upstream, parts)
    const shared = { key, pool, users: 0 }
    this.#pools.set(key, shared)
    return shared
  }

  #release(shared: SharedPool): void {
    shared.users -= 1
    if (shared.users > 0) return
    if (this.#pools.get(shared.key) === shared) this.#pools.delete(shared.key)
    this.#closePool(shared)
  }

  #closePool({ pool }: SharedPool): void {
    this.#closing.add(pool)
    pool.close()
  }

  #onEmpty(pool: Pool): void {
    this.#closing.delete(pool)
    if (this.#closing.size === 0) this.#whenClosed?.()
  }
}

/** Sidecars trust `X-Consumer-*`. Every request to one passes here, including those of mirrors and scripts. */
function withVouchedConsumer(request: UpstreamRequest): UpstreamRequest {
  return { ...request, lines: omitConsumerLines(request.lines) + (request.consumerLines ?? '') }
}
