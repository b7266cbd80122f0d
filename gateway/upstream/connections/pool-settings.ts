import type { Socket } from 'node:net'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { headBounds } from '../../http/http1/head-bounds.ts'
import type { ResponseRules } from '../../http/response-head.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import type { Deadlines } from '../../base/deadlines.ts'
import { dial, type DialOptions } from './dial.ts'
import { IdleTimeout } from './idle-timeout.ts'
import { NO_SECRETS, readSecretPair, TlsSource, type TlsSecrets } from './target-tls.ts'
import type { DialedTarget, MeshTransport } from './transport.ts'

const AGE_STEPS = 16
/** A close that crossed a request arrives within one round trip. After this time, the target was working on the request. */
export const STALE_CLOSE_MS_MAX = 1_000

/** What every pool needs from its worker. */
export type PoolDependencies = {
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  readonly secrets?: TlsSecrets
}

/** What all connections of a pool share. */
export class PoolSettings {
  readonly target: DialedTarget
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  readonly connectMs: number
  readonly keepAliveMs: number
  readonly tls: Pick<TlsSource, 'get' | 'refresh' | 'version'>
  readonly responses: ResponseRules
  readonly idleTimeout: IdleTimeout
  /** Whether a request may be sent again if its connection was found closed. The target may have seen it, so `attempts: 0` forbids that. */
  readonly replaysStale: boolean
  #session: { readonly bytes: Buffer; readonly tlsVersion: number } | null = null
  readonly #ageMs: number
  #turn = 0

  constructor(
    target: DialedTarget,
    upstream: CompiledUpstream,
    { deadlines, guard, secrets = NO_SECRETS }: PoolDependencies,
  ) {
    const { strict, headBytesMax, headFieldsMax } = upstream.responses
    this.target = target
    this.deadlines = deadlines
    this.guard = guard
    this.connectMs = upstream.connectMs
    this.keepAliveMs = upstream.keepAliveMs
    this.idleTimeout = new IdleTimeout(deadlines.now)
    this.replaysStale = upstream.retries > 0
    this.tls =
      target.transport !== undefined
        ? toTlsSource(target.transport)
        : new TlsSource(upstream.tls, target.serverName, guard, {
            now: () => deadlines.now(),
            secretPair: () => readSecretPair(upstream.tls, target, secrets),
          })
    this.responses = {
      bounds: headBounds({ headBytesMax, headFieldsMax, targetBytesMax: 0 }),
      isStrict: strict,
    }
    this.#ageMs = upstream.connectionAgeMs
  }

  /** From the last TLS handshake, for resumption. A resumed session keeps its client certificate, so a new one discards it. */
  get #resumable(): Buffer | null {
    return this.#session?.tlsVersion === this.tls.version ? this.#session.bytes : null
  }

  /** Starts a connection with the current client certificate, whose version is then `tls.version`. Throws like `dial`. */
  dial(options: Pick<DialOptions, 'onread' | 'protocols' | 'proxyHeader'>): Socket {
    const { guard, target } = this
    const tls = target.isTls ? this.tls.get() : null
    const tlsVersion = this.tls.version
    const socket = dial(target, { ...options, guard, session: this.#resumable, tls })
    // A resumed session would skip the transport's check of the target.
    if (target.transport !== undefined) return socket
    return socket.on('session', (bytes: Buffer) => {
      if (tlsVersion === this.tls.version) this.#session = { bytes, tlsVersion }
    })
  }

  /**
   * Returns the maximum age of the next connection in milliseconds: up to 10 % less than configured, in rotation. Otherwise
   * connections opened together would all be replaced together.
   */
  nextAgeMs(): number {
    // 7 and 16 have no common factor, so every step occurs.
    this.#turn = (this.#turn + 7) % AGE_STEPS
    return this.#ageMs * (1 - this.#turn / AGE_STEPS / 10)
  }
}

function toTlsSource(transport: MeshTransport): PoolSettings['tls'] {
  return {
    get: () => transport.tlsOptions(),
    refresh: () => {},
    get version() {
      return transport.version
    },
  }
}
