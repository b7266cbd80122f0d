import { isSelfService } from '#shared/definitions/changes.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'
import { isCreatedByPlugin } from '#shared/definitions/plugin-uses.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { applyChanges, applyInSteps, type RoutingTable } from '#shared/routing/table.ts'
import { assert } from '#shared/base/assert.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { rolloutMessage } from '../base/running-rollout.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type {
  Operation,
  OperationResult,
  StoredChange,
  WriteCommand,
  WriteRequest,
} from '../ports.ts'
import { levelInSteps, withOperations } from '../state-machine/feature-level.ts'
import { keyReused } from '../state-machine/idempotency.ts'
import { definitionChange, ROUTES_AT_ONCE, type ReplicatedState } from '../state-machine/state.ts'
import { runTransaction, type Refusal } from '../state-machine/transaction.ts'
import { confirmRisks } from './confirmation.ts'
import { expandAction, serializeContent, type ExpandedAction } from './expand.ts'
import { Overlay } from './overlay.ts'
import { authorize, validate, warn } from './phases.ts'
import { proposeChanges } from './proposed-config.ts'
import { mayBeStaged, planDelivery } from './rollout-rule.ts'
import { checkHaltingRollouts, endingOperations, startingOperations } from './rollouts.ts'
import { RULES } from './rule-list.ts'
import { runCheck, type AdmissionRule, type Compiled, type ProposedWrite } from './rule.ts'

/** What the leader adds to a request. */
export type ProposalContext = {
  /** The idempotency key of the write. */
  readonly key: string
  /** Milliseconds since 1970. */
  readonly atMs: number
  /** The result of `computeFingerprint`. */
  readonly fingerprint: string
  /** The target config of a rollback; null for other actions. */
  readonly configAtRollback: readonly Definition[] | null
  /** For the start of a rollout: the mark of its change. */
  readonly mark?: WriteCommand['mark']
}

/** A request that has passed the rules. */
export type Proposal = {
  /** The command to propose; null if there is nothing to do. */
  readonly command: WriteCommand | null
  /**
   * The expected result. It may depend on pending writes. Without a command of its own, it may only be returned once
   * this revision is applied.
   */
  readonly predicted: { readonly revision: number; readonly results: readonly OperationResult[] }
  /**
   * The request changes nothing. False with a null command means that the same write was applied before, and this is
   * its result.
   */
  readonly unchanged: boolean
  /** See `WriteResponse.warnings`. */
  readonly warnings?: readonly string[]
}

/** The effect of a command before it is applied. Without `changes`, it is a repeat or a refusal. */
type PendingWrite = {
  readonly command: WriteCommand
  /** The revision after this step. */
  readonly revision: number
  readonly results: readonly OperationResult[]
  readonly changes: readonly StoredChange[]
  /** The routing table after this step. */
  readonly table: RoutingTable
}

/**
 * Turns requests into proposals, by running the rules against the state that all pending proposals will leave. Proposals are applied in
 * order, so each is certain to apply as long as this node remains the leader.
 *
 *   applied state ◄── step ◄── step ◄── step ◄── the next proposal
 *        ▲            oldest pending
 *        └─ `settled` advances it
 *
 * A proposal costs O(changes), except for `replace` and `rollback`, which compare the whole config. Use it only after an entry of this
 * leader's own term is applied: it does not know the pending entries of earlier leaders.
 */
export class Proposer {
  readonly #state: ReplicatedState
  readonly #extensionRules: () => readonly AdmissionRule[]
  readonly #overlay: Overlay
  #inFlight: PendingWrite[] = []
  /** The first pending step of each idempotency key. */
  readonly #byKey = new Map<string, PendingWrite>()
  /** `markProposed` uses it if no other write came in between. */
  #prepared: (PendingWrite & { readonly write: ProposedWrite }) | null = null
  #epoch = 0

  /** `extensionRules` run after `RULES` in each phase. */
  constructor(state: ReplicatedState, extensionRules: () => readonly AdmissionRule[] = () => []) {
    this.#extensionRules = extensionRules
    this.#state = state
    this.#overlay = new Overlay(state)
  }

  /** The revision after all pending writes. */
  get revision(): number {
    return this.#inFlight.at(-1)?.revision ?? this.#state.revision
  }

