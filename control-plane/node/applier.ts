import { unreachable } from '#shared/base/assert.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { knownFeatureLevel } from '#shared/base/features.ts'
import type { Logger } from '#shared/base/logger.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type { Clock } from '../base/clock.ts'
import { runInSlices, yieldToEventLoop } from '#shared/process/slices.ts'
import type {
  AppliedBatch,
  AppliedChange,
  AppliedRecord,
  Command,
  ConfState,
  Entry,
  NodeAddress,
  NodeId,
  RestoredState,
  WriteCommand,
  WriteResult,
} from '../ports.ts'
import { decodeConfChange, type ConfChange } from '../raft/raw-node.ts'
import { decodeInSteps } from '../state-machine/command.ts'
import { levelOfCommand } from '../state-machine/feature-level.ts'
import type { WindowBounds } from '../state-machine/idempotency.ts'
import { ReplicatedState, type ApplyEffect } from '../state-machine/state.ts'
import type { UsageApplied } from '../state-machine/usage.ts'
import { decodeMemberContext } from './membership/member-change.ts'

/** Writes with at most this many operations and routes are processed in one step, which takes a few milliseconds. */
export const SMALL_WRITE_OPERATIONS = 128
/** The same for the size of a write, and of the entries that are applied in one step. */
export const SMALL_WRITE_BYTES = 256 * 1024
/** A busy node may have this many committed entries that it has not applied yet. */
const CAUGHT_UP_ENTRIES = 1_024

const NOTHING: AppliedRecord[] = []

/** Called for applied entries, in order and synchronously. */
export type ApplierHooks = {
  applyConfChange(change: ConfChange): ConfState
  /** Returns the command for an entry's data if this node proposed it and still has it. Null: decode the data. */
  readonly consumeProposed?: (data: Uint8Array) => WriteCommand | null
  onWrite(command: WriteCommand, result: WriteResult): void
  onChange(change: AppliedChange): void
  onMembership(request: string | null): void
  /** The usage command with this id was applied. */
  onUsage(id: string, applied: UsageApplied): void
}

/**
 * Applies committed entries to the replicated state in memory, and returns what the disk must store. Deterministic
 * except for its hooks: all nodes that apply the same entries have the same state.
 */
export class Applier {
  readonly #hooks: ApplierHooks
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #levelOf: (command: Command) => number
  readonly #window: WindowBounds | undefined
  #state: ReplicatedState
  #index: number
  #term: number
  #confState: ConfState

  constructor(
    restored: RestoredState,
    hooks: ApplierHooks,
    shell: {
      readonly logger: Logger
      readonly clock: Clock
      /** The feature level that a command needs. Default: this program's. */
      readonly levelOfCommand?: (command: Command) => number
      /** How many idempotency keys are kept. Default: this program's. */
      readonly idempotency?: WindowBounds
    },
  ) {
    this.#hooks = hooks
    this.#logger = shell.logger
    this.#clock = shell.clock
    this.#levelOf = shell.levelOfCommand ?? levelOfCommand
    this.#window = shell.idempotency
    this.#state = ReplicatedState.restore(restored, this.#window)
    this.#index = restored.appliedIndex
    this.#term = restored.appliedTerm
    this.#confState = restored.confState
  }

  /** The state after all applied entries. `reset` replaces the whole object. */
  get state(): ReplicatedState {
    return this.#state
  }

  get index(): number {
    return this.#index
  }

  get term(): number {
    return this.#term
  }

  /** The active membership. */
  get confState(): ConfState {
    return this.#confState
  }

  /** Whether at most CAUGHT_UP_ENTRIES committed entries are still to be applied. */
  isCaughtUp(commit: number): boolean {
    return this.#index > 0 && commit - this.#index <= CAUGHT_UP_ENTRIES
  }

  /** Continues from a snapshot that was installed on disk. */
  reset(restored: RestoredState): void {
    this.#state = ReplicatedState.restore(restored, this.#window)
    this.#index = restored.appliedIndex
    this.#term = restored.appliedTerm
    this.#confState = restored.confState
  }

