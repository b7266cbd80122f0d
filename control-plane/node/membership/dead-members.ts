import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../../base/clock.ts'
import type { NodeAddress, NodeId, Transport } from '../../ports.ts'
import type { Applier } from '../applier.ts'
import type { Leadership } from '../leadership.ts'
import type { MembershipChanges } from './membership-changes.ts'
import { FORM_LOG_MS } from '../../base/peer-bounds.ts'

/** Longest interval between a leader's checks for dead members. */
const DEAD_CHECK_MS_MAX = 1_000

/** When a silent member is removed automatically. */
export type DeadMemberRule = {
  /** Milliseconds without a message from the member. */
  readonly afterMs: number
  /** The cluster keeps at least this many voters. */
  readonly votersMin: number
}

export type DeadMembersOptions = {
  /** Null disables automatic removal. */
  readonly removeDead: DeadMemberRule | null
  readonly self: NodeAddress
  readonly applier: Applier
  readonly leadership: Leadership
  readonly changes: MembershipChanges
  readonly transport: Transport
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Removes members that were silent for a long time, if the operator has enabled it. Runs on the leader, removes one member at a time,
 * and only while enough voters remain and a majority of them responds.
 *
 * Silence accumulates from check to check while this node is the leader. Each check adds little more than its interval. So a machine
 * that slept, or a new leader, does not count time in which it could not listen.
 */
export class DeadMembers {
  readonly #options: DeadMembersOptions
  readonly #silentMs = new Map<NodeId, number>()
  readonly #stop: () => void
  #checkedMs: number
  #isRemoving = false
  #loggedMs = -Infinity
  #removed = 0

  constructor(options: DeadMembersOptions) {
    const { removeDead, clock } = options
    this.#options = options
    this.#checkedMs = clock.monotonic()
    this.#stop =
      removeDead === null
        ? () => {}
        : clock.every(Math.min(DEAD_CHECK_MS_MAX, removeDead.afterMs / 10), () =>
            this.#check(removeDead),
          )
  }

  /** Number of members that this node has removed automatically since it started. */
  get removed(): number {
    return this.#removed
  }

  stop(): void {
    this.#stop()
  }

  #check(rule: DeadMemberRule): void {
    const { applier, leadership, clock, self, transport } = this.#options
    const nowMs = clock.monotonic()
    const elapsedMs = nowMs - this.#checkedMs
    this.#checkedMs = nowMs
    const others = [...applier.state.members.values()].filter(({ id }) => id !== self.id)
    for (const id of this.#silentMs.keys()) {
      if (!leadership.isLeading || !others.some((one) => one.id === id)) this.#silentMs.delete(id)
    }
    if (!leadership.isLeading) return
    const countedMs = Math.min(elapsedMs, 2 * Math.min(DEAD_CHECK_MS_MAX, rule.afterMs / 10))
    for (const { id } of others) {
      const isHeard = (transport.lastHeardMs(id) ?? Infinity) <= elapsedMs
      this.#silentMs.set(id, isHeard ? 0 : (this.#silentMs.get(id) ?? 0) + countedMs)
    }
    const dead = others
      .filter(({ id }) => (this.#silentMs.get(id) ?? 0) >= rule.afterMs)
      .toSorted((a, b) => (this.#silentMs.get(b.id) ?? 0) - (this.#silentMs.get(a.id) ?? 0))
    const [longest] = dead
    if (longest !== undefined && !this.#isRemoving) void this.#remove(longest, rule)
  }

  /** Never rejects. */
  async #remove(member: NodeAddress, { afterMs, votersMin }: DeadMemberRule): Promise<void> {
    const { applier, changes, logger } = this.#options
    const silentMs = Math.round(this.#silentMs.get(member.id) ?? 0)
    const { voters } = applier.confState
    const rest = voters.filter((id) => id !== member.id)
    if (rest.length < voters.length && rest.length < votersMin) {
      return this.#log(
        { member: member.name, silentMs, voters: voters.length, votersMin },
        'a dead member was not removed: too few voters would be left (--remove-dead-min)',
      )
    }
    this.#isRemoving = true
    try {
      logger.error(
        { member: member.name, silentMs, afterMs },
        'removing a dead member (--remove-dead-after)',
      )
      await changes.remove(member.name)
      this.#removed++
      this.#silentMs.delete(member.id)
    } catch (error) {
      this.#log(
        { member: member.name, silentMs },
        `a dead member was not removed: ${describeError(error)}`,
      )
    } finally {
      this.#isRemoving = false
    }
  }

  /** Logs at a limited rate, not at every check. */
  #log(fields: object, text: string): void {
    const nowMs = this.#options.clock.monotonic()
    if (nowMs - this.#loggedMs < 12 * FORM_LOG_MS) return
    this.#loggedMs = nowMs
    this.#options.logger.warn(fields, text)
  }
}
