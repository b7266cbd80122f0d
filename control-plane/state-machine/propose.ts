import { createHash, hash, type Hash } from 'node:crypto'
import { definitionKey, isSelfService } from '#shared/changes.ts'
import { clientRuleIssues } from '#shared/routing/client-rules.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'
import { isInScope } from '#shared/definitions/token-scope.ts'
import { rolloutMessage } from '../base/running-rollout.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import { RaftwayError, type Issue } from '#shared/errors.ts'
import { ISSUES_MAX } from '#shared/limits.ts'
import { CONSUMERS } from '#shared/routing/groups/references.ts'
import { applyChanges, applyInSteps, type RoutingTable } from '#shared/routing/table.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { runToEnd } from '#shared/steps.ts'
import type { OperationResult, StoredChange, WriteCommand, WriteRequest } from '../ports.ts'
import { operationText } from './command.ts'
import { bypassedGuardIssues, openedHostIssues } from './certificate-rules.ts'
import { findClashes, diffCredentials } from './credentials.ts'
import { expandAction, serializeContent, type ExpandedAction } from './expand.ts'
import { levelInSteps, withOperations } from './feature-level.ts'
import { keyReused } from './idempotency.ts'
import { Overlay } from './overlay.ts'
import {
  accessListIssues,
  managedByIssues,
  newServiceIssues,
  newServiceWarnings,
  orphanedNameIssues,
  refuseOutOfScope,
  serviceGroupIssues,
} from './scope-rules.ts'
import { missingSecretIssues, referredSecretIssues, secretRuleIssues } from './secret-rules.ts'
import { definitionChange, ROUTES_AT_ONCE, type ReplicatedState } from './state.ts'
import { runTransaction, type Refusal } from './transaction.ts'
import { consumerGrantIssues, offeredPlanIssues } from './sign-up-rules.ts'
import { targetIssues } from './target-rules.ts'
import { ownerIssues } from './owner-rules.ts'
import { groupRuleIssues } from './group-rules.ts'
import { checkSecretDelivery, type Warning } from './delivery-rules.ts'
import {
  changesCredentialGroups,
  credentialGroupsIssues,
  usedPlanIssues,
  widenedPlanIssues,
} from './inheritance-rules.ts'
import { findKeyWarnings } from './key-warnings.ts'
import { findPluginWarnings } from './plugin-warnings.ts'
import { proposeChanges, type ProposedConfig } from './proposed-config.ts'
import {
  assertNotStaged,
  assertStagedValid,
  authorsRequest,
  checkHaltingRollouts,
  endingOperations,
  startingOperations,
} from './rollouts.ts'

/** What the leader adds to a request. */
export type PlanContext = {
  /** The idempotency key of the write. */
  readonly key: string
  /** Milliseconds since 1970. */
  readonly atMs: number
  /** The result of `computeFingerprint`. */
  readonly fingerprint: string
  /** The target config of a rollback; null for other actions. */
  readonly configAtRollback: readonly Definition[] | null
}

/** Warnings in the response to one write. */
const WARNINGS_MAX = 20

/** Text that is hashed in one step. */
const HASHED_CHARS = 64 * 1024

/** SHA-256 of a request in hexadecimal. Two requests with the same fingerprint are the same write. */
export function computeFingerprint(request: WriteRequest): string {
  return runToEnd(fingerprintInSteps(request))
}

/** Like `computeFingerprint`, but yields after each definition. */
export function* fingerprintInSteps(request: WriteRequest): Generator<undefined, string> {
  const { action, ifConfigRevision, message, rollout } = request
  // Most requests are short, and one call hashes them faster.
  let sum: Hash | null = null
  let text = '{"action":'
  for (const piece of actionTexts(action)) {
    text += piece
    yield
    if (text.length < HASHED_CHARS) continue
    sum = (sum ?? createHash('sha256')).update(text)
    text = ''
  }
  text += `,${JSON.stringify({ ifConfigRevision, message, rollout }).slice(1)}`
  return sum === null ? hash('sha256', text, 'hex') : sum.update(text).digest('hex')
}

