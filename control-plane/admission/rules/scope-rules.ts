import { unreachable } from '#shared/base/assert.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import {
  owningApiOf,
  subscriberKinds,
  subscriptionOf,
  type Definition,
  type DefinitionInput,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { isInScope, labelsText, type TokenScope } from '#shared/definitions/token-scope.ts'
import { RaftwayError, type Issue } from '#shared/base/errors.ts'
import { REQUEST_EVENTS } from '#shared/definitions/events.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { placesOfCalls } from '#shared/routing/compile/api-calls.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange, WriteRequest, WriteScope } from '../../ports.ts'
import type { Overlay } from '../overlay.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import { findUnservedParts, readPlaces } from '../../base/served-paths.ts'
import { hasManager, MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import type { Warning } from '../rule.ts'

type Find = (kind: Kind, name: string) => Definition | undefined

/** A definition that a write concerns. */
type Subject = {
  /** Its path in the request. */
  readonly path: string
  readonly kind: Kind
  readonly name: string
  /** The new definition; null deletes it. */
  readonly wanted: DefinitionInput | null
}

/**
 * Refuses to write definitions outside the caller's scope, before or after the change. Throws FORBIDDEN with all paths. For an edit,
 * throws DEFINITION_NOT_FOUND, as if there were none. Yields after each definition. Must run before all other checks: their errors
 * could reveal other teams' definitions.
 */
export function* refuseOutOfScope(
  action: WriteRequest['action'],
  scope: WriteScope,
  find: Find,
): Generator<undefined, void> {
  if (action.type === 'edit') {
    const { kind, name } = action
    if (!isOfOthers(find(kind, name), scope)) return
    throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no ${kind} named ${name}.`)
  }
  const subjects = listSubjects(action)
  const evaluate = scopeChecker(subjects, scope, find)
  const issues: Issue[] = []
  let detail = ''
  for (const subject of subjects) {
    yield
    for (const { path, message } of evaluate(subject)) {
      detail ||= `${subject.kind} "${subject.name}" ${message}`
      issues.push({ path: path === '' ? subject.path : `${subject.path}.${path}`, message })
    }
    if (issues.length >= ISSUES_MAX) break
  }
  if (issues.length === 0) return
  throw new RaftwayError('FORBIDDEN', detail, { issues: issues.slice(0, ISSUES_MAX) })
}

/**
 * Deleted APIs that a subscriber of the caller still references. Another team could reuse the name, and the caller would receive
 * its records, also through a staged version. `config` has the definitions from before the changes.
 */
export function orphanedNameIssues(
  changes: readonly StoredChange[],
  scope: TokenScope,
  config: Pick<Overlay, 'listOf' | 'listStaged'>,
): readonly CompileIssue[] {
  const deleted = new Set(
    changes.flatMap(({ kind, name, after }) => (kind === 'Api' && after === null ? [name] : [])),
  )
  if (deleted.size === 0) return []
  // `refuseOutOfScope` has checked those that are written now.
  const written = new Set(changes.map(({ kind, name }) => definitionKey(kind, name)))
  const subscribers = subscriberKinds().flatMap((kind) => config.listOf(kind))
  return [...subscribers, ...config.listStaged()].flatMap((each) => {
    if (!isInScope(scope, each) || written.has(definitionKey(each.kind, each.name))) return []
    const message = `is still referenced by ${each.kind} "${each.name}": remove the reference first, or in the same request`
    const names = apisNamedBy(each, scope).filter((name) => deleted.has(name))
    return names.map((name) => ({ kind: 'Api', name, path: '', message }) as const)
  })
}

/**
 * Issues of a write by a token with a scope or groups. With the label, it could pose as the manager, or hide a definition from
 * pruning, rollbacks and exports.
 */
export function managedByIssues(changes: readonly StoredChange[]): readonly CompileIssue[] {
  const message = `has the label ${MANAGED_BY_LABEL}, so a token with a scope or groups may not write it: change its source, or omit the label`
  return changes
    .filter(({ before, after }) => hasManager(before?.value) || hasManager(after?.value))
    .map(({ kind, name }) => ({ kind, name, path: '', message }))
}

/** The APIs that a subscriber selects by name alone. */
function apisNamedBy(definition: DefinitionInput, scope: TokenScope): readonly string[] {
  const subscription = subscriptionOf(definition)
  const isByLabels =
    subscription?.type === 'records' && isInScope(scope, { labels: subscription.labels ?? {} })
  return isByLabels ? [] : (subscription?.apis ?? [])
}

function listSubjects(
  action: Exclude<WriteRequest['action'], { readonly type: 'edit' }>,
): readonly Subject[] {
  switch (action.type) {
    case 'operations':
      return action.operations.map((operation, at) => {
        const path = `operations.${at}`
        if (operation.op === 'put') return toSubject(operation.definition, path)
        return { path, kind: operation.kind, name: operation.name, wanted: null }
      })
    case 'replace':
      return action.definitions.map((each, at) => toSubject(each, `definitions.${at}`))
    // The call checks that the rollout is in scope.
    case 'end-rollout':
      return []
    case 'rollback':
      throw new RaftwayError('FORBIDDEN', 'A rollback affects all definitions.')
    default:
      return unreachable(action)
  }
}

function toSubject(wanted: DefinitionInput, path: string): Subject {
  return { path, kind: wanted.kind, name: wanted.name, wanted }
}

/** Returns a function that lists the issues of one definition. */
function scopeChecker(
  subjects: readonly Subject[],
  scope: WriteScope,
  find: Find,
): (subject: Subject) => readonly Issue[] {
  const places = scope.hosts === undefined ? null : readPlaces(scope.hosts)
  const written = new Map(
    subjects.flatMap(({ kind, name, wanted }) => (kind === 'Api' ? [[name, wanted] as const] : [])),
  )
  const isOwnApi = (name: string): boolean => {
    const api = written.has(name) ? written.get(name) : find('Api', name)
    return api !== undefined && api !== null && isInScope(scope, api)
  }
  return ({ kind, name, wanted }) => {
    if (kind === 'Defaults') return [{ path: '', message: FOR_ALL }]
    if (isOfOthers(find(kind, name), scope)) return [issueOfOthers(scope)]
    if (wanted === null) return []
    const owner = owningApiOf(wanted)
    return [
      ...(isInScope(scope, wanted) ? [] : [issueOfLabels(scope)]),
      ...(wanted.kind === 'Api' ? issuesOfCalls(wanted.spec, find(kind, name), isOwnApi) : []),
      ...issuesOfSubscription(wanted, scope, isOwnApi),
      ...(owner === null || isOwnApi(owner) ? [] : [issueOfApi(owner, 'spec.api')]),
      ...(places === null ? [] : findUnservedParts(wanted, places)),
    ]
  }
}

/** A label says nothing about which service belongs to a team. Without `groups` or `hosts`, it could serve the calls to any other. */
export function callersIssues(
  changes: readonly StoredChange[],
  { groups, scope }: Pick<WriteRequest, 'groups' | 'scope'>,
): readonly CompileIssue[] {
  if (scope === undefined || scope.hosts !== undefined || groups !== undefined) return []
  return changes.flatMap(({ after, kind, name }) => {
    const hasCallers = after?.value.kind === 'Api' && after.value.spec.callers !== undefined
    const message =
      "would serve the calls to a group, but this token has no --groups: have an admin add the team's groups to it"
    return hasCallers ? [{ kind, name, path: 'spec.callers', message }] : []
  })
}

/**
 * A definition in the group of a service runs on its sidecars, where it can reach the application without the check of `callers`.
 * So a token without `groups` may not use the groups in which other teams have such a list.
 */
export function serviceGroupIssues(
  changes: readonly StoredChange[],
  { groups, scope }: Pick<WriteRequest, 'groups' | 'scope'>,
  config: Pick<Overlay, 'listOf'>,
): readonly CompileIssue[] {
  if (scope === undefined || groups !== undefined) return []
  let services: readonly string[] | null = null
  return changes.flatMap(({ after, kind, name }) => {
    const wanted =
      after !== null && SERVING_KINDS.includes(kind) ? (servingGroups(after.value) ?? []) : []
    if (wanted.every((group) => group === DEFAULT_GROUP)) return []
    services ??= config
      .listOf('Api')
      .filter((api) => !isInScope(scope, api))
      .flatMap(servicesOf)
    const service = services.find((group) => hasGroup(wanted, group))
    const message = `would run on the sidecars of the service ${service}, which belongs to another team: list only your own groups`
    return service === undefined ? [] : [{ kind, name, path: 'spec.groups', message }]
  })
}

/**
 * The same rule in the other order: a group may not become a service while it has a definition that a token without `groups` may write,
 * unless that token may also write the service. Only a caller without a scope learns the names.
 */
export function newServiceIssues(
  config: ProposedConfig,
  { scope }: Pick<WriteRequest, 'scope'>,
  stored: Pick<Overlay, 'listOf'>,
): readonly CompileIssue[] {
  const { services, inAllGroups } = findNewServices(config, stored)
  if (services.length === 0) return []
  const tokens = config.listOf('Token').flatMap(({ kind, name, spec }) => {
    if (kind !== 'Token' || spec.role !== 'editor' || spec.groups !== undefined) return []
    return spec.scope === undefined ? [] : { name, scope: spec.scope }
  })
  const findOwned = (definitions: readonly Definition[]) =>
    tokens.flatMap((token) => {
      const found = definitions.find((each) => isInScope(token.scope, each))
      return found === undefined ? [] : { token, found }
    })
  const everywhere = findOwned(inAllGroups)
  return services.flatMap(({ apis, members }) => {
    for (const { token, found } of [...findOwned(members), ...everywhere]) {
      const api = apis.find((each) => !isInScope(token.scope, each))
      if (api === undefined) continue
      const message =
        scope === undefined
          ? `${found.kind} "${found.name}" would run on the sidecars of this service, and belongs to the token "${token.name}": change its \`groups\`, or give that token --groups`
          : 'a definition of another team would run on the sidecars of this service: have an admin apply this API to see which one'
      return { kind: 'Api', name: api.name, path: 'spec.groups', message }
    }
    return []
  })
}

