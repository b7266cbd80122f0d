import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { QUOTA_PERIOD_MS_MAX } from '#shared/base/bounds.ts'
import { credentialNames, quotasGivenBy, readCounted } from '#shared/callers/quota-count.ts'
import type { ConsumerUsage, CountName, QuotaUsage } from '../ports.ts'
import type { ReplicatedState } from './state.ts'

/**
 * Finds counts that are no longer needed: their key, Consumer or quota no longer exists, and their period has ended or never ends. A
 * shared count is dropped after a whole unused period, because its users are unknown. Valid for a single point in time.
 */
export class UnusedCounts {
  readonly #state: Pick<ReplicatedState, 'get' | 'view'>
  readonly #nowMs: number
  /** Quotas by API. The empty name holds those of all Plans, because a token may select any Plan. */
  readonly #quotas = new Map<string, readonly QuotaSpec[]>()

  constructor(state: Pick<ReplicatedState, 'get' | 'view'>, nowMs: number) {
    this.#state = state
    this.#nowMs = nowMs
  }

  of({ consumer: holder, quotas }: ConsumerUsage): readonly CountName[] {
    const due = Object.entries(quotas).filter(([, usage]) => this.#isDue(usage))
    // Most counts are in the middle of their period, so the Consumer need not be read.
    if (due.length === 0) return []
    const consumer = this.#state.get('Consumer', holder)
    const spec = consumer?.kind === 'Consumer' ? consumer.spec : null
    const credentials = credentialNames(spec)
    return due.flatMap(([quota, usage]) => {
      const { key, group } = readCounted(quota)
      const isUsed =
        group === null
          ? spec !== null && (key === null || credentials.has(key)) && this.#isThere(quota, spec)
          : !this.#hasRested(usage)
      return isUsed ? [] : [{ holder, quota }]
    })
  }

  #isDue({ endMs }: QuotaUsage): boolean {
    return endMs <= this.#nowMs || endMs > this.#nowMs + QUOTA_PERIOD_MS_MAX
  }

  #hasRested({ startMs, endMs }: QuotaUsage): boolean {
    return endMs + (endMs - startMs) <= this.#nowMs
  }

  /** Whether a request of the Consumer could still increase this count. */
  #isThere(counted: string, spec: ConsumerSpec): boolean {
    const { key } = readCounted(counted)
    return this.#named(counted, spec).some(({ by }) => (by === 'key') === (key !== null))
  }

  /** All quotas that a count may belong to. */
  #named(counted: string, spec: ConsumerSpec): readonly QuotaSpec[] {
    const [name, api] = readCounted(counted).quota.split('@')
    const own = api === undefined ? (spec.quotas ?? []) : []
    return [...own, ...this.#listQuotas(api ?? '')].filter((each) => each.name === name)
  }

  #listQuotas(api: string): readonly QuotaSpec[] {
    let quotas = this.#quotas.get(api)
    if (quotas === undefined) {
      const givers =
        api === ''
          ? [...this.#state.view('Plan')]
          : [this.#state.get('Api', api), this.#state.get('Defaults', 'default')]
      quotas = givers.flatMap(quotasGivenBy)
      this.#quotas.set(api, quotas)
    }
    return quotas
  }
}
