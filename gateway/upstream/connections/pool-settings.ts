import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import { headBounds } from '../../../shared/http1/head-bounds.ts'
import type { ResponseRules } from '../../http/response-head.ts'
import type { CompiledTarget, CompiledUpstream } from '../../../shared/routing/types.ts'
import type { Deadlines } from '../../base/deadlines.ts'
import { NO_SECRETS, secretPairOf, TlsSource, type TlsSecrets } from './target-tls.ts'

const AGE_STEPS = 16

/** What every pool needs from its worker. */
export type PoolDependencies = {
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  readonly secrets?: TlsSecrets
}

/** What all connections of a pool share. */
export class PoolSettings {
  readonly target: CompiledTarget
  readonly deadlines: Deadlines
  readonly guard: TargetGuard
  readonly connectMs: number
  readonly keepAliveMs: number
  readonly tls: TlsSource
  readonly responses: ResponseRules
  #session: { readonly bytes: Buffer | null; readonly secretPair: string | null } | null = null
  readonly #ageMs: number
  #turn = 0

  constructor(
    target: CompiledTarget,
    upstream: CompiledUpstream,
    { deadlines, guard, secrets = NO_SECRETS }: PoolDependencies,
  ) {
    const { strict, headBytesMax, headFieldsMax } = upstream.responses
    this.target = target
    this.deadlines = deadlines
    this.guard = guard
    this.connectMs = upstream.connectMs
    this.keepAliveMs = upstream.keepAliveMs
    this.tls = new TlsSource(upstream.tls, target.serverName, guard, {
      now: () => deadlines.now(),
      secretPair: () => secretPairOf(upstream.tls, target, secrets),
    })
    this.responses = {
      bounds: headBounds({ headBytesMax, headFieldsMax, targetBytesMax: 0 }),
      isStrict: strict,
    }
    this.#ageMs = upstream.connectionAgeMs
  }

  /** From the last TLS handshake, for resumption. A resumed session keeps its client certificate, so a new one discards it. */
  get session(): Buffer | null {
    return this.#session?.secretPair === this.tls.secretPair() ? this.#session.bytes : null
  }

  set session(bytes: Buffer | null) {
    this.#session = { bytes, secretPair: this.tls.secretPair() }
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