/**
 * Names what the group of a new service already contains. Its author is unknown if the token has been revoked or changed since. Returns
 * two lists: for the definitions that name the group, and for those in all groups.
 */
export function newServiceWarnings(
  config: ProposedConfig,
  { scope }: Pick<WriteRequest, 'scope'>,
  stored: Pick<Overlay, 'listOf'>,
): readonly (readonly Warning[])[] {
  const { services, inAllGroups } = findNewServices(config, stored)
  const warn = (
    definitions: readonly Definition[],
    subject: Definition | undefined,
    effect: string,
  ) =>
    definitions.flatMap((each) => {
      if (subject === undefined || config.isWritten(each)) return []
      const danger = `${effect}, where it can reach the application`
      const text =
        scope === undefined || isInScope(scope, each)
          ? `${definitionKey(each.kind, each.name)} ${danger}: change its \`groups\` unless that is intended`
          : `A definition of another team ${danger}: have an admin check it`
      return { subject, text }
    })
  return [
    services.flatMap(({ group, apis, members }) =>
      warn(members, apis[0], `runs on the sidecars of the new service ${group}`),
    ),
    warn(
      inAllGroups,
      services[0]?.apis[0],
      'is in all groups, so it runs on the sidecars of every new service',
    ),
  ]
}

/** A group that gets its first `callers` from `apis`. `members` are all definitions that list the group. */
type NewService = {
  readonly group: string
  readonly apis: readonly Definition[]
  readonly members: readonly Definition[]
}