  /** Changes whenever a proposal that was not marked as proposed is invalidated. */
  get epoch(): number {
    return this.#epoch
  }

  /** Number of applied definitions that the next proposal must compile first. */
  get uncompiledCount(): number {
    return this.#inFlight.length === 0 ? this.#state.uncompiledCount : 0
  }

  /** Whether a request may start a rollout, which takes time in proportion to the whole config. */
  mayStage(request: WriteRequest): boolean {
    return mayBeStaged(request, this.#overlay)
  }

  get inFlightCount(): number {
    return this.#inFlight.length
  }

  /**
   * Turns a request into a command that is certain to apply as long as this node remains the leader. Does not change this object;
   * `markProposed` does. Throws INVALID_DEFINITION with all issues by their path, REVISION_CONFLICT and DEFINITION_NOT_FOUND with
   * `extra.currentRevision`, IDEMPOTENCY_KEY_REUSED, ROLLOUT_RUNNING or INVALID_REQUEST.
   */
  prepare(request: WriteRequest, context: ProposalContext): Proposal {
    return runToEnd(this.#prepareOnce(request, context))
  }

  /**
   * Like `prepare`, for requests with many definitions. Yields in between, so that the node can do other work. `markProposed`
   * must not be called in the meantime. `settled` may be: if its result was unexpected, it starts again.
   */
  *prepareInSteps(request: WriteRequest, context: ProposalContext): Generator<undefined, Proposal> {
    for (;;) {
      const epoch = this.#epoch
      const steps = this.#prepareOnce(request, context)
      while (this.#epoch === epoch) {
        const step = steps.next()
        if (step.done === true) return step.value
        yield
      }
    }
  }

  *#prepareOnce(request: WriteRequest, context: ProposalContext): Generator<undefined, Proposal> {
    const repeat = this.#findRepeat(context)
    if (repeat !== null) return repeat
    const { action, scope, managed } = request
    for (const { screen } of this.#listRules()) if (screen) yield* screen(request, this.#overlay)
    const expanded =
      action.type === 'end-rollout'
        ? {
            operations: endingOperations(action, this.#overlay, context.atMs),
            paths: new Map<string, string>(),
          }
        : yield* expandAction({ action, scope, managed }, this.#overlay, context.configAtRollback)
    const delivery = yield* planDelivery(request, expanded.operations, this.#overlay)
    const {
      staging,
      request: { rollout },
    } = delivery
    const requested = { ...delivery, operations: expanded.operations, atMs: context.atMs }
    const [proposal, checked] = yield* checkHaltingRollouts(
      requested,
      this.#overlay,
      (operations) => this.#admit(delivery.request, context, { ...expanded, operations }),
    )
    if (!staging || !rollout || proposal.command === null) return proposal
    // A dry run reports the whole change, even while its groups are busy.
    if (request.dryRun && request.rollout === undefined) {
      const note = 'this change will start a rollout, because Defaults require it'
      return { ...proposal, warnings: [...(proposal.warnings ?? []), note] }
    }
    // The change is valid as a whole. Now only its start is written.
    const { revision = 0, changes = [] } = this.#prepared ?? {}
    const write = { ...staging, operations: checked, changes, revision, atMs: context.atMs }
    const operations = yield* startingOperations({ ...request, rollout }, write, this.#overlay)
    const message = rolloutMessage(String(revision), 'started', proposal.command.message)
    const start = { ...request, message, rollout: undefined }
    const started = yield* this.#admit(
      start,
      { ...context, mark: proposal.command.mark },
      { ...expanded, operations },
    )
    return { ...started, warnings: proposal.warnings ?? [] }
  }

  /** Runs the rules on the operations of a request, and creates their command. */
  *#admit(
    request: WriteRequest,
    context: ProposalContext,
    expanded: ExpandedAction,
  ): Generator<undefined, Proposal> {
    const rules = this.#listRules()

    // 1. Run the operations as a transaction, which checks their preconditions and changes nothing.
    const requested = yield* this.#buildCommand(request, context, expanded)
    const transaction = yield* this.#transact(requested)
    if (requested.operations.length === 0) {
      return { command: null, predicted: { revision: this.revision, results: [] }, unchanged: true }
    }
    yield

    // 2. Authorize the changes, and collect warnings.
    const write = yield* this.#describe(request, context, transaction.changes)
    const found = yield* authorize(rules, write, expanded)
    const warnings = yield* warn(rules, write, found)

    // 3. Add the operations that follow from them.
    const derived: Operation[] = []
    for (const { derive } of rules) if (derive) derived.push(...(yield* runCheck(derive, write)))
    const command = derived.length === 0 ? requested : yield* withOperations(requested, derived)
    const { revision, results, changes } =
      command === requested ? transaction : yield* this.#transact(command)
    const { action } = request
    if (action.type === 'operations' && action.skipsUnchanged && changes.every(isUnchanged)) {
      const kept = results.map((result) => ({
        ...result,
        revision: this.#overlay.find(result.kind, result.name)?.revision ?? 0,
      }))
      const predicted = { revision: this.revision, results: kept }
      return { command: null, predicted, unchanged: true, warnings }
    }

    // 4. Validate the config that results.
    const whole = command === requested ? write : yield* this.#describe(request, context, changes)
    yield* validate(rules, whole, expanded)
    const compiled = yield* whole.compile()
    assert(compiled.ok, 'a rule refuses routes that do not compile')

    // 5. Ask for a confirmation if it looks like an accident.
    const marked = yield* confirmRisks(
      rules,
      write,
      command,
      this.#state.access?.clusterSecret ?? '',
    )
    this.#prepared = {
      command: marked,
      revision,
      results,
      changes,
      table: compiled.table,
      write: whole,
    }
    return { command: marked, predicted: { revision, results }, unchanged: false, warnings }
  }

  #listRules(): readonly AdmissionRule[] {
    return [...RULES, ...this.#extensionRules()]
  }

  *#buildCommand(
    request: WriteRequest,
    context: ProposalContext,
    expanded: ExpandedAction,
  ): Generator<undefined, WriteCommand> {
    const level = yield* levelInSteps(expanded.operations)
    return {
      type: 'write',
      key: context.key,
      fingerprint: context.fingerprint,
      atMs: context.atMs,
      author: request.author,
      ...(request.origin === undefined ? {} : { origin: request.origin }),
      message: request.message,
      ...(context.mark && { mark: context.mark }),
      operations: expanded.operations,
      ifConfigRevision: this.#resolveGuard(request, expanded),
      level,
    }
  }

  *#transact(command: WriteCommand): Generator<undefined, Omit<PendingWrite, 'command' | 'table'>> {
    const transaction = yield* runTransaction(this.#view(), command)
    if (!transaction.ok) throw refusalError(transaction)
    return transaction
  }

  *#describe(
    request: WriteRequest,
    { atMs }: ProposalContext,
    changes: readonly StoredChange[],
  ): Generator<undefined, ProposedWrite> {
    const config = yield* proposeChanges(changes, this.#overlay)
    const steps = this.#compile(changes)
    let compiled: Compiled | undefined
    function* compile(): Generator<undefined, Compiled> {
      return (compiled ??= yield* steps)
    }
    return {
      ...config,
      request,
      atMs,
      stored: this.#overlay,
      pending: this.#inFlight,
      compile,
      storedTable: () => this.#table,
    }
  }

  *#compile(changes: readonly StoredChange[]): Generator<undefined, Compiled> {
    while (this.uncompiledCount > 0 && this.#state.compileSome(ROUTES_AT_ONCE) > 0) yield
    return yield* applyInSteps(this.#table, changes.map(definitionChange))
  }

  /** Records that the command of a proposal was passed to the log. Later proposals build on it. */
  markProposed(command: WriteCommand): void {
    const prepared = this.#prepared
    this.#prepared = null
    this.#push(prepared?.command === command ? prepared : this.#work(command))
    if (prepared?.command === command)
      for (const { onProposed } of this.#listRules()) onProposed?.(prepared.write)
  }

  /** Records that a command was applied, whichever node proposed it. Must be called after each one, in order. */
  settled(command: WriteCommand): void {
    const [oldest] = this.#inFlight
    if (oldest === undefined) {
      // Another node proposed this write, so all current proposals lack it.
      this.#invalidate()
      return
    }
    const isExpected =
      oldest.command.key === command.key && oldest.command.fingerprint === command.fingerprint
    if (isExpected) {
      this.#inFlight.shift()
      this.#overlay.settle(oldest.changes, oldest)
      if (this.#byKey.get(command.key) === oldest) this.#byKey.delete(command.key)
    }
    // A different command was applied, or it had a different result. Recomputes all pending steps on the new state.
    if (!isExpected || oldest.revision !== this.#state.revision) this.#rework()
    else this.#state.adoptTable(oldest.table, oldest.revision)
  }

  /** Leadership changed, so the pending writes are unknown. */
  reset(): void {
    this.#invalidate()
    this.#inFlight = []
    this.#byKey.clear()
    this.#overlay.clear()
  }

  /**
   * The config revision that the command requires. Self-service revisions since the requested one are not a conflict, unless the write
   * concerns a definition of a manager or a plugin, which they may have changed.
   */
  #resolveGuard(
    { ifConfigRevision: wanted }: WriteRequest,
    { operations }: ExpandedAction,
  ): number | null {
    if (wanted === null || wanted >= this.revision) return wanted
    const pending = this.#inFlight.findLast(
      ({ command, changes }) => changes.length > 0 && !isSelfService(command),
    )
    if (wanted < (pending?.revision ?? this.#state.operatorRevision)) return wanted
    const isAffected = operations.some((operation) => {
      const written = operation.op === 'put' ? operation.definition : null
      const { kind, name } = operation.op === 'put' ? operation.definition : operation
      if (kind === 'Consumer' && isCreatedByPlugin(name)) return true
      return hasManager(written) || hasManager(this.#overlay.get(kind, name))
    })
    return isAffected ? wanted : this.revision
  }

  #view(): { revision: number; find(kind: Kind, name: string): StoredDefinition | undefined } {
    return { revision: this.revision, find: (kind, name) => this.#overlay.find(kind, name) }
  }

  get #table(): RoutingTable {
    return this.#inFlight.at(-1)?.table ?? this.#state.table
  }

  /**
   * Answers a repeated request. If the key was applied, nothing is proposed. If it is pending, it is proposed again,
   * because the client may never get the first response. Applying the repeat returns the first result and changes
   * nothing.
   */
  #findRepeat(write: ProposalContext): Proposal | null {
    const applied = this.#state.findResult(write)
    if (applied !== null) {
      if (!applied.ok) throw refusalError(applied)
      const { revision, results } = applied
      return { command: null, predicted: { revision, results }, unchanged: false }
    }
    const step = this.#byKey.get(write.key)
    if (step === undefined) return null
    const { command, revision, results } = step
    if (command.fingerprint !== write.fingerprint)
      throw refusalError(keyReused(write.key, this.revision))
    return { command, predicted: { revision, results }, unchanged: false }
  }

  #push(step: PendingWrite): void {
    this.#inFlight.push(step)
    if (step.changes.length === 0) return
    this.#byKey.set(step.command.key, step)
    this.#overlay.put(step.changes, step)
  }

  /** Computes the effect of a command that was not prepared on exactly the current state. */
  #work(command: WriteCommand): PendingWrite {
    const table = this.#table
    const nothing = { command, revision: this.revision, results: [], changes: [], table }
    if (this.#byKey.has(command.key) || this.#state.findResult(command) !== null) return nothing
    const transaction = runToEnd(runTransaction(this.#view(), command))
    if (!transaction.ok) return nothing
    const { revision, results, changes } = transaction
    const compiled = applyChanges(table, changes.map(definitionChange))
    return { command, revision, results, changes, table: compiled.ok ? compiled.table : table }
  }

  #invalidate(): void {
    this.#prepared = null
    this.#epoch++
  }

  #rework(): void {
    this.#invalidate()
    const steps = this.#inFlight.splice(0)
    this.#byKey.clear()
    this.#overlay.clear()
    for (const { command } of steps) this.#push(this.#work(command))
  }
}

function isUnchanged({ before, after }: StoredChange): boolean {
  if (before === null || after === null) return false
  return serializeContent(before.value) === serializeContent(after.value)
}

function refusalError({ code, detail, at, currentRevision }: Refusal): RaftwayError {
  const issues = at === null ? [] : [{ path: `operations.${at}`, message: detail }]
  return new RaftwayError(code, detail, { issues, extra: { currentRevision } })
}
