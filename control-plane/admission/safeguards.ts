import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { isLeftAlone, type Kind } from '#shared/definitions/kinds.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { runInSlices } from '#shared/process/slices.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane, WriteRequest } from '../ports.ts'
import { isUndo } from './exemptions.ts'
import type { AdmissionRule } from './rule.ts'
import {
  certificateRisks,
  massDeletionRisks,
  missingPluginRisks,
  unstagedSecretRisks,
  type Fleet,
} from './rules/risks.ts'
import { SizeLimits, type SizeOptions } from './rules/size-limits.ts'
import { Withdrawals, WITHDRAWN_MS_MAX } from './rules/withdrawals.ts'
import { createWriteBudget } from './rules/write-budget.ts'

/** Revisions in one read of the history. Each may be large. */
const PAGE_REVISIONS = 4

type SafeguardOptions = Fleet & {
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly logger: Logger
  readonly sealKeys: SealKeys
  readonly sizes: SizeOptions
}

/** The rules against accidents. Unlike `RULES`, they also depend on the history, the gateways and the options of the node. */
export class Safeguards {
  readonly rules: readonly AdmissionRule[]
  readonly #options: SafeguardOptions
  readonly #withdrawals: Withdrawals
  readonly #stops: readonly (() => void)[]
  #historyRead = Promise.resolve()

  constructor(options: SafeguardOptions) {
    const { plane, clock } = options
    const sizes = new SizeLimits(options.sizes)
    this.#options = options
    this.#withdrawals = new Withdrawals(options.sealKeys)
    this.rules = [
      // The config fits into the memory of nodes and gateways.
      { validate: (write) => sizes.check(write) },
      // A team does not push the revisions of others out of the history.
      createWriteBudget(clock),
      // A write that looks like an accident needs a confirmation.
      { risks: (write) => massDeletionRisks(write, options) },
      { risks: (write) => this.#withdrawals.findRisks(write) },
      { risks: certificateRisks },
      { risks: (write) => missingPluginRisks(write, options) },
      { risks: unstagedSecretRisks },
    ]
    this.#stops = [
      plane.onApplied((change) => {
        if (plane.isLeader) sizes.onApplied(change)
        else sizes.reset()
        const { marked } = change
        // It only computes, and `Withdrawals` knows the revision from the first step on.
        if (marked !== undefined) void runInSlices(this.#withdrawals.add(marked), clock)
      }),
      plane.onReset(() => {
        sizes.reset()
        this.#historyRead = this.#readHistory()
      }),
    ]
  }

  /** Resolves when a node that has just started knows what was withdrawn. Changes of access and an undo do not wait. Never rejects. */
  async untilReady(action: WriteRequest['action'], kinds: ReadonlySet<Kind>): Promise<void> {
    const isOfAccess =
      action.type !== 'replace' &&
      kinds.values().every((kind) => kind === 'Consumer' || isLeftAlone(kind))
    if (!isOfAccess && !isUndo(action)) await this.#historyRead
  }

  close(): void {
    for (const stop of this.#stops) stop()
  }

  async #readHistory(): Promise<void> {
    const { plane, clock, logger } = this.#options
    const filter = { markedSinceMs: clock.now() - WITHDRAWN_MS_MAX, limit: PAGE_REVISIONS }
    try {
      for (let before = plane.state.revision + 1; before > 1;) {
        const page = await plane.state.readHistory({ ...filter, before })
        for (const each of page) await runInSlices(this.#withdrawals.add(each), clock)
        before = page[PAGE_REVISIONS - 1]?.revision ?? 0
      }
    } catch (error) {
      logger.warn(
        { reason: describeError(error) },
        'withdrawn changes could not be read from the history',
      )
    }
  }
}