/** `inAllGroups` is empty if there is no new service. */
function findNewServices(
  config: ProposedConfig,
  stored: Pick<Overlay, 'listOf'>,
): { readonly services: readonly NewService[]; readonly inAllGroups: readonly Definition[] } {
  const added = indexByGroup(config.edited, (api) => {
    const groups = servicesOf(api)
    const before = groups.length === 0 ? [] : servicesOf(config.before('Api', api.name))
    return groups.filter((group) => !before.includes(group))
  })
  if (added.size > 0)
    for (const group of stored.listOf('Api').flatMap(servicesOf)) added.delete(group)
  const serving = added.size === 0 ? [] : SERVING_KINDS.flatMap(config.listOf)
  const members = indexByGroup(serving, (each) => servingGroups(each) ?? [])
  return {
    services: Array.from(added, ([group, apis]) => ({
      group,
      apis,
      members: members.get(group) ?? [],
    })),
    inAllGroups: members.get(ALL_GROUPS) ?? [],
  }
}

function indexByGroup(
  definitions: readonly Definition[],
  groupsOf: (definition: Definition) => readonly string[],
): Map<string, Definition[]> {
  const index = new Map<string, Definition[]>()
  for (const definition of definitions) {
    for (const group of groupsOf(definition)) {
      const listed = index.get(group) ?? []
      listed.push(definition)
      index.set(group, listed)
    }
  }
  return index
}

