import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { mergeLimits, type GivenLimits } from '#shared/callers/merge-limits.ts'
import type { Entitlements } from '../../callers/consumers/grants.ts'
import { compileLimit, type CompiledLimit, type LimitNamespace } from './compiled-limit.ts'
import { isFor } from './limit-scope.ts'

/** The limits of a route, merged with those of the client. */
export class MergedLimits {
  readonly #own: readonly RateLimitSpec[]
  readonly #place: LimitNamespace
  readonly #withoutCaller: readonly CompiledLimit[]
  readonly #ofCallers = new WeakMap<Entitlements, readonly CompiledLimit[]>()
  /** Compiled limits by definition. Most come from Plans, so many clients share the same objects. */
  readonly #compiled = new WeakMap<RateLimitSpec, CompiledLimit>()

  constructor(own: readonly RateLimitSpec[], place: LimitNamespace) {
    this.#own = own
    this.#place = place
    this.#withoutCaller = this.#merge(NOTHING)
  }

  /** Returns the limits for a client. Unlimited ones are omitted. */
  of(entitlements: Entitlements | null): readonly CompiledLimit[] {
    if (entitlements === null) return this.#withoutCaller
    if (entitlements.limits.size === 0 && !entitlements.replacesLimits) return this.#withoutCaller
    let merged = this.#ofCallers.get(entitlements)
    if (merged === undefined) {
      merged = this.#merge(entitlements)
      this.#ofCallers.set(entitlements, merged)
    }
    return merged
  }

  #merge(given: GivenLimits): readonly CompiledLimit[] {
    return mergeLimits(this.#own, given, this.#place.bucket).flatMap((merged) => {
      if (this.#place.isTrial === true && !this.#own.includes(merged.limit)) return []
      const limit = this.#compile(merged.limit, merged.bucket)
      if (limit === null) return []
      return merged.takenBy === null ? limit : beside(merged.takenBy, limit)
    })
  }

  #compile(spec: RateLimitSpec, bucket: string): CompiledLimit | null {
    const known = this.#compiled.get(spec)
    if (known !== undefined) return known
    const limit = compileLimit(spec, { ...this.#place, bucket })
    if (limit !== null) this.#compiled.set(spec, limit)
    return limit
  }
}

/** A client's limit replaces the route's limit for some requests only. For all others the route's limit stays. */
function beside(taking: RateLimitSpec, own: CompiledLimit): CompiledLimit {
  return { ...own, concerns: (context) => !isFor(taking, context) && own.concerns(context) }
}

const NOTHING: GivenLimits = { limits: new Map(), replacesLimits: false }
