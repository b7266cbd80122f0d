import type { Ancestor } from '#shared/protocols/watch-format.ts'
import { assert } from '#shared/base/assert.ts'
import { definitionKey, isSelfService, type DefinitionChange } from '#shared/definitions/changes.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { kindNames, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import { readChange, type StoredDefinition } from '../base/stored-definition.ts'
import { LEAST_LEVEL } from '#shared/base/features.ts'
import { adoptInSteps, EMPTY_TABLE, type RoutingTable } from '#shared/routing/table.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type {
  AppliedChange,
  AppliedRecord,
  ClusterAccess,
  FleetEventState,
  SnapshotView,
  HistoryRecord,
  Membership,
  NodeAddress,
  RestoredState,
  StoredChange,
  UsageCommand,
  WriteCommand,
  WriteResult,
} from '../ports.ts'
import type { NodeId } from '../raft/messages.ts'
import type { Consumers, PreparedConsumer } from './consumers.ts'
import { DefinitionMap } from './definition-map.ts'
import { IdempotencyWindow, type WindowBounds } from './idempotency.ts'
import { runTransaction, type Transaction } from './transaction.ts'
import { Usage, type UsageApplied } from './usage.ts'

/**
 * Number of removed members that are remembered. Higher than the number that can leave while one of their certificates
 * is still valid.
 */
const REMOVED_MAX = 1_000

/** Routes that `compileSome` should compile in one step, which takes a few milliseconds. */
export const ROUTES_AT_ONCE = 32

/** The effect of one command. Without changes, `change` is null and `records` is empty. */
export type ApplyEffect = {
  readonly result: WriteResult
  readonly change: AppliedChange | null
  /** The records for the disk, in order. */
  readonly records: readonly AppliedRecord[]
}

/**
 * The replicated state of the cluster, as one node has applied it. Every method depends only on the state and its
 * arguments, so nodes that apply the same entries are equal. The routing table is derived and does not affect the
 * state.
 */
export class ReplicatedState {
  readonly #definitions: DefinitionMap
  readonly #members = new Map<NodeId, NodeAddress>()
  /** Ids of removed members, the latest last. Does not affect the state: nodes use it to refuse removed peers. */
  readonly #removed: Set<NodeId>
  readonly #idempotency: IdempotencyWindow
  readonly usage: Usage
  /** The clusters from which this one was restored or recovered, the latest last. No command changes them. */
  readonly ancestors: readonly Ancestor[]
  #hash: string
  /** The hash behind the text in `#hash`. */
  #sum: ConfigHash
  #revision: number
  #operatorRevision: number
  #compactedRevision: number
  #access: ClusterAccess | null
  #fleet: FleetEventState | null
  #featureLevel: number
  #table: RoutingTable
  /** The latest change of each definition that the table lacks, except those in `#compiling`. */
  readonly #uncompiled = new Map<string, AppliedStep>()
  /** Changes that are being compiled, from `#compilingAt` on. */
  #compiling: readonly AppliedStep[] = []
  #compilingAt = 0
  /** A compilation step in progress. */
  #compilation: Generator<undefined, void> | null = null