/** The groups that a definition turns into services. The default group belongs to everyone. */
function servicesOf(definition: Definition | undefined): readonly string[] {
  if (definition?.kind !== 'Api' || definition.spec.callers === undefined) return []
  const groups = servingGroups(definition) ?? []
  return groups.filter((group) => group !== DEFAULT_GROUP && group !== ALL_GROUPS)
}

const SERVING_KINDS: readonly Kind[] = ['Api', 'Stream', 'Listener']

const FOR_ALL =
  'changes the APIs of all teams, so this token may not write it: use one without `scope`, or write the settings into your APIs'

function isOfOthers(current: Definition | undefined, scope: TokenScope): boolean {
  return current !== undefined && !isInScope(scope, current)
}

function issueOfOthers(scope: TokenScope): Issue {
  const message =
    `exists without the label ${labelsText(scope)}, so this token may not change it: choose another name, or have the label ` +
    'added with a token that may'
  return { path: '', message }
}

function issueOfLabels(scope: TokenScope): Issue {
  const message = `must have the label ${labelsText(scope)}: this token may write only definitions with it`
  return { path: 'labels', message }
}

/**
 * An internal API often does not authenticate callers, and may add Secrets to requests. A team may therefore call only its own, and
 * those that `current` already calls.
 */
function issuesOfCalls(
  spec: ApiSpec,
  current: Definition | undefined,
  isOwnApi: (name: string) => boolean,
): readonly Issue[] {
  const before = placesOfCalls(current?.kind === 'Api' ? current.spec : undefined)
  const granted = new Set(before.map(({ api }) => api))
  return placesOfCalls(spec).flatMap(({ path, api }) => {
    if (granted.has(api) || isOwnApi(api)) return []
    const message =
      `calls the API "${api}", which this token may not see, or which does not exist: ` +
      'have the call added once with a token for all definitions'
    return [{ path, message }]
  })
}

/** Records and events contain data about callers, so a subscriber may select only APIs that the caller may see. */
function issuesOfSubscription(
  definition: DefinitionInput,
  scope: WriteScope,
  isOwnApi: (name: string) => boolean,
): readonly Issue[] {
  const subscription = subscriptionOf(definition)
  if (subscription === null) return []
  const { apis, path } = subscription
  const ofApis = apis?.flatMap((name, at) =>
    isOwnApi(name) ? [] : issueOfApi(name, `${path}.apis.${at}`),
  )
  if (subscription.type === 'records') {
    const { labels } = subscription
    if (labels !== undefined && isInScope(scope, { labels })) return []
    const message = `must have the label ${labelsText(scope)}: without it the ${definition.kind} gets records of all teams`
    return ofApis ?? [{ path: `${path}.labels`, message }]
  }
  const ofRequests = Object.keys(REQUEST_EVENTS)
  const ofEvents = subscription.events.flatMap((event, at) => {
    if (ofRequests.includes(event)) return []
    const message = `subscribes to ${event}, which covers all teams: this token may subscribe to ${ofRequests.join(', ')}`
    return [{ path: `${path}.events.${at}`, message }]
  })
  const message =
    'must list APIs that this token may change: without `apis` it receives events of all APIs'
  return [...ofEvents, ...(ofApis ?? [{ path: `${path}.apis`, message }])]
}

function issueOfApi(name: string, path: string): Issue {
  const message = `references the API "${name}", which this token may not see, or which does not exist`
  return { path, message }
}