/**
 * The JSON of an action, in pieces. JSON omits the function of an edit. Definitions are canonical, and the other members
 * always come in the same order.
 */
function* actionTexts(action: WriteRequest['action']): Generator<string> {
  if (action.type === 'operations' && action.asked !== undefined) {
    yield JSON.stringify(action.asked)
  } else if (action.type === 'operations') {
    yield '{"type":"operations","operations":['
    for (const [at, each] of action.operations.entries())
      yield (at === 0 ? '' : ',') + operationText(each)
    yield ']}'
  } else if (action.type === 'replace') {
    yield '{"type":"replace","definitions":['
    for (const [at, each] of action.definitions.entries())
      yield (at === 0 ? '' : ',') + JSON.stringify(each)
    yield ']}'
  } else {
    yield JSON.stringify(action)
  }
}

/** The result of planning a request. */
export type Plan = {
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
type Step = {
  readonly command: WriteCommand
  /** The revision after this step. */
  readonly revision: number
  readonly results: readonly OperationResult[]
  readonly changes: readonly StoredChange[]
  /** The routing table after this step. */
  readonly table: RoutingTable
}

/**
 * Plans writes against the state that all pending proposals will leave. Proposals are applied in order, so a planned write is certain
 * to apply as long as this node remains the leader.
 *
 *   applied state ◄── step ◄── step ◄── step ◄── the next plan
 *        ▲            oldest pending
 *        └─ `settled` advances it
 *
 * Planning costs O(changes), except for `replace` and `rollback`, which compare the whole config. Plan only after an entry of this
 * leader's own term is applied: the planner does not know the pending entries of earlier leaders.
 */
export class WritePlanner {
  readonly #state: ReplicatedState
  readonly #overlay: Overlay
  readonly #reservations: CredentialReservations
  #inFlight: Step[] = []
  /** The first pending step of each idempotency key. */
  readonly #byKey = new Map<string, Step>()
  /** `markProposed` uses it if no other write came in between. */
  #planned: Step | null = null
  #epoch = 0

  constructor(state: ReplicatedState) {
    this.#state = state
    this.#overlay = new Overlay(state)
    this.#reservations = new CredentialReservations(state)
  }

  /** The revision after all pending writes. */
  get revision(): number {
    return this.#inFlight.at(-1)?.revision ?? this.#state.revision
  }

  /** Changes whenever a plan that was not taken yet is invalidated. */
  get epoch(): number {
    return this.#epoch
  }

  /** Number of applied definitions that the next plan must compile first. */
  get uncompiledCount(): number {
    return this.#inFlight.length === 0 ? this.#state.uncompiledCount : 0
  }

  get inFlightCount(): number {
    return this.#inFlight.length
  }

  /**
   * Turns a request into a command that is certain to apply as long as this node remains the leader. Does not change the planner;
   * `markProposed` does. Throws INVALID_DEFINITION with all issues by their path, REVISION_CONFLICT and DEFINITION_NOT_FOUND with
   * `extra.currentRevision`, IDEMPOTENCY_KEY_REUSED, ROLLOUT_RUNNING or INVALID_REQUEST.
   */
  plan(request: WriteRequest, context: PlanContext): Plan {
    return runToEnd(this.#planOnce(request, context))
  }

  /**
   * Like `plan`, for requests with many definitions. Yields in between, so that the node can do other work. `markProposed`
   * must not be called in the meantime. `settled` may be: if its result was unexpected, planning starts again.
   */
  *planInSteps(request: WriteRequest, context: PlanContext): Generator<undefined, Plan> {
    for (;;) {
      const epoch = this.#epoch
      const steps = this.#planOnce(request, context)
      while (this.#epoch === epoch) {
        const step = steps.next()
        if (step.done === true) return step.value
        yield
      }
    }
  }

  *#planOnce(request: WriteRequest, context: PlanContext): Generator<undefined, Plan> {
    const repeat = this.#findRepeat(context)
    if (repeat !== null) return repeat
    const { action, scope, rollout, managed } = request
    const ofAuthor = authorsRequest(request, this.#overlay)
    for (const each of [request, ...(ofAuthor === null ? [] : [ofAuthor])])
      if (each.scope !== undefined) yield* refuseOutOfScope(each.action, each.scope, this.#find)
    const expanded =
      action.type === 'end-rollout'
        ? {
            operations: endingOperations(action, this.#overlay, context.atMs),
            paths: new Map<string, string>(),
          }
        : yield* expandAction({ action, scope, managed }, this.#overlay, context.configAtRollback)
    const requested = { request, operations: expanded.operations, atMs: context.atMs }
    const [plan, checked] = yield* checkHaltingRollouts(requested, this.#overlay, (operations) =>
      this.#check(request, context, { ...expanded, operations }, ofAuthor),
    )
    if (rollout === undefined || plan.command === null) return plan
    // The change is valid as a whole. Now only its start is written.
    const { revision = 0, changes = [] } = this.#planned ?? {}
    const write = { operations: checked, changes, revision, atMs: context.atMs }
    const operations = yield* startingOperations({ ...request, rollout }, write, this.#overlay)
    if (operations === null) return plan
    const message = rolloutMessage(String(revision), 'started', request.message)
    const start = { ...request, message, groups: undefined }
    const started = yield* this.#check(start, context, { ...expanded, operations })
    return { ...started, warnings: plan.warnings ?? [] }
  }

  /** Validates the operations of a request, and creates their command. `ofAuthor`: see `authorsRequest`. */
  *#check(
    request: WriteRequest,
    context: PlanContext,
    expanded: ExpandedAction,
    ofAuthor: WriteRequest | null = null,
  ): Generator<undefined, Plan> {
    const level = yield* levelInSteps(expanded.operations)
    const requested: WriteCommand = {
      type: 'write',
      key: context.key,
      fingerprint: context.fingerprint,
      atMs: context.atMs,
      author: request.author,
      ...(request.origin === undefined ? {} : { origin: request.origin }),
      message: request.message,
      operations: expanded.operations,
      ifConfigRevision: this.#resolveGuard(request, expanded),
      level,
    }
    const transaction = yield* runTransaction(this.#view(), requested)
    if (!transaction.ok) throw refusalError(transaction)
    if (requested.operations.length === 0) {
      return { command: null, predicted: { revision: this.revision, results: [] }, unchanged: true }
    }
    yield
    const config = yield* proposeChanges(transaction.changes, this.#overlay)
    const warnings = yield* this.#checkCaller(request, config, expanded)
    if (ofAuthor !== null) yield* this.#checkCaller(ofAuthor, config, expanded)
    const derived = request.derivers?.flatMap((derive) => derive(config, request)) ?? []
    const command = derived.length === 0 ? requested : yield* withOperations(requested, derived)
    const whole = command === requested ? transaction : yield* runTransaction(this.#view(), command)
    if (!whole.ok) throw refusalError(whole)
    const { revision, results, changes } = whole
    const { action } = request
    if (action.type === 'operations' && action.skipsUnchanged && changes.every(isUnchanged)) {
      const kept = results.map((result) => ({
        ...result,
        revision: this.#overlay.find(result.kind, result.name)?.revision ?? 0,
      }))
      const predicted = { revision: this.revision, results: kept }
      return { command: null, predicted, unchanged: true, warnings }
    }
    const { mayHaveRollouts } = this.#overlay
    const missing = [
      ...missingSecretIssues(changes, this.#find),
      ...ownerIssues(changes, this.#overlay),
      ...(yield* offeredPlanIssues(changes, this.#overlay)),
    ]
    if (missing.length > 0) throw compileError(missing, expanded)
    yield
    const clashes = yield* findClashes(changes, (digest) => this.#reservations.ownerOf(digest))
    if (clashes.length > 0) throw compileError(clashes, expanded)
    const differing = this.#certificateIssues(changes)
    if (differing.length > 0) throw compileError(differing, expanded)
    while (this.uncompiledCount > 0 && this.#state.compileSome(ROUTES_AT_ONCE) > 0) yield
    const compiled = yield* applyInSteps(this.#table, changes.map(definitionChange))
    if (!compiled.ok) throw compileError(compiled.issues, expanded)
    if (mayHaveRollouts) yield* assertStagedValid(changes, compiled.table, this.#overlay)
    this.#planned = { command, revision, results, changes, table: compiled.table }
    return { command, predicted: { revision, results }, unchanged: false, warnings }
  }

  /** Checks the rules that depend on who writes. Returns the warnings of the write. */
  *#checkCaller(
    request: WriteRequest,
    config: ProposedConfig,
    expanded: ExpandedAction,
  ): Generator<undefined, readonly string[]> {
    const { scope, groups } = request
    const { changes, before: find } = config
    const ofOthers = [
      ...(scope === undefined && groups === undefined
        ? []
        : [...managedByIssues(changes), ...openedHostIssues(changes, request, this.#overlay)]),
      ...(groups === undefined ? [] : yield* groupRuleIssues(config, groups, this.#overlay)),
      ...((request.origin?.role ?? 'admin') === 'admin'
        ? []
        : [...consumerGrantIssues(changes), ...credentialGroupsIssues(config)]),
      ...accessListIssues(changes, request),
      ...serviceGroupIssues(changes, request, this.#overlay),
      ...newServiceIssues(config, request, this.#overlay),
      ...(yield* targetIssues(changes, request, this.#overlay)),
    ]
    if (ofOthers.length > 0) throw forbiddenError(ofOthers, expanded)
    if (this.#overlay.mayHaveRollouts) assertNotStaged(changes, this.#overlay)
    const mayWriteSecrets = request.mayWriteSecrets === true
    const forbidden = yield* secretRuleIssues(changes, { mayWriteSecrets, scope, find })
    if (forbidden.length > 0) throw forbiddenError(forbidden, expanded)
    const warnings = yield* this.#checkDelivery(request, config, expanded)
    const listOf = (kind: Kind): readonly Definition[] => this.#overlay.listOf(kind)
    const referred = yield* referredSecretIssues(changes, { scope, groups, find }, listOf)
    // The deletion of a Secret in use is invalid, like that of an Upstream. Taking a name that others use is forbidden.
    const taken = referred.filter(({ name }) => find('Secret', name) === undefined)
    if (taken.length > 0) throw forbiddenError(taken, expanded)
    if (referred.length > 0) throw compileError(referred, expanded)
    const orphaned = scope === undefined ? [] : orphanedNameIssues(changes, scope, this.#overlay)
    if (orphaned.length > 0) throw forbiddenError(orphaned, expanded)
    return warnings
  }

  /** Checks to which groups a write brings Secrets, Consumers and Plans. Returns its warnings. */
  *#checkDelivery(
    request: WriteRequest,
    config: ProposedConfig,
    expanded: ExpandedAction,
  ): Generator<undefined, readonly string[]> {
    const { scope, groups, rollout, mayWriteConsumers, receiving = () => [] } = request
    if (rollout !== undefined && changesCredentialGroups(config)) {
      const detail =
        '`credentialGroups` of Defaults grants and revokes access, so it cannot be rolled out. Change it first, without a rollout.'
      throw new RaftwayError('INVALID_REQUEST', detail)
    }
    const rights = { scope, groups: groups?.allowed, mayWriteConsumers }
    const forbidden = yield* widenedPlanIssues(config, this.#overlay, rights)
    if (forbidden.length > 0) throw forbiddenError(forbidden, expanded)
    const { issues, warnings } = yield* checkSecretDelivery(config, groups?.allowed)
    const invalid = [...issues, ...usedPlanIssues(config, this.#overlay)]
    if (invalid.length > 0) throw compileError(invalid, expanded)
    const ofKeys = yield* findKeyWarnings(config, this.#overlay, receiving(CONSUMERS))
    const ofPlugins = yield* findPluginWarnings(config)
    const write = {
      written: config.changes.filter((each) => each.after === null || config.isEdited(each)),
      before: this.#overlay,
      after: { get: config.after, listOf: config.listOf },
    }
    const ofExtensions = request.reviewers?.flatMap((review) => review(write)) ?? []
    const ofServices = newServiceWarnings(config, request, this.#overlay)
    return listWarnings([warnings, ofKeys, ofPlugins, ofExtensions, ...ofServices], scope)
  }

  readonly #find = (kind: Kind, name: string): Definition | undefined =>
    this.#overlay.get(kind, name)

  /** Records that a planned command was proposed. Later plans build on it. */
  markProposed(command: WriteCommand): void {
    const planned = this.#planned
    this.#planned = null
    this.#push(planned?.command === command ? planned : this.#work(command))
  }

  /** Records that a command was applied, whichever node proposed it. Must be called after each one, in order. */
  settled(command: WriteCommand): void {
    const [oldest] = this.#inFlight
    if (oldest === undefined) {
      // Another node proposed this write, so all current plans lack it.
      this.#forgetPlans()
      return
    }
    const isExpected =
      oldest.command.key === command.key && oldest.command.fingerprint === command.fingerprint
    if (isExpected) {
      this.#inFlight.shift()
      this.#overlay.settle(oldest.changes, oldest)
      this.#reservations.settle(oldest.changes, oldest)
      if (this.#byKey.get(command.key) === oldest) this.#byKey.delete(command.key)
    }
    // A different command was applied, or it had a different result. Recomputes all pending steps on the new state.
    if (!isExpected || oldest.revision !== this.#state.revision) this.#rework()
    else this.#state.adoptTable(oldest.table, oldest.revision)
  }

  /** Leadership changed, so the pending writes are unknown. */
  reset(): void {
    this.#forgetPlans()
    this.#inFlight = []
    this.#byKey.clear()
    this.#overlay.clear()
    this.#reservations.clear()
  }

  /**
   * The config revision that the command requires. Self-service revisions since the requested one are not a conflict, unless the write
   * concerns a definition with a manager, which they may have changed.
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
      return hasManager(written) || hasManager(this.#overlay.get(kind, name))
    })
    return isAffected ? wanted : this.revision
  }

  #certificateIssues(changes: readonly StoredChange[]): readonly CompileIssue[] {
    const changed = changes.filter(({ kind }) => kind === 'Certificate')
    const written = changed.flatMap(({ after }) => after?.value ?? [])
    if (written.length === 0) return []
    const names = new Set(changed.map(({ name }) => name))
    const kept = this.#overlay.listOf('Certificate').filter(({ name }) => !names.has(name))
    return [...clientRuleIssues(written, kept), ...bypassedGuardIssues(changes, this.#overlay)]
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
  #findRepeat(write: PlanContext): Plan | null {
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

  #push(step: Step): void {
    this.#inFlight.push(step)
    if (step.changes.length === 0) return
    this.#byKey.set(step.command.key, step)
    this.#overlay.put(step.changes, step)
    this.#reservations.put(step.changes, step)
  }

  /** Computes the effect of a command that was not planned on exactly the current state. */
  #work(command: WriteCommand): Step {
    const table = this.#table
    const nothing = { command, revision: this.revision, results: [], changes: [], table }
    if (this.#byKey.has(command.key) || this.#state.findResult(command) !== null) return nothing
    const transaction = runToEnd(runTransaction(this.#view(), command))
    if (!transaction.ok) return nothing
    const { revision, results, changes } = transaction
    const compiled = applyChanges(table, changes.map(definitionChange))
    return { command, revision, results, changes, table: compiled.ok ? compiled.table : table }
  }

  #forgetPlans(): void {
    this.#planned = null
    this.#epoch++
  }

  #rework(): void {
    this.#forgetPlans()
    const steps = this.#inFlight.splice(0)
    this.#byKey.clear()
    this.#overlay.clear()
    this.#reservations.clear()
    for (const { command } of steps) this.#push(this.#work(command))
  }
}

function isUnchanged({ before, after }: StoredChange): boolean {
  if (before === null || after === null) return false
  return serializeContent(before.value) === serializeContent(after.value)
}

/**
 * The texts of the warnings about definitions that the caller may see. The others are counted. Each check has a share of the list, so
 * that one with many warnings cannot hide those of another.
 */
function listWarnings(
  byCheck: readonly (readonly Warning[])[],
  scope: WriteRequest['scope'],
): readonly string[] {
  const visible = byCheck.map((warnings) =>
    warnings.flatMap(({ subject, text }) =>
      scope === undefined || isInScope(scope, subject) ? text : [],
    ),
  )
  const first = visible.flatMap((texts) => texts.slice(0, WARNINGS_MAX / byCheck.length))
  const shown = new Set([...new Set([...first, ...visible.flat()])].slice(0, WARNINGS_MAX))
  const texts = [...new Set(visible.flat())].filter((text) => shown.has(text))
  const more = new Set(byCheck.flat().map(({ text }) => text)).size - texts.length
  return more === 0 ? texts : [...texts, `${more} more warnings are not shown`]
}

function refusalError({ code, detail, at, currentRevision }: Refusal): RaftwayError {
  const issues = at === null ? [] : [{ path: `operations.${at}`, message: detail }]
  return new RaftwayError(code, detail, { issues, extra: { currentRevision } })
}

function compileError(issues: readonly CompileIssue[], expanded: ExpandedAction): RaftwayError {
  const placed = placedIssues(issues, expanded)
  const [first] = issues
  let detail = placed.length === 1 ? 'a definition is not valid' : 'definitions are not valid'
  // An issue of a whole definition, such as one that cannot be deleted, needs its subject.
  if (
    placed.length === 1 &&
    first?.path === '' &&
    expanded.paths.has(definitionKey(first.kind, first.name))
  )
    detail = `${first.kind} "${first.name}" ${first.message}`
  return new RaftwayError('INVALID_DEFINITION', detail, { issues: placed })
}

function forbiddenError(issues: readonly CompileIssue[], expanded: ExpandedAction): RaftwayError {
  const detail = `${issues[0]?.kind} "${issues[0]?.name}" ${issues[0]?.message}`
  return new RaftwayError('FORBIDDEN', detail, { issues: placedIssues(issues, expanded) })
}

/**
 * An issue may concern a definition that the write does not contain, such as an API whose Upstream is deleted. Then the path
 * identifies that definition.
 */
function placedIssues(
  issues: readonly CompileIssue[],
  { paths }: ExpandedAction,
): readonly Issue[] {
  return issues.slice(0, ISSUES_MAX).map(({ kind, name, path, message }) => {
    const place = paths.get(definitionKey(kind, name)) ?? definitionKey(kind, name)
    return { path: path === '' ? place : `${place}.${path}`, message }
  })
}

type Reservation = {
  /** Null: the credential was released. */
  readonly name: string | null
  /** The write that made the change. The latest one wins. */
  readonly owner: object
}

/** The owners of credentials after all pending writes are applied. Adding and removing a write costs O(changes). */
class CredentialReservations {
  readonly #state: Pick<ReplicatedState, 'ownerOf'>
  readonly #reservations = new Map<string, Reservation>()

  constructor(state: Pick<ReplicatedState, 'ownerOf'>) {
    this.#state = state
  }

  ownerOf(digest: string): string | null {
    const reservation = this.#reservations.get(digest)
    return reservation === undefined ? this.#state.ownerOf(digest) : reservation.name
  }

  /** Records the credentials that `owner` changes. */
  put(changes: readonly StoredChange[], owner: object): void {
    for (const { digest, to } of diffCredentials(changes))
      this.#reservations.set(digest, { name: to, owner })
  }

  /** Removes the changes of `owner`, unless a later write replaced them. The applied state contains them now. */
  settle(changes: readonly StoredChange[], owner: object): void {
    for (const { digest } of diffCredentials(changes)) {
      if (this.#reservations.get(digest)?.owner === owner) this.#reservations.delete(digest)
    }
  }

  clear(): void {
    this.#reservations.clear()
  }
}