  /** An empty state at revision 0, or the restored one. */
  constructor(stored: RestoredState | null = null, window?: WindowBounds) {
    this.#definitions = new DefinitionMap(stored?.consumers)
    for (const definition of stored?.definitions ?? []) this.#definitions.restore(definition)
    for (const member of stored?.members ?? []) this.#members.set(member.id, member)
    this.#removed = new Set(stored?.removed)
    this.#idempotency = new IdempotencyWindow(stored?.idempotency, window)
    this.usage = new Usage(stored ?? {})
    this.#sum = stored === null ? new ConfigHash() : ConfigHash.fromHex(stored.hash)
    this.#hash = this.#sum.toHex()
    this.#revision = stored?.revision ?? 0
    this.#operatorRevision = stored?.operatorRevision ?? this.#revision
    this.#compactedRevision = stored?.compactedRevision ?? 0
    this.#access = stored?.access ?? null
    this.#fleet = stored?.fleet ?? null
    this.ancestors = stored?.ancestors ?? []
    this.#featureLevel = stored?.featureLevel ?? LEAST_LEVEL
    this.#table = EMPTY_TABLE
    const restored: AppliedStep[] = []
    for (const kind of kindNames()) {
      if (kind === 'Consumer') continue
      for (const definition of this.#definitions.ofKind(kind))
        restored.push({ op: 'put', definition })
    }
    this.#compiling = restored
  }

  /** Restores the state of a store or a snapshot. `hash` must be the hash of `definitions`. */
  static restore(stored: RestoredState, window?: WindowBounds): ReplicatedState {
    return new ReplicatedState(stored, window)
  }

  /** The number of the last committed write; 0 before the first. */
  get revision(): number {
    return this.#revision
  }

  /** Only self-service revisions follow this one. Does not affect the state; the leader uses it for admission. */
  get operatorRevision(): number {
    return this.#operatorRevision
  }

  /** Config hash at `revision`, in 64 hex digits. */
  get hash(): string {
    return this.#hash
  }

  /** History up to and including this revision is no longer available. ≤ revision. */
  get compactedRevision(): number {
    return this.#compactedRevision
  }

  /** Highest feature level that the log has used. A node with a lower level cannot apply the log. */
  get featureLevel(): number {
    return this.#featureLevel
  }

  get count(): number {
    return this.#definitions.count
  }

  /** See `DefinitionMap.size`. */
  get size(): DefinitionMap['size'] {
    return this.#definitions.size
  }

  countOf(kind: Kind): number {
    return this.#definitions.countOf(kind)
  }

  /** The packed Consumers, for writing them to disk. Read only. */
  get consumers(): Consumers {
    return this.#definitions.consumers
  }

  get members(): ReadonlyMap<NodeId, NodeAddress> {
    return this.#members
  }

  membershipOf(id: NodeId): Membership {
    if (this.#members.has(id)) return 'member'
    return this.#removed.has(id) ? 'removed' : 'stranger'
  }

  /** The first admin's token and the cluster's secret; null until a leader has created them. */
  get access(): ClusterAccess | null {
    return this.#access
  }

  /** The state of the delivery of fleet events; null if nothing subscribes to them. */
  get fleet(): FleetEventState | null {
    return this.#fleet
  }

  /**
   * The routing table of the state. Immutable: the next change creates another one. Compiles everything that
   * `compileSome` has not compiled yet.
   */
  get table(): RoutingTable {
    while (this.compileSome(Number.MAX_SAFE_INTEGER) > 0);
    return this.#table
  }

  /**
   * Compiles at least one pending change, and up to `routesMax` routes. Returns the number of remaining changes. The
   * table does not affect the state, so it may be older. A follower can compile it in the background.
   */
  compileSome(routesMax: number): number {
    if (this.uncompiledCount === 0) return 0
    this.#compilation ??= this.#compileNext(routesMax)
    if (this.#compilation.next().done === true) this.#compilation = null
    return this.uncompiledCount
  }

  *#compileNext(routesMax: number): Generator<undefined, void> {
    if (this.#compiling.length === 0) {
      this.#compiling = [...this.#uncompiled.values()]
      this.#uncompiled.clear()
    }
    let end = this.#compilingAt
    for (let routes = 0; end < this.#compiling.length; end++) {
      routes += countRoutes(this.#compiling[end])
      if (routes > routesMax && end > this.#compilingAt) break
    }
    const changes = this.#compiling.slice(this.#compilingAt, end).map(readChange)
    // If the leader has a newer version, the table quarantines definitions that this version cannot use. They stay in
    // the state, which depends only on the commands.
    const { table } = yield* adoptInSteps(this.#table, changes)
    this.#table = table
    this.#compilingAt = end
    if (end === this.#compiling.length) this.#dropCompiled()
  }

  /** Number of definitions that are not yet up to date in the table. */
  get uncompiledCount(): number {
    return this.#uncompiled.size + this.#compiling.length - this.#compilingAt
  }

  /** Uses a table that was already compiled for this revision. */
  adoptTable(table: RoutingTable, revision: number): void {
    assert(revision === this.#revision, 'a table is adopted at its own revision')
    this.#table = table
    this.#uncompiled.clear()
    this.#dropCompiled()
  }

  get(kind: Kind, name: string): Definition | undefined {
    return this.find(kind, name)?.value
  }

  /**
   * Like `get`, with the definition's text. Returns the same object until the definition changes, except for Consumers.
   */
  find(kind: Kind, name: string): StoredDefinition | undefined {
    return this.#definitions.find(kind, name)
  }

  /** The definitions of a kind, or of all kinds in the order of `kindNames`, sorted by name. The caller owns the array. */
  list(kind?: Kind): Definition[] {
    return [...this.#definitions.view(kind)]
  }

  /** A view of the current definitions, each read on demand. For kinds that may have a million. */
  view(kind?: Kind): SnapshotView {
    return this.#definitions.view(kind)
  }

  /**
   * Name of the Consumer with this credential digest (see `credentialsOf`), or null. Does not affect the state; the
   * leader uses it for admission.
   */
  ownerOf(digest: string): string | null {
    return this.#definitions.ownerOf(digest)
  }

  /**
   * The first result of an idempotency key, or a refusal if the key belongs to a different write. Null for a new key.
   */
  findResult(write: { readonly key: string; readonly fingerprint: string }): WriteResult | null {
    return this.#idempotency.find(write, this.#revision)
  }

  /**
   * Applies the write at a log index. Total: a refusal changes nothing and is the same on every node. Definitions are
   * taken as they are, because the leader validated them.
   */
  apply(command: WriteCommand, index: number): ApplyEffect {
    return runToEnd(this.applyInSteps(command, index))
  }

  /**
   * Like `apply`, for writes with many definitions. Yields while it computes the result. The state changes only in the
   * last step, and nothing else may change it in the meantime.
   */
  *applyInSteps(command: WriteCommand, index: number): Generator<undefined, ApplyEffect> {
    const known = this.findResult(command)
    if (known !== null) return { result: known, change: null, records: [] }
    const transaction = yield* runTransaction(this, command)
    if (!transaction.ok) return { result: transaction, change: null, records: [] }
    const sum = this.#sum.copy()
    const prepared: (PreparedConsumer | null)[] = []
    for (const change of transaction.changes) {
      const { before, after } = change
      if (before !== null) sum.removeDigest(before.digest)
      if (after !== null) sum.addDigest(after.digest)
      prepared.push(this.#definitions.prepare(change))
      yield
    }
    return this.#commit(command, transaction, { index, sum, prepared })
  }

  /** Records the feature level of an applied command. Returns whether it is a new maximum. */
  useFeatures(level: number): boolean {
    if (level <= this.#featureLevel) return false
    this.#featureLevel = level
    return true
  }

  /** Adds a member or updates its addresses. */
  applyMember(address: NodeAddress): void {
    this.#members.set(address.id, address)
  }

  /** Removes a member. Returns the records for the disk. */
  removeMember(id: NodeId): readonly AppliedRecord[] {
    this.#members.delete(id)
    this.#removed.add(id)
    const [oldest] = this.#removed
    if (this.#removed.size > REMOVED_MAX && oldest !== undefined) this.#removed.delete(oldest)
    return [{ type: 'member-removed', id, removed: [...this.#removed] }]
  }

  /**
   * Stores the first admin's access. Ignored if there is one already, so that two leaders agree on the first. Returns
   * the records for the disk.
   */
  applyAccess(access: ClusterAccess): readonly AppliedRecord[] {
    if (this.#access !== null) return []
    this.#access = access
    return [{ type: 'access', access }]
  }

  /** Replaces the state of the delivery of fleet events. Returns the records for the disk. */
  applyFleet(memory: FleetEventState | null): readonly AppliedRecord[] {
    this.#fleet = memory
    return [{ type: 'fleet', memory }]
  }

  /** Counts the usage that gateways report. */
  applyUsage(command: UsageCommand): UsageApplied {
    return this.usage.apply(command)
  }

  /** Records that history up to and including `upTo` was deleted. Never decreases, and never exceeds `revision`. */
  compactHistory(upTo: number): void {
    this.#compactedRevision = Math.max(this.#compactedRevision, Math.min(upTo, this.#revision))
  }

  #dropCompiled(): void {
    this.#compiling = []
    this.#compilingAt = 0
    this.#compilation = null
  }

  #commit(
    command: WriteCommand,
    { revision, results, changes }: Extract<Transaction, { ok: true }>,
    {
      index,
      sum,
      prepared,
    }: {
      readonly index: number
      readonly sum: ConfigHash
      readonly prepared: readonly (PreparedConsumer | null)[]
    },
  ): ApplyEffect {
    for (const [at, change] of changes.entries())
      this.#definitions.apply(change, prepared[at] ?? null)
    this.#revision = revision
    if (!isSelfService(command)) this.#operatorRevision = revision
    this.#sum = sum
    this.#hash = sum.toHex()
    const steps: AppliedStep[] = []
    for (const change of changes) {
      const { kind, name } = change
      const step = appliedStep(change)
      steps.push(step)
      // Routes do not depend on Consumers, and there may be a million.
      if (kind !== 'Consumer') this.#uncompiled.set(definitionKey(kind, name), step)
    }
    const { atMs, author, origin, message, mark, key, fingerprint } = command
    const result = { ok: true, revision, results, isRepeat: false } as const
    const who = origin === undefined ? { author } : { author, origin }
    const history: HistoryRecord<StoredDefinition> = {
      revision,
      atMs,
      ...who,
      message,
      ...(mark && { mark }),
      changes,
    }
    const written: AppliedRecord = { type: 'revision', history, hash: this.#hash }
    const replaced = changes.flatMap(({ before }) => before ?? [])
    const remembered = this.#idempotency.remember({ key, fingerprint, result }, index)
    return {
      result,
      change: {
        revision,
        hash: this.#hash,
        changes: steps,
        replaced,
        atMs,
        ...(mark && { marked: history }),
      },
      records: [written, ...remembered],
    }
  }
}

type AppliedStep = DefinitionChange<StoredDefinition>

/** A change as watchers get it, without the previous definition. */
function appliedStep({ kind, name, after }: StoredChange): AppliedStep {
  return after === null ? { op: 'delete', kind, name } : { op: 'put', definition: after }
}

/** The same with the parsed definition. */
export function definitionChange(change: StoredChange): DefinitionChange {
  return readChange(appliedStep(change))
}

/** The cost of compiling a change, in routes. */
function countRoutes(step: AppliedStep | undefined): number {
  const value = step?.op === 'put' ? step.definition.value : null
  return value?.kind === 'Api' ? value.spec.routes.length : 1
}