  /**
   * Applies entries in index order. Only one call may run at a time. Large writes and long runs of entries are applied in
   * slices. Rejects with STORAGE_CORRUPT for a damaged entry. Rejects with VERSION_TOO_OLD for an
   * entry of a later version, which stays in the log for that version.
   */
  async apply(entries: readonly Entry[]): Promise<AppliedBatch> {
    const records: AppliedRecord[] = []
    let bytes = 0
    for (const entry of entries) {
      if (bytes > SMALL_WRITE_BYTES) {
        await yieldToEventLoop(this.#clock)
        bytes = 0
      }
      bytes += entry.data.length
      // A snapshot that was installed in the meantime already contains it.
      if (entry.index <= this.#index) continue
      const applied = this.#applyEntry(entry)
      // Most entries are applied synchronously. Awaiting each one would cost as much as applying it.
      for (const record of applied instanceof Promise ? await applied : applied)
        records.push(record)
      this.#index = entry.index
      this.#term = entry.term
    }
    return {
      appliedIndex: this.#index,
      appliedTerm: this.#term,
      confState: this.#confState,
      records,
    }
  }

  #applyEntry(entry: Entry): readonly AppliedRecord[] | Promise<readonly AppliedRecord[]> {
    if (entry.type !== 'normal') return this.#applyMembership(entry)
    if (entry.data.length === 0) return []
    const proposed = this.#hooks.consumeProposed?.(entry.data) ?? null
    if (proposed !== null) return this.#applyCommand(proposed, entry)
    const steps = this.#decode(entry)
    if (entry.data.length <= SMALL_WRITE_BYTES) return this.#applyCommand(runToEnd(steps), entry)
    return runInSlices(steps, this.#clock).then((command) => this.#applyCommand(command, entry))
  }

  #applyCommand(
    command: Command,
    entry: Entry,
  ): readonly AppliedRecord[] | Promise<readonly AppliedRecord[]> {
    const level = this.#levelOf(command)
    const used: AppliedRecord[] = this.#state.useFeatures(level)
      ? [{ type: 'feature-level', level }]
      : NOTHING
    switch (command.type) {
      case 'write':
        return this.#applyWrite(command, entry, used)
      case 'member':
        // The member may have been removed before this entry. It must not be added again.
        if (!listMembers(this.#confState).has(command.address.id)) return used
        this.#state.applyMember(command.address)
        this.#hooks.onMembership(null)
        return [...used, { type: 'member', address: command.address }]
      case 'access':
        return [...used, ...this.#state.applyAccess(command.access)]
      case 'fleet':
        return [...used, ...this.#state.applyFleet(command.memory)]
      case 'usage': {
        const applied = this.#state.applyUsage(command)
        this.#hooks.onUsage(command.id, applied)
        return [...used, ...applied.records]
      }
      default:
        return unreachable(command)
    }
  }

  /** Adds to the error which version may have written the entry. */
  *#decode({ data, index }: Entry): Generator<undefined, Command> {
    try {
      return yield* decodeInSteps(data)
    } catch (error) {
      if (!isRaftwayError(error, 'VERSION_TOO_OLD')) throw error
      const newest = [...this.#state.members.values()].reduce(
        (best: NodeAddress | null, member) =>
          best === null || knownFeatureLevel(member) > knownFeatureLevel(best) ? member : best,
        null,
      )
      const by =
        newest?.release === undefined
          ? ''
          : `; the newest member, ${newest.name}, runs raftway ${newest.release.version}`
      throw new RaftwayError(
        'VERSION_TOO_OLD',
        `log entry ${index}: ${error.message}${by}. No data was lost: a newer raftway can continue from this data`,
        { cause: error },
      )
    }
  }

  #applyWrite(
    command: WriteCommand,
    { index, data }: Entry,
    used: readonly AppliedRecord[],
  ): readonly AppliedRecord[] | Promise<readonly AppliedRecord[]> {
    if (command.operations.length <= SMALL_WRITE_OPERATIONS && data.length <= SMALL_WRITE_BYTES) {
      return this.#notifyListeners(command, this.#state.apply(command, index), used)
    }
    const steps = this.#state.applyInSteps(command, index)
    return runInSlices(steps, this.#clock).then((applied) =>
      this.#notifyListeners(command, applied, used),
    )
  }

  #notifyListeners(
    command: WriteCommand,
    { result, change, records }: ApplyEffect,
    used: readonly AppliedRecord[],
  ): readonly AppliedRecord[] {
    // Notify watchers first: a writer that receives its result may query what watchers have seen.
    if (change !== null) this.#hooks.onChange(change)
    this.#hooks.onWrite(command, result)
    return used.length === 0 ? records : [...used, ...records]
  }

  #applyMembership(entry: Entry): readonly AppliedRecord[] {
    const { index } = entry
    const change = decodeConfChange(entry)
    const context = decodeMemberContext(change.context)
    const records: AppliedRecord[] = []
    const before = listMembers(this.#confState)
    this.#confState = this.#hooks.applyConfChange(change)
    const after = listMembers(this.#confState)
    const address = context?.address ?? null
    if (address !== null && after.has(address.id)) {
      this.#state.applyMember(address)
      records.push({ type: 'member', address })
    }
    for (const id of before) {
      if (!after.has(id)) records.push(...this.#state.removeMember(id))
    }
    this.#logger.info({ audit: true, index, confState: this.#confState }, 'membership changed')
    this.#hooks.onMembership(context?.request ?? null)
    return records
  }
}

/** All voters and learners, of both halves of a joint membership. */
export function listMembers(confState: ConfState): ReadonlySet<NodeId> {
  return new Set([
    ...confState.voters,
    ...confState.learners,
    ...confState.votersOutgoing,
    ...confState.learnersNext,
  ])
}
