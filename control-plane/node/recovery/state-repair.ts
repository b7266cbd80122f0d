import { z } from 'zod'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import type { NodeAddress, NodeId, RestoredState, Transport } from '../../ports.ts'
import type { RawNode } from '../../raft/raw-node.ts'
import type { NodeStore } from '../../storage/node-store.ts'
import type { Applier } from '../applier.ts'
import type { ConsensusLoop } from '../consensus-loop.ts'
import type { Leadership } from '../leadership.ts'
import type { Snapshots } from './snapshots.ts'
import type { ConfigDigestGossip } from '../config-digest-gossip.ts'
import { MEMBER_CALL_MS_MAX } from '../../base/peer-bounds.ts'

/** How long a copy of the state may take to arrive. Nothing is applied meanwhile. */
const HEAL_MS_MAX = 60_000
/** How long a follower waits for members it has not heard from before it accepts the leader's copy. */
const HEAL_GRACE_MS = 3_000
/** Delay between two attempts to heal. */
const HEAL_REST_MS = 1_000
const CHECK_MS = 250

const callSchema = z.object({ index: z.int().min(0) })

export type HealingOptions = {
  readonly self: NodeAddress
  readonly raw: RawNode
  readonly applier: Applier
  readonly store: NodeStore
  readonly loop: ConsensusLoop
  readonly leadership: Leadership
  readonly digests: ConfigDigestGossip
  readonly snapshots: Snapshots
  readonly transport: Transport
  readonly clock: Clock
  readonly logger: Logger
  readonly electionMs: number
  /** The whole state was replaced. */
  adopt(restored: RestoredState): void
}

/**
 * Repairs a node whose config differs from the others', by replacing its state. Its log and its acknowledgements are correct; only the
 * state computed from them is wrong.
 *
 * The majority decides which node is wrong. A follower that differs from the leader requests the leader's state, unless a majority of
 * the voters agrees with the follower. A leader that differs from a majority transfers leadership, and is then repaired as a follower.
 */
