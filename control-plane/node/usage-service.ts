import { RaftwayError } from '#shared/base/errors.ts'
import { USAGE_COUNTS_MAX } from '#shared/base/bounds.ts'
import type { UsageResponse, UsageReport } from '#shared/protocols/usage-protocol.ts'
import type { Clock } from '../base/clock.ts'
import type {
  Command,
  ConsumerUsage,
  CountName,
  UsageAdjustment,
  UsageCommand,
  UsagePort,
  UsageStep,
} from '../ports.ts'
import type { RawNode } from '../raft/raw-node.ts'
import { encodeCommand } from '../state-machine/command.ts'
import type { Usage, UsageApplied } from '../state-machine/usage.ts'
import { UnusedCounts } from '../state-machine/unused-counts.ts'
import type { Applier } from './applier.ts'
import type { FeatureGate } from './feature-gate.ts'
import { Listeners } from '#shared/base/listeners.ts'

/** Counts that a leader combines into one command. */
const USAGE_COUNTS_GATHERED_MAX = 20_000
/** How long a leader gathers usage reports before it proposes them together. */
const USAGE_GATHER_MS = 100
const USAGE_HOLDERS_CHECKED_MAX = 1_000

/** Usage data that is being collected, or was proposed but not applied yet. */
type Batch = {
  readonly reports: UsageReport[]
  readonly adjustments: UsageAdjustment[]
  readonly unused: CountName[]
  counts: number
  readonly applied: PromiseWithResolvers<void>
}

type UsageServiceOptions = {
  readonly clock: Clock
  readonly raw: Pick<RawNode, 'propose' | 'role'>
  readonly makeId: () => string
  readonly applier: Pick<Applier, 'state'>
  readonly gate: () => Pick<FeatureGate, 'assertAdmitted' | 'markProposed'>
  readonly wake: () => void
}

/**
 * Writes the usage reports of gateways to the log. Reports within USAGE_GATHER_MS share one entry. So usage takes a few
 * log entries per second, however many gateways there are.
 */
export class UsageService implements UsagePort {
  readonly #options: UsageServiceOptions
  #gathered: Batch | null = null
  readonly #proposed = new Map<string, Batch>()
  /** The holders whose counts are checked next. */
  #unchecked: Iterator<string> | null = null
  readonly #listeners = new Listeners<[steps: readonly UsageStep[]]>()
  readonly onGrown = this.#listeners.add

  constructor(options: UsageServiceOptions) {
    this.#options = options
  }

  async count(report: UsageReport): Promise<UsageResponse> {
    this.#assertLeading()
    if (report.counts.some(({ used }) => used > 0)) {
      await this.#enqueue(report.counts.length, ({ reports }) => reports.push(report))
    }
    return { totals: this.#usage.totalsFor(report.counts, this.#options.clock.now()) }
  }

  async adjust(adjustment: UsageAdjustment): Promise<UsageResponse> {
    this.#assertLeading()
    await this.#enqueue(1, ({ adjustments }) => adjustments.push(adjustment))
    return { totals: this.#usage.computeTotals([adjustment]) }
  }

  /** Drops usage counts that are no longer needed, if this node is the leader. Each call checks the next group of holders. */
  dropUnused(nowMs: number): void {
    if (this.#options.raw.role !== 'leader') return
    const found = this.#findUnused(nowMs)
    if (found.length === 0) return
    // If the proposal fails, a later check finds the same counts.
    this.#enqueue(found.length, ({ unused }) => unused.push(...found)).catch(() => {})
  }

  #findUnused(nowMs: number): readonly CountName[] {
    const { state } = this.#options.applier
    const unused = new UnusedCounts(state, nowMs)
    const found: CountName[] = []
    this.#unchecked ??= state.usage.holders()
    for (let at = 0; at < USAGE_HOLDERS_CHECKED_MAX && found.length < USAGE_COUNTS_MAX; at++) {
      const next = this.#unchecked.next()
      if (next.done === true) {
        this.#unchecked = null
        break
      }
      const usage = state.usage.of(next.value)
      if (usage !== null) found.push(...unused.of(usage))
    }
    return found.slice(0, USAGE_COUNTS_MAX)
  }

  of(consumer: string): ConsumerUsage | null {
    return this.#usage.of(consumer)
  }

  /** A usage command was applied, whichever node proposed it. */
  onApplied(id: string, { grown }: UsageApplied): void {
    if (grown.length > 0 && this.#options.raw.role === 'leader') {
      this.#listeners.emit(grown)
    }
    this.#proposed.get(id)?.applied.resolve()
    this.#proposed.delete(id)
  }

  /** Leadership was lost, or the node stops. Pending usage may or may not be counted. */
  abandon(error: RaftwayError): void {
    const batches = [...this.#proposed.values()]
    if (this.#gathered !== null) batches.push(this.#gathered)
    this.#gathered = null
    this.#unchecked = null
    this.#proposed.clear()
    for (const { applied } of batches) applied.reject(error)
  }

  get #usage(): Usage {
    return this.#options.applier.state.usage
  }

  #enqueue(counts: number, add: (batch: Batch) => void): Promise<void> {
    const batch = (this.#gathered ??= this.#newBatch())
    add(batch)
    batch.counts += counts
    if (batch.counts >= USAGE_COUNTS_GATHERED_MAX) this.#propose(batch)
    return batch.applied.promise
  }

  #newBatch(): Batch {
    const batch = {
      reports: [],
      adjustments: [],
      unused: [],
      counts: 0,
      applied: Promise.withResolvers<void>(),
    }
    this.#options.clock.after(USAGE_GATHER_MS, () => this.#propose(batch))
    return batch
  }

  #propose(batch: Batch): void {
    if (this.#gathered !== batch) return
    this.#gathered = null
    const { clock, raw, makeId, gate, wake } = this.#options
    const { reports, adjustments, unused } = batch
    const id = makeId()
    const command: UsageCommand & Command = {
      type: 'usage',
      id,
      atMs: clock.now(),
      reports,
      adjustments,
      unused,
    }
    try {
      gate().assertAdmitted(command)
      if (raw.propose([encodeCommand(command)]) !== 'ok') {
        throw new RaftwayError('OVERLOADED', 'the usage was not appended to the log')
      }
    } catch (error) {
      batch.applied.reject(error)
      return
    }
    gate().markProposed(command)
    this.#proposed.set(id, batch)
    wake()
  }

  #assertLeading(): void {
    if (this.#options.raw.role !== 'leader') {
      throw new RaftwayError('NOT_LEADER', 'this node is not the leader')
    }
  }
}
