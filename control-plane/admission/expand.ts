import { assert, unreachable } from '#shared/base/assert.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { withAccessFrom, withStoredAccess } from '#shared/definitions/consumers/consumer-access.ts'
import {
  isLeftAlone,
  type Definition,
  type DefinitionInput,
  type Kind,
  toDefinitionInput,
  writerOf,
} from '#shared/definitions/kinds.ts'
import { managerOf, withManaged, withStoredContents } from '#shared/definitions/managed.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { ISSUES_MAX, OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { withUses } from '#shared/callers/token-uses.ts'
import { DEFAULT_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import { mapInSteps } from '#shared/base/steps.ts'
import { isCreatedByPlugin } from '#shared/definitions/plugin-uses.ts'
import type { RequestedOperation, Operation, WriteRequest } from '../ports.ts'
import { hasManager } from '#shared/definitions/managed-by.ts'

/** The config that an action is applied to. */
export type ConfigView = {
  get(kind: Kind, name: string): Definition | undefined
  /** All definitions at this moment. They are read on demand. */
  view(): Iterable<Definition>
}

/** The operations of an action, and the path of each definition in the request. */
export type ExpandedAction = {
  readonly operations: readonly Operation[]
  /**
   * Paths such as `operations.0` or `definitions.3` by `definitionKey`. Definitions that the request does not contain
   * have no path.
   */
  readonly paths: ReadonlyMap<string, string>
}

/**
 * Converts an action into operations:
 *
 * - `operations` stay as they are
 * - `replace` and `rollback` become puts and deletes of what differs, puts first
 * - `edit` becomes a put with a revision guard
 *
 * `replace` and `rollback` delete no definitions that control access. A rollback does not change them at all: it could
 * restore a revoked token, or delete the token that it uses. The same applies to definitions that another
 * program manages, now or at that revision. A rollback needs `configAtRollback` (see `rolledBack`).
 * Throws INVALID_REQUEST. Yields after each definition.
 */
export function* expandAction(
  {
    action,
    scope,
    managed,
  }: Pick<WriteRequest, 'scope' | 'managed'> & {
    readonly action: Exclude<WriteRequest['action'], { readonly type: 'end-rollout' }>
  },
  config: ConfigView,
  configAtRollback: readonly Definition[] | null,
): Generator<undefined, ExpandedAction> {
  switch (action.type) {
    case 'operations':
      return withinBound(
        yield* wanted(
          config,
          yield* storedOperations(config, action.operations, { scope, managed }),
        ),
        yield* collectPaths(action.operations.map(subject), 'operations'),
      )
    case 'edit': {
      const current = config.get(action.kind, action.name)
      const definition = withOwner(action.change(current), current, scope)
      const isSame =
        current !== undefined && serializeContent(current) === serializeContent(definition)
      const ifRevision = current?.revision ?? 0
      return {
        operations: isSame ? [] : [{ op: 'put', definition, ifRevision }],
        paths: yield* collectPaths([definition], 'operations'),
      }
    }
    case 'replace': {
      const paths = yield* collectPaths(action.definitions, 'definitions')
      // An exported config may contain such definitions. They are left unchanged.
      const own = action.definitions.filter(({ kind }) => writerOf(kind) === null)
      const definitions = yield* mapInSteps(own, (each) =>
        asStored(config, withOwner(each, config.get(each.kind, each.name), scope), managed),
      )
      return withinBound(yield* difference(config, definitions, scope), paths)
    }
    case 'rollback': {
      assert(configAtRollback !== null, 'a rollback comes with the config that it asks for')
      const then = configAtRollback.filter(isReplaced)
      const restored =
        action.access === true ? then.map(toDefinitionInput) : yield* rolledBack(config, then)
      const definitions = restored.map((each) =>
        managerOf(each) === null ? each : asStored(config, each),
      )
      const skipped = new Set([
        ...then.filter(hasManager).map(({ kind, name }) => definitionKey(kind, name)),
        ...(action.kept ?? []),
      ])
      const operations = (yield* difference(config, definitions)).filter((operation) => {
        const { kind, name } = subject(operation)
        return !skipped.has(definitionKey(kind, name)) && !hasManager(config.get(kind, name))
      })
      return withinBound(operations, new Map())
    }
    default:
      return unreachable(action)
  }
}

function withinBound(
  operations: readonly Operation[],
  paths: ReadonlyMap<string, string>,
): ExpandedAction {
  if (operations.length <= OPERATIONS_PER_TRANSACTION_MAX) return { operations, paths }
  const detail =
    `the write has ${operations.length} operations, ` +
    `the limit is ${OPERATIONS_PER_TRANSACTION_MAX} (OPERATIONS_PER_TRANSACTION_MAX)`
  throw new RaftwayError('INVALID_REQUEST', detail)
}

/** Adds to each put what the cluster itself has stored in the definition. Yields after each operation. */
function* storedOperations(
  config: ConfigView,
  operations: readonly RequestedOperation[],
  { scope, managed }: Pick<WriteRequest, 'scope' | 'managed'>,
): Generator<undefined, readonly RequestedOperation[]> {
  return yield* mapInSteps(operations, (each) => {
    if (each.op === 'delete') return each
    const { kind, name } = each.definition
    const owned = withOwner(each.definition, config.get(kind, name), scope)
    const definition = asStored(config, owned, managed)
    return definition === each.definition ? each : { ...each, definition }
  })
}

/** Sets `team` as it is stored: the given one, else the present one, else that of the writer. The default team is omitted. */
export function withOwner(
  definition: DefinitionInput,
  current: DefinitionInput | undefined,
  writer: { readonly team?: string | undefined } | undefined,
): DefinitionInput {
  const owner = definition.team ?? teamOf(current ?? writer ?? {})
  const team = owner === DEFAULT_TEAM ? undefined : owner
  return team === definition.team ? definition : toDefinitionInput({ ...definition, team })
}

/** Keeps data that the cluster adds itself if the new definition omits it: the users of a token, a Consumer's access, and managed contents. */
function asStored(
  config: ConfigView,
  definition: DefinitionInput,
  managed?: WriteRequest['managed'],
): DefinitionInput {
  if (managerOf(definition) !== null) {
    const { kind, name } = definition
    const fields = managed?.get(definitionKey(kind, name))
    return fields === undefined
      ? withStoredContents(definition, config.get(kind, name))
      : withManaged(definition, fields)
  }
  if (definition.kind === 'Consumer') {
    const current = config.get('Consumer', definition.name)
    const before = current?.kind === 'Consumer' ? current.spec : undefined
    const spec = withStoredAccess(definition.spec, before)
    return spec === definition.spec ? definition : { ...definition, spec }
  }
  if (definition.kind !== 'Token') return definition
  const current = config.get('Token', definition.name)
  const before = current?.kind === 'Token' ? current.spec : undefined
  return { ...definition, spec: withUses(definition.spec, before) }
}

/**
 * Evaluated here and not when the request arrives: a repeated request must have the same fingerprint, whatever the
 * state is by then.
 */
function* wanted(
  config: ConfigView,
  operations: readonly RequestedOperation[],
): Generator<undefined, readonly Operation[]> {
  if (!operations.some(({ ifChanged }) => ifChanged === true)) return operations
  const kept = yield* mapInSteps(
    operations,
    ({ ifChanged, ...operation }): readonly Operation[] => {
      if (ifChanged !== true || operation.op === 'delete') return [operation]
      const { definition } = operation
      const current = config.get(definition.kind, definition.name)
      const isSame =
        current !== undefined && serializeContent(current) === serializeContent(definition)
      return isSame ? [] : [operation]
    },
  )
  return kept.flat()
}

type Subject = { readonly kind: Kind; readonly name: string }

function subject(operation: Operation): Subject {
  return operation.op === 'put' ? operation.definition : operation
}

/** Throws INVALID_REQUEST if a definition occurs twice: it would be unclear which one is meant. */
function* collectPaths(
  subjects: readonly Subject[],
  root: string,
): Generator<undefined, ReadonlyMap<string, string>> {
  const paths = new Map<string, string>()
  const issues: Issue[] = []
  for (const [at, { kind, name }] of subjects.entries()) {
    const key = definitionKey(kind, name)
    const path = `${root}.${at}`
    const first = paths.get(key)
    if (first === undefined) paths.set(key, path)
    else issues.push({ path, message: `${kind} "${name}" appears twice, first in ${first}` })
    yield
  }
  if (issues.length === 0) return paths
  throw new RaftwayError('INVALID_REQUEST', 'a definition may appear only once in a write', {
    issues: issues.slice(0, ISSUES_MAX),
  })
}

/** Deletes definitions that are no longer wanted, as far as the caller may write them. */
function* difference(
  config: ConfigView,
  wanted: readonly DefinitionInput[],
  scope?: WriteRequest['scope'],
): Generator<undefined, readonly Operation[]> {
  const operations: Operation[] = []
  const kept = new Set<string>()
  for (const definition of wanted) {
    yield
    const { kind, name } = definition
    kept.add(definitionKey(kind, name))
    const current = config.get(kind, name)
    if (current !== undefined && serializeContent(current) === serializeContent(definition))
      continue
    operations.push({ op: 'put', definition, ifRevision: null })
  }
  for (const definition of config.view()) {
    yield
    if (!isReplaced(definition)) continue
    const { kind, name } = definition
    if (kept.has(definitionKey(kind, name)) || !mayPrune(definition, scope)) continue
    operations.push({ op: 'delete', kind, name, ifRevision: null })
  }
  return operations
}

/**
 * The earlier config, without changes to access:
 *
 * - Secrets stay as they are, and so does a definition that belongs to another team now. `sharedWith` is never restored
 * - no Consumer is added or deleted, and each keeps its credentials
 * - a Consumer that was created later stays as it is with its Plans, even under the name of an earlier one. So does a managed one
 *
 * A rollback therefore never restores a revoked key, a disabled or deleted Consumer, or an old Secret, and never revokes a key that
 * was created later. It does restore what Plans allow.
 */
function* rolledBack(
  config: ConfigView,
  then: readonly Definition[],
): Generator<undefined, DefinitionInput[]> {
  const former = new Map(then.map((each) => [definitionKey(each.kind, each.name), each]))
  const plans = new Set<string>()
  const current = yield* mapInSteps(config.view(), (each) => each)
  const consumers = current.flatMap((each): readonly Definition[] => {
    if (each.kind !== 'Consumer') return []
    const before = former.get(definitionKey('Consumer', each.name))
    const isRestored = before?.createdRevision === each.createdRevision && !hasManager(each)
    if (before?.kind === 'Consumer' && isRestored)
      return [{ ...before, spec: withAccessFrom(before.spec, each.spec) }]
    for (const plan of each.spec.plans ?? []) plans.add(plan)
    return [each]
  })
  const kept = current.filter(
    ({ kind, name }) =>
      kind === 'Secret' ||
      (kind === 'Plan' && plans.has(name) && !former.has(definitionKey(kind, name))),
  )
  const restored = then.filter(({ kind }) => kind !== 'Secret' && kind !== 'Consumer')
  return [...restored, ...consumers, ...kept].map((each) => {
    const now = config.get(each.kind, each.name)
    if (now !== undefined && teamOf(now) !== teamOf(each)) return toDefinitionInput(now)
    return toDefinitionInput({ ...each, sharedWith: now?.sharedWith })
  })
}

function mayPrune(definition: Definition, scope: WriteRequest['scope']): boolean {
  if (hasManager(definition)) return false
  if (scope === undefined) return true
  // It affects the APIs of all teams.
  if (definition.kind === 'Defaults') return false
  // Plugins create these, so they do not appear in any team's files.
  if (definition.kind === 'Consumer' && isCreatedByPlugin(definition.name)) return false
  return teamOf(definition) === scope.team && scope.kinds?.includes(definition.kind) !== false
}

function isReplaced({ kind }: Subject): boolean {
  return !isLeftAlone(kind)
}

/** The user's part of a definition as text. Definitions are canonical, so equal content gives equal text. */
export function serializeContent({ team, sharedWith, labels, spec }: DefinitionInput): string {
  return JSON.stringify([team, sharedWith, labels, spec])
}
