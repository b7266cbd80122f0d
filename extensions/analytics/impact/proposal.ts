import type { Sees } from '#control-plane/api/definitions/shown.ts'
import { Issues } from '#control-plane/api/input.ts'
import type { RequestedOperation, StateReader } from '#control-plane/ports.ts'
import { definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import { withStoredAccess } from '#shared/definitions/consumers/consumer-access.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { applyInSteps, type RoutingTable } from '#shared/routing/table.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { isAcceptedBy } from '#shared/definitions/ownership.ts'
import { findApi } from '#shared/routing/compile/draft.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { indexIssuers } from '#shared/routing/teams/issuers.ts'
import { Teams } from '#shared/routing/teams/teams.ts'
import {
  findBlocking,
  listAffectedRoutes,
  type TeamConfig,
} from '#shared/routing/teams/violations.ts'
import type { Impact } from '../contracts.ts'
import { withOwner } from '#control-plane/admission/expand.ts'

/** The definition of a Consumer. */
export type Consumer = Extract<Definition, { kind: 'Consumer' }>

/** A config, as far as it decides what happens to a request. */
export type ConfigSide = {
  /** The table of all groups. */
  readonly table: RoutingTable
  consumer(name: string): Consumer | undefined
  /** Whether a Consumer is valid at the API of a route. */
  accepts(route: RouteEntry, consumer: Consumer): boolean
  /** Whether a route needs something that its team may not use. */
  isClosed(route: RouteEntry): boolean
}

/** The current config, and the config after some operations. */
export type Proposal = {
  readonly before: ConfigSide
  readonly after: ConfigSide
  /** The Consumers that are written. Undefined: deleted. */
  readonly consumers: ReadonlyMap<string, Consumer | undefined>
  /** Whether Consumers, Plans or Teams are written. */
  readonly changesCallers: boolean
  /** Whether an API uses a Secret that is written. Values are never compared, because that would let a caller guess them. */
  readonly hasNewSecret: (api: string) => boolean
  /** The APIs that lose their `callers`, and move to the public ports. */
  readonly opened: NonNullable<Impact['opened']>
  readonly nowMs: number
  readonly sees: Sees
  readonly seesPlan: (name: string) => boolean
}

/** Who asks. `isLimited`: there may be definitions that they do not see. */
type Viewer = {
  readonly sees: Sees
  readonly team?: string | undefined
  readonly isLimited: boolean
  readonly nowMs: number
}

const HIDDEN_ISSUE = 'does not fit the other definitions: `raftway apply --dry-run` shows why'

/** Applies operations to a copy of the config. Throws FORBIDDEN, DEFINITION_NOT_FOUND or INVALID_DEFINITION. */
export function* propose(
  state: StateReader,
  operations: readonly RequestedOperation[],
  { sees, team, isLimited, nowMs }: Viewer,
): Generator<undefined, Proposal> {
  const changes: DefinitionChange[] = []
  const places = new Map<string, string>()
  const consumers = new Map<string, Consumer | undefined>()
  for (const [at, operation] of operations.entries()) {
    const change = toChange(state, operation, { sees, team })
    const { kind, name } = change.op === 'put' ? change.definition : change
    changes.push(change)
    places.set(definitionKey(kind, name), `operations.${at}`)
    if (kind === 'Consumer')
      consumers.set(name, asConsumer(change.op === 'put' ? change.definition : undefined))
    yield
  }
  const table = yield* state.routingTable()
  const applied = yield* applyInSteps(table, changes)
  const issues = new Issues()
  for (const { kind, name, path, message } of applied.ok ? [] : applied.issues) {
    const place = places.get(definitionKey(kind, name))
    // The message may describe a definition of another team.
    if (isLimited) issues.add(place === undefined ? 'operations' : `${place}.${path}`, HIDDEN_ISSUE)
    else issues.add(`${place ?? definitionKey(kind, name)}.${path}`, message)
  }
  issues.finishBody('INVALID_DEFINITION')
  const consumer = (name: string) => asConsumer(state.get('Consumer', name))
  const after: ConfigSide = {
    ...withTeams(applied.ok ? applied.table : table, state, changes),
    consumer: (name) => (consumers.has(name) ? consumers.get(name) : consumer(name)),
  }
  const changesCallers =
    consumers.size > 0 ||
    after.table.plans !== table.plans ||
    places.keys().some((key) => key.startsWith('Team/'))
  const seesPlan = (name: string): boolean =>
    places.has(definitionKey('Plan', name)) || sees(state.get('Plan', name) ?? { kind: 'Plan' })
  const usesNew = (definition: Definition | undefined): boolean =>
    definition !== undefined &&
    referencedKeys(definition).some((key) => key.startsWith('Secret/') && places.has(key))
  const writesSecrets = places.keys().some((key) => key.startsWith('Secret/'))
  const hasNewSecret = (api: string): boolean =>
    writesSecrets && [state.get('Api', api), state.get('Defaults', 'default')].some(usesNew)
  const before = { ...withTeams(table, state, []), consumer }
  const opened = changes.flatMap((change) => findOpened(state, change))
  return { before, after, consumers, changesCallers, hasNewSecret, opened, nowMs, sees, seesPlan }
}

/** Adds the rules for teams to the table that results from these changes. */
function withTeams(
  table: RoutingTable,
  state: StateReader,
  changes: readonly DefinitionChange[],
): Omit<ConfigSide, 'consumer'> {
  const written = new Map(
    changes.map((each) =>
      each.op === 'put'
        ? [definitionKey(each.definition.kind, each.definition.name), each.definition]
        : [definitionKey(each.kind, each.name), undefined],
    ),
  )
  const find: TeamConfig['find'] = (kind, name) =>
    written.has(definitionKey(kind, name))
      ? written.get(definitionKey(kind, name))
      : state.get(kind, name)
  const listOf = (kind: 'Team' | 'Api') => [
    ...[...state.view(kind)].filter(({ name }) => !written.has(definitionKey(kind, name))),
    ...written.values().flatMap((each) => (each?.kind === kind ? [each] : [])),
  ]
  const teams = new Teams(listOf('Team'))
  const config = { teams, find, findIssuer: indexIssuers(() => listOf('Api')) }
  const closed = new Map<string, ReadonlySet<number>>()
  const listClosed = (name: string): ReadonlySet<number> => {
    const api = teams.isEmpty ? undefined : findApi(table, name)?.definition
    return new Set(api && listAffectedRoutes(api, findBlocking(api, config)))
  }
  return {
    table,
    accepts: ({ traits: { team } }, consumer) =>
      isAcceptedBy(consumer, team, teams.acceptedBy(team)),
    isClosed: ({ api, at }) => getOrCreate(closed, api, () => listClosed(api)).has(at),
  }
}

function findOpened(state: StateReader, change: DefinitionChange): Proposal['opened'] {
  if (change.op !== 'put' || change.definition.kind !== 'Api') return []
  const { name, spec } = change.definition
  const current = state.get('Api', name)
  const hadCallers = current?.kind === 'Api' && current.spec.callers !== undefined
  const isPublic = spec.internal !== true && spec.callers === undefined
  return hadCallers && isPublic ? [{ api: name }] : []
}

function toChange(
  state: StateReader,
  operation: RequestedOperation,
  { sees, team }: Pick<Viewer, 'sees' | 'team'>,
): DefinitionChange {
  const { kind, name } = operation.op === 'put' ? operation.definition : operation
  const current = state.get(kind, name)
  if (operation.op === 'delete') {
    if (current !== undefined && sees(current)) return { op: 'delete', kind, name }
    throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no ${kind} named ${name}.`)
  }
  const given = withOwner(operation.definition, current, { team })
  if (!sees(given) || !sees(current ?? given)) {
    const detail = `${kind} "${name}" is not among the definitions that this token may see: choose another name, or use another token.`
    throw new RaftwayError('FORBIDDEN', detail)
  }
  const revision = state.revision + 1
  const stamps = { revision, createdRevision: current?.createdRevision ?? revision }
  if (given.kind !== 'Consumer') return { op: 'put', definition: { ...given, ...stamps } }
  const spec = withStoredAccess(given.spec, asConsumer(current)?.spec)
  return { op: 'put', definition: { ...given, ...stamps, spec } }
}

function asConsumer(definition: Definition | undefined): Consumer | undefined {
  return definition?.kind === 'Consumer' ? definition : undefined
}
