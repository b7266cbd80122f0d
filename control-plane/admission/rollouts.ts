// A rollout is a Rollout definition, and one StagedChange for each operation. The definitions that it changes stay as they are until it
// is promoted, so every reader and every last good config sees the stable side.
import { hash } from 'node:crypto'
import { definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import {
  isLeftAlone,
  kindNames,
  type Definition,
  type DefinitionInput,
  type Kind,
  toDefinitionInput,
} from '#shared/definitions/kinds.ts'
import {
  managerOf,
  sharesSource,
  withoutManaged,
  withStoredContents,
} from '#shared/definitions/managed.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import type { RolloutSpec, StagedChangeSpec } from '#shared/definitions/rollout.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { ALL_GROUPS, commonGroups, hasGroup, shareGroup } from '#shared/base/groups.ts'
import { NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import {
  GroupIndex,
  hashed,
  type HashedDefinition,
  type MovedKey,
} from '#shared/routing/groups/group-index.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { applyInSteps, type RoutingTable } from '#shared/routing/table.ts'
import { authorFault, identifyAuthor } from '../base/rollout-author.ts'
import { runningRollout, underRollout } from '../base/running-rollout.ts'
import type { Operation, StoredChange, WriteRequest } from '../ports.ts'
import { serializeContent } from './expand.ts'
import type { Overlay } from './overlay.ts'
import { reasonToYield, type Rival } from './rollout-precedence.ts'
import type { ProposedWrite } from './rule.ts'
import { changesOwnership } from './rules/team-rules.ts'

/** Ended rollouts that are still listed. */
const ROLLOUTS_KEPT_MAX = 20
const CHANGES_LISTED_MAX = 100
/** If a change affects more APIs, gateways compare the requests of all. */
const AFFECTED_APIS_MAX = 1_000

type Config = Pick<Overlay, 'get' | 'find' | 'listOf'>
type StagedDefinition = Extract<Definition, { kind: 'StagedChange' }>
type Subject = { readonly kind: string; readonly name: string }

/** The parts of a write that starts a rollout. */
export type Staging = {
  /** The definitions that are staged, by `definitionKey`. */
  readonly keys: ReadonlySet<string>
  /** What all gateways get at once. */
  readonly immediate: readonly Operation[]
  readonly moved: ReadonlyMap<string, MovedKey>
}

/** Whether a rollout stages changes of this kind. The others grant or revoke access, so they take effect at once. */
export function isStaged(kind: Kind): boolean {
  return kind !== 'Consumer' && kind !== 'Secret' && !isLeftAlone(kind)
}

/**
 * Turns the validated changes of a request into the operations that start its rollout.
 * A group has one rollout at a time, because their effects could not be told apart: halts the other one, or throws ROLLOUT_RUNNING.
 */
export function* startingOperations(
  request: WriteRequest & { readonly rollout: NonNullable<WriteRequest['rollout']> },
  write: Staging & {
    readonly operations: readonly Operation[]
    readonly changes: readonly StoredChange[]
    readonly revision: number
    readonly atMs: number
  },
  config: Config,
): Generator<undefined, readonly Operation[]> {
  const { keys, moved } = write
  const changes = write.changes.filter(({ kind, name }) => keys.has(definitionKey(kind, name)))
  assertPlansExist(write, config)
  const id = String(write.revision)
  const staged = changes.flatMap((change) => buildStagedChanges(id, change, moved))
  const touched = new Set(staged.flatMap(({ groups }) => groups))
  const groups = touched.has(ALL_GROUPS) ? [ALL_GROUPS] : [...touched].sort()
  const rollouts = config.listOf('Rollout').filter((each) => each.kind === 'Rollout')
  const rival = { author: identifyAuthor(request.origin, config), atMs: write.atMs, groups }
  const halts = rollouts.flatMap(({ name, spec }) => {
    if (spec.state !== 'running' || !shareGroup(spec.groups, groups)) return []
    const operations = haltingOperations(name, rival, config)
    if (operations === null) throw underRollout(name, 'A group of this change is under')
    return operations
  })
  const apis = yield* affectedApis(changes, config)
  const spec: RolloutSpec = {
    ...request.rollout,
    state: 'running',
    step: 0,
    reason: null,
    groups,
    gateways: 0,
    changes: changes.slice(0, CHANGES_LISTED_MAX).map(({ op, kind, name }) => ({ op, kind, name })),
    author: request.author,
    message: request.message,
    startedAtMs: write.atMs,
    startedWith: rival.author,
    canaries: [],
    apis,
    isNew: apis?.every((name) => config.find('Api', name) === undefined) ?? false,
    needs: findNeededDefinitions(moved, changes),
  }
  const owner = findOwner(changes)
  const forgotten = rollouts
    .filter((each) => each.spec.state !== 'running')
    .sort((a, b) => b.createdRevision - a.createdRevision)
    .slice(ROLLOUTS_KEPT_MAX - 1)
  return lastOfEach([
    ...write.operations.filter((each) => !isStaged(toSubject(each).kind) && !keys.has(keyOf(each))),
    ...write.immediate,
    ...halts,
    ...staged.map((each) =>
      put({
        kind: 'StagedChange',
        name: stagedName(each.definition, each.op),
        ...owner,
        spec: each,
      }),
    ),
    put({ kind: 'Rollout', name: id, ...owner, spec }),
    ...forgotten.map(deletion),
  ])
}

/**
 * Runs `check` on the operations of a write. If a rollout blocks them but must yield, adds the operations that halt it and checks again,
 * so that both take effect in one revision. Returns the result of `check` and the operations that passed it, or throws its error.
 */
export function* checkHaltingRollouts<T>(
  write: {
    readonly request: WriteRequest
    readonly isUrgent: boolean
    readonly operations: readonly Operation[]
    readonly atMs: number
  },
  config: Config,
  check: (operations: readonly Operation[]) => Generator<undefined, T>,
): Generator<undefined, readonly [T, readonly Operation[]]> {
  const { action, origin } = write.request
  const { atMs, isUrgent } = write
  let { operations } = write
  // A halted rollout blocks nothing, so each one causes at most one more round.
  for (;;) {
    try {
      return [yield* check(operations), operations]
    } catch (error) {
      if (!isRaftwayError(error, 'ROLLOUT_RUNNING')) throw error
      const author =
        action.type === 'end-rollout'
          ? runningRollout(action.id, config.get('Rollout', action.id)).spec.startedWith
          : identifyAuthor(origin, config)
      const rival = { author, atMs, isUrgent, takesAway: error.extra['mustYield'] === true }
      const halts = haltingOperations(String(error.extra['rollout']), rival, config)
      if (halts === null) throw error
      operations = lastOfEach([...operations, ...halts])
    }
  }
}

/** The operations that halt a running rollout for a rival. Null if the rival must wait. */
function haltingOperations(id: string, rival: Rival, config: Config): readonly Operation[] | null {
  const reason = reasonToYield(runningRollout(id, config.get('Rollout', id)), rival, config)
  if (reason === null) return null
  return endingOperations({ type: 'end-rollout', id, state: 'halted', reason }, config, rival.atMs)
}

/**
 * The operations that end a rollout. A promotion also writes its changes. None if it already has that outcome. Throws DEFINITION_NOT_FOUND or ROLLOUT_ENDED,
 * and FORBIDDEN for a promotion after the author's token has ended.
 */
export function endingOperations(
  { id, state, reason }: Extract<WriteRequest['action'], { type: 'end-rollout' }>,
  config: Pick<Config, 'get' | 'listOf'>,
  atMs: number,
): readonly Operation[] {
  const found = config.get('Rollout', id)
  const current = found?.kind === 'Rollout' ? found.spec.state : 'running'
  if (current !== 'running' && (current === 'promoted') === (state === 'promoted')) return []
  const rollout = runningRollout(id, found)
  const fault = state === 'promoted' ? authorFault(rollout, config, atMs) : null
  if (fault !== null)
    throw new RaftwayError(
      'FORBIDDEN',
      `Rollout ${id} cannot be promoted: ${fault}. Start it again.`,
    )
  const staged = stagedIn(config).filter(({ spec }) => spec.rollout === id)
  const withNewestContents = (operation: Operation): Operation => {
    if (operation.op === 'delete') return operation
    const { definition } = operation
    const stable = config.get(definition.kind, definition.name)
    return sharesSource(definition, stable)
      ? put(withStoredContents(definition, stable))
      : operation
  }
  const spec = { ...rollout.spec, state, reason, needs: {}, apis: null }
  return [
    ...(state === 'promoted' ? staged.flatMap(toOperations).map(withNewestContents) : []),
    ...staged.map(deletion),
    put(toDefinitionInput({ ...rollout, spec })),
  ]
}

/** Throws ROLLOUT_RUNNING if a write changes a definition that is under a rollout, unless it ends that rollout. */
export function assertNotStaged(changes: readonly StoredChange[], config: Config): void {
  const ended = endedBy(changes)
  for (const change of changes) {
    const { kind, name, before, after } = change
    // A renewal must not wait. Canaries use the new contents too.
    if (
      before &&
      after &&
      managerOf(after.value) !== null &&
      serializeContent(withoutManaged(before.value)) ===
        serializeContent(withoutManaged(after.value))
    )
      continue
    const found = isStaged(kind) && config.get('StagedChange', stagedName({ kind, name }))
    if (found && found.kind === 'StagedChange' && !ended.has(found.name))
      throw underRollout(found.spec.rollout, `${kind} "${name}" is under`, {
        mustYield: changesOwnership(change),
      })
  }
}

/** Throws ROLLOUT_RUNNING if a staged change would no longer be valid after a write. `table` is the result of the write. */
export function* assertStagedValid(
  changes: readonly StoredChange[],
  table: RoutingTable,
  config: Config,
): Generator<undefined, void> {
  if (changes.every(({ kind }) => !isStaged(kind))) return
  const ended = endedBy(changes)
  const staged = stagedIn(config).filter(({ name }) => !ended.has(name))
  for (const [id, own] of Map.groupBy(staged, ({ spec }) => spec.rollout)) {
    // The reason is not given: it may describe the definitions of another team.
    if (!(yield* applyInSteps(table, own.flatMap(toChanges))).ok)
      throw underRollout(id, 'This write conflicts with a route or a reference of')
  }
}

/**
 * Returns the operations that remove from `needs` of running rollouts what their groups no longer need after a write. A key that stayed
 * would deliver a Secret that another team creates under that name, or the Consumers of a team that is no longer accepted.
 */
export function* releaseNeeds(write: ProposedWrite): Generator<undefined, readonly Operation[]> {
  const { changes, stored } = write
  const operations: Operation[] = []
  for (const rollout of stored.mayHaveRollouts ? stored.listOf('Rollout') : []) {
    if (rollout.kind !== 'Rollout' || write.isWritten(rollout)) continue
    const { needs } = rollout.spec
    const mayRelease = (change: StoredChange) =>
      change.kind === 'Defaults' ||
      changesOwnership(change) ||
      definitionKey(change.kind, change.name) in needs
    if (Object.keys(needs).length === 0 || !changes.some(mayRelease)) continue
    const index = yield* indexStable(stored)
    yield* index.apply(changes.filter(({ kind }) => kind !== 'Rollout').map(toIndexChange))
    const staged = stagedIn(stored).filter(({ spec }) => spec.rollout === rollout.name)
    yield* index.apply(
      staged
        .values()
        .flatMap(toChanges)
        .map((each) =>
          each.op === 'put' ? { ...each, definition: hashed(each.definition) } : each,
        ),
    )
    const kept = Object.entries(needs).map(([key, groups]) => [
      key,
      [...commonGroups(groups, index.groupsOf(key))],
    ])
    const spec = { ...rollout.spec, needs: Object.fromEntries(kept) }
    if (JSON.stringify(spec.needs) !== JSON.stringify(needs))
      operations.push(put(toDefinitionInput({ ...rollout, spec })))
  }
  return operations
}

/** Throws INVALID_REQUEST if a Consumer, which is written at once, would have a Plan that only canaries know. */
function assertPlansExist(
  { changes, keys }: Staging & Pick<ProposedWrite, 'changes'>,
  config: Config,
): void {
  for (const { name, after } of changes) {
    const plans = after?.value.kind === 'Consumer' ? (after.value.spec.plans ?? []) : []
    const plan = plans.find(
      (each) => keys.has(definitionKey('Plan', each)) && config.find('Plan', each) === undefined,
    )
    if (plan === undefined) continue
    const detail = `Consumer "${name}" would change at once, but its new Plan "${plan}" would reach only the canaries. Create the Plan first, without a rollout.`
    throw new RaftwayError('INVALID_REQUEST', detail)
  }
}

/** A rollout belongs to a team if all its changes do. Defaults concern all teams. */
function findOwner(changes: readonly StoredChange[]): Pick<DefinitionInput, 'team'> {
  const [team] = new Set(changes.map(({ before, after }) => (after ?? before)?.value.team))
  const isOfOne = changes.every(({ before, after }) => (after ?? before)?.value.team === team)
  return isOfOne && team !== undefined ? { team } : {}
}

function endedBy(changes: readonly StoredChange[]): ReadonlySet<string> {
  return new Set(changes.flatMap(({ kind, name }) => (kind === 'StagedChange' ? name : [])))
}

function stagedIn(config: Pick<Config, 'listOf'>): readonly StagedDefinition[] {
  const staged = config.listOf('StagedChange').filter((each) => each.kind === 'StagedChange')
  return staged.sort((a, b) => (a.name < b.name ? -1 : 1))
}

function stagedName({ kind, name }: Subject, op?: StagedChangeSpec['op']): string {
  const whole = `${op === 'leave' ? 'leave.' : ''}${kind.toLowerCase()}.${name}`
  if (whole.length <= NAME_CHARS_MAX) return whole
  return whole.slice(0, NAME_CHARS_MAX - 32) + hash('sha256', whole).slice(0, 32)
}

/** Writes a definition without a guard. */
export function put(definition: DefinitionInput): Operation {
  return { op: 'put', definition, ifRevision: null }
}

function deletion({ kind, name }: Pick<Definition, 'kind' | 'name'>): Operation {
  return { op: 'delete', kind, name, ifRevision: null }
}

/** The definition that an operation writes or deletes. */
export function toSubject(operation: Operation): Pick<Definition, 'kind' | 'name'> {
  return operation.op === 'put' ? operation.definition : operation
}

/** The `definitionKey` of an operation's subject. */
export function keyOf(operation: Operation): string {
  const { kind, name } = toSubject(operation)
  return definitionKey(kind, name)
}

/** Keeps the last operation for each definition. A new rollout may stage a definition that a halted one had staged. */
function lastOfEach(operations: readonly Operation[]): readonly Operation[] {
  return [...new Map(operations.map((each) => [keyOf(each), each])).values()]
}

function toOperations({ spec }: StagedDefinition): readonly Operation[] {
  // It was validated when the rollout started.
  const definition = spec.definition as DefinitionInput
  if (spec.op === 'leave') return []
  return [spec.op === 'put' ? put(definition) : deletion(definition)]
}

function toChanges(staged: StagedDefinition): readonly DefinitionChange[] {
  const revision = Number(staged.spec.rollout)
  const numbers = { revision, createdRevision: revision }
  return toOperations(staged).map((each) =>
    each.op === 'put' ? { op: 'put', definition: withRevision(each.definition, numbers) } : each,
  )
}

/** A change as `GroupIndex` accepts it. */
export function toIndexChange({
  kind,
  name,
  after,
}: Pick<StoredChange, 'kind' | 'name' | 'after'>): DefinitionChange<HashedDefinition> {
  return after === null ? { op: 'delete', kind, name } : { op: 'put', definition: after }
}

/** Places the definitions of a config, without the `needs` of its rollouts. */
function* indexStable(config: Config): Generator<undefined, GroupIndex> {
  const index = new GroupIndex()
  const stable = kindNames()
    .filter((kind) => kind !== 'Consumer' && kind !== 'Rollout')
    .flatMap((kind) => config.listOf(kind).flatMap(({ name }) => config.find(kind, name) ?? []))
  yield* index.apply(stable.map((definition) => ({ op: 'put', definition })))
  return index
}

/** What the staged operations would do to the config of each group after the immediate ones, by key. */
export function* movedBy(
  { staged, immediate }: Readonly<Record<'staged' | 'immediate', readonly Operation[]>>,
  config: Config,
): Generator<undefined, ReadonlyMap<string, MovedKey>> {
  const toChange = (each: Operation): DefinitionChange<HashedDefinition> =>
    each.op === 'put'
      ? {
          op: 'put',
          definition: hashed(withRevision(each.definition, { revision: 0, createdRevision: 0 })),
        }
      : each
  const index = yield* indexStable(config)
  yield* index.apply(
    immediate
      .values()
      .filter((each) => toSubject(each).kind !== 'Consumer')
      .map(toChange),
  )
  const moved = yield* index.apply(staged.values().map(toChange))
  return new Map(moved.map((each) => [each.key, each]))
}

function buildStagedChanges(
  rollout: string,
  { kind, name, after }: StoredChange,
  moved: ReadonlyMap<string, MovedKey>,
): readonly StagedChangeSpec[] {
  const placed = moved.get(definitionKey(kind, name))
  const [had, has] = [[...(placed?.before.groups ?? [])], [...(placed?.after.groups ?? [])]]
  if (after === null) return [{ rollout, groups: had, op: 'delete', definition: { kind, name } }]
  const { revision: _revision, createdRevision: _created, ...definition } = after.value
  const left = had.filter((group) => !hasGroup(has, group))
  const leave = { rollout, groups: left, op: 'leave', definition: { kind, name } } as const
  return [{ rollout, groups: has, op: 'put', definition }, ...(left.length > 0 ? [leave] : [])]
}

/** The unchanged definitions that groups would gain, such as a Secret that only the new version of an API refers to. */
function findNeededDefinitions(
  moved: ReadonlyMap<string, MovedKey>,
  changes: readonly StoredChange[],
): RolloutSpec['needs'] {
  const changed = new Set(changes.map(({ kind, name }) => definitionKey(kind, name)))
  return Object.fromEntries(
    [...moved.values()].flatMap(({ key, before, after }) => {
      const gained = after.groups.filter((group) => !hasGroup(before.groups, group))
      return gained.length === 0 || changed.has(key) ? [] : [[key, gained]]
    }),
  )
}

/** The changed APIs, and those that refer to a changed Upstream or internal API. Null if any API may be affected. */
function* affectedApis(
  changes: readonly StoredChange[],
  config: Config,
): Generator<undefined, string[] | null> {
  if (changes.some(({ kind }) => ['Defaults', 'Listener', 'Plan', 'Certificate'].includes(kind)))
    return null
  const users = new Map<string, string[]>()
  for (const api of config.listOf('Api')) {
    for (const key of referencedKeys(api)) {
      if (!users.has(key)) users.set(key, [])
      users.get(key)?.push(definitionKey('Api', api.name))
    }
    yield
  }
  const reached = new Set(changes.map(({ kind, name }) => definitionKey(kind, name)))
  for (const key of reached) for (const user of users.get(key) ?? []) reached.add(user)
  const apis = [...reached].flatMap((key) => (key.startsWith('Api/') ? key.slice(4) : []))
  return apis.length === 0 || apis.length > AFFECTED_APIS_MAX ? null : apis
}