export class StateRepair {
  readonly #options: HealingOptions
  readonly #stop: () => void
  /** Since when this follower has been known to differ from the leader. */
  #differsSinceMs: number | null = null
  #isBusy = false
  #isStopped = false
  #restUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: HealingOptions) {
    this.#options = options
    this.#stop = options.clock.every(CHECK_MS, () => this.#check())
  }

  stop(): void {
    this.#isStopped = true
    this.#stop()
  }

  /**
   * A member requests a copy of this node's state, at the given index or later. Throws NOT_LEADER, MEMBERSHIP_REFUSED
   * or TIMEOUT.
   */
  async onCall(from: NodeId, body: unknown): Promise<null> {
    const { leadership, applier, clock, snapshots, raw } = this.#options
    leadership.assertLeading()
    const { index } = callSchema.parse(body)
    if (!applier.state.members.has(from)) {
      throw new RaftwayError('MEMBERSHIP_REFUSED', 'only a member gets a copy of the state')
    }
    const deadlineMs = clock.monotonic() + MEMBER_CALL_MS_MAX
    while (applier.index < index && clock.monotonic() < deadlineMs) await pause(clock)
    if (applier.index < index)
      throw new RaftwayError('TIMEOUT', `index ${index} is not applied yet`)
    // Never rejects. The member that requested the state waits for it, and notices a failure itself.
    void snapshots.sendRequested(from, raw.term)
    return null
  }

  #check(): void {
    const { clock, leadership, digests } = this.#options
    if (this.#isBusy || clock.monotonic() < this.#restUntilMs) return
    const { agree, differ } = this.#count()
    if (leadership.isLeading) {
      if (differ.length > agree) this.#handOver(differ)
      return
    }
    const leader = leadership.leader()
    if (leader === null || digests.isSame(leader.id) !== false) {
      this.#differsSinceMs = null
      return
    }
    this.#differsSinceMs ??= clock.monotonic()
    const { voters } = this.#options.applier.confState
    // Plus one: this node agrees with itself.
    if ((agree + 1) * 2 > voters.length) return
    // Voters without a recent comparison could change the result, so they get some time.
    const unheard = voters.length - 1 - agree - differ.length
    const isDecided = (agree + 1 + unheard) * 2 <= voters.length
    if (!isDecided && clock.monotonic() - this.#differsSinceMs < HEAL_GRACE_MS) return
    this.#begin(() => this.#heal(leader))
  }

  /** Number of other voters with the same config, and the voters with a different one. */
  #count(): { readonly agree: number; readonly differ: readonly NodeId[] } {
    const { applier, self, digests } = this.#options
    const others = applier.confState.voters.filter((id) => id !== self.id)
    return {
      agree: others.filter((id) => digests.isSame(id) === true).length,
      differ: others.filter((id) => digests.isSame(id) === false),
    }
  }

  #handOver(to: readonly NodeId[]): void {
    const { leadership, logger, electionMs } = this.#options
    logger.error(
      { differ: to.length },
      'the config of this leader differs from that of the majority: transferring leadership',
    )
    this.#begin(async () => {
      await leadership.transfer(null, 2 * electionMs, new Set(to))
    })
  }

  #begin(work: () => Promise<void>): void {
    const { clock, logger } = this.#options
    this.#isBusy = true
    work()
      .catch((error: unknown) => {
        logger.warn({ reason: describeError(error) }, 'healing failed; it will be retried')
      })
      .finally(() => {
        this.#isBusy = false
        this.#restUntilMs = clock.monotonic() + HEAL_REST_MS
      })
  }

  async #heal(leader: NodeAddress): Promise<void> {
    const { logger, loop } = this.#options
    logger.error({ leader: leader.name }, 'this config DIFFERS from the leader: asking for a copy')
    // While nothing is applied, the copy cannot be older than the state that it replaces.
    await loop.whileNothingIsApplied(() => this.#replace(leader))
    logger.warn({ leader: leader.name }, 'the config was replaced by a copy of the leader')
  }

  async #replace(leader: NodeAddress): Promise<void> {
    const { applier, clock, raw, snapshots, store, transport } = this.#options
    const before = applier.index
    const deadlineMs = clock.monotonic() + HEAL_MS_MAX
    const requested = snapshots.expectFrom(leader.id)
    try {
      const call = { type: 'heal', body: { index: before } }
      await transport.call(leader.peer, call, 2 * MEMBER_CALL_MS_MAX)
      let staged = requested.staged()
      for (; staged === null; staged = requested.staged()) await this.#wait(deadlineMs)
      const { index } = staged.meta
      // The log must contain the entries of the copy, so that a restart finds both.
      while (raw.commit < index || store.log.lastIndex() < index) await this.#wait(deadlineMs)
      if (changesMembership(store.log, before, index)) {
        throw new RaftwayError('MEMBERSHIP_CHANGE_PENDING', 'a membership change is in progress')
      }
      this.#options.adopt(await store.replaceState(staged.incoming))
    } finally {
      await requested.end()
    }
  }

  async #wait(deadlineMs: number): Promise<void> {
    const { clock } = this.#options
    if (this.#isStopped) throw new RaftwayError('STOPPING', 'this node is stopping')
    if (clock.monotonic() > deadlineMs) throw new RaftwayError('TIMEOUT', 'the copy did not arrive')
    await pause(clock)
  }
}

/** Membership changes must go through the core, and a replaced state would bypass it. */
function changesMembership(log: NodeStore['log'], after: number, upTo: number): boolean {
  if (upTo <= after) return false
  const entries = log.entries(after + 1, upTo + 1, Number.POSITIVE_INFINITY)
  return typeof entries === 'string' || entries.some(({ type }) => type !== 'normal')
}

function pause(clock: Clock): Promise<void> {
  return new Promise((resolve) => {
    clock.after(10, () => void yieldToEventLoop(clock).then(resolve))
  })
}
