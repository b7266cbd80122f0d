// A write may not add a violation of the rules in `shared/routing/teams/violations.ts`. The exception is a write that takes something
// away: an owner can always stop sharing, and an administrator can always narrow a Team. It gets warnings instead.
import { RaftwayError } from '#shared/base/errors.ts'
import { filterInSteps, mapInSteps } from '#shared/base/steps.ts'
import { DEFAULTS_KEY, definitionKey } from '#shared/definitions/changes.ts'
import {
  extensionKinds,
  isLeftAlone,
  kindNames,
  kindRules,
  SHARED_KINDS,
  type DefinitionInput,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { hasSameOwnership, teamOf } from '#shared/definitions/ownership.ts'
import { extractAudienceKey, parseAudience } from '#shared/routing/groups/audience.ts'
import { indexIssuers, ISSUER, issuerKeyOf } from '#shared/routing/teams/issuers.ts'
import { describeViolation } from '#shared/routing/teams/served-version.ts'
import { Teams } from '#shared/routing/teams/teams.ts'
import {
  findBlocking,
  findViolations,
  listAffectedRoutes,
  listReferences,
  type TeamConfig,
  type Violation,
} from '#shared/routing/teams/violations.ts'
import { underRollout } from '../../base/running-rollout.ts'
import type { StoredChange } from '../../ports.ts'
import { stagedDefinition } from '../overlay.ts'
import type { Finding, ProposedWrite } from '../rule.ts'

/** Routes that one warning names. */
const ROUTES_LISTED_MAX = 10

/** A write, with the config before and after it, and its changes of what others may refer to, by key. */
type Context = {
  readonly write: ProposedWrite
  readonly before: TeamConfig
  readonly after: TeamConfig
  readonly changed: ReadonlyMap<string, StoredChange>
}

/** A definition after the write. A Consumer without a name stands for `count` Consumers with the same team and Plans. */
type Referrer = { readonly definition: DefinitionInput; readonly count?: number }

/** Whether a change gives a definition to another team, shares it with other teams than before, or changes a Team. */
export function changesOwnership({ kind, before, after }: StoredChange): boolean {
  if (kind === 'Team') return true
  return before !== null && after !== null && !hasSameOwnership(before.value, after.value)
}

/** Returns the violations that a write adds as issues, and those that follow from what it takes away as warnings. Yields after each definition. */
export function* checkTeams(write: ProposedWrite): Generator<undefined, readonly Finding[]> {
  const context = yield* describe(write)
  const findings: Finding[] = []
  for (const definition of write.edited) {
    yield
    findings.push(...checkEdited(definition, context))
  }
  for (const referrer of yield* listAffected(context)) {
    yield
    findings.push(...checkReferrer(referrer, context))
  }
  // Many definitions may keep one from being deleted.
  const keyOf = (each: Finding, at: number) =>
    'path' in each && each.path === '' ? definitionKey(each.kind, each.name) : at
  return [...Map.groupBy(findings, keyOf).values()].flatMap((same) => same.slice(0, 1))
}

function* describe(write: ProposedWrite): Generator<undefined, Context> {
  const teams = new Teams(write.stored.listOf('Team'))
  const changesTeams = write.changes.some(({ kind }) => kind === 'Team')
  const changed = write.changes.filter((change) => {
    const { kind, before, after } = change
    if (kind === 'Team' || kind === 'Defaults') return after === null || write.isEdited(change)
    if (!SHARED_KINDS.includes(kind)) return false
    // Only references to Secrets and Plans can come before the definition.
    if (before === null)
      return (
        (kind === 'Secret' || kind === 'Plan') &&
        (!teams.isEmpty || after?.value.team !== undefined)
      )
    return after === null || changesOwnership(change)
  })
  const ofIssuers = yield* mapInSteps(write.changes, (change) => {
    const keys =
      change.kind === 'Api'
        ? [change.before, change.after].map((each) => issuerKeyOf(each?.value))
        : []
    if (keys[0] === keys[1] && (keys[0] === undefined || !changesOwnership(change))) return []
    return keys.flatMap((key) => (key === undefined ? [] : [[key, change] as const]))
  })
  return {
    write,
    before: {
      teams,
      find: write.before,
      findIssuer: indexIssuers(() => write.stored.listOf('Api')),
    },
    after: {
      teams: changesTeams ? new Teams(write.listOf('Team')) : teams,
      find: write.after,
      findIssuer: indexIssuers(() => write.listOf('Api')),
    },
    changed: new Map([
      ...changed.map((each) => [definitionKey(each.kind, each.name), each] as const),
      ...ofIssuers.flat(),
    ]),
  }
}

function checkEdited(definition: DefinitionInput, { write, after }: Context): readonly Finding[] {
  const all = findEnforced(definition, after)
  if (all.length === 0) return []
  const { kind, name } = definition
  // Canaries get a staged definition as it is.
  const old = write.request.rollout === undefined ? write.before(kind, name) : undefined
  const kept = old && teamOf(old) === teamOf(definition) ? findViolations(old, after) : []
  // A closed route still takes requests, so a team must not add any in a group or on a host that it has lost.
  const mayAddRoutes =
    kind === 'Api' && JSON.stringify(old?.spec) !== JSON.stringify(definition.spec)
  const isOfPlace = ({ type }: Violation) => type === 'group' || type === 'host'
  const added = without(all, mayAddRoutes ? kept.filter((each) => !isOfPlace(each)) : kept)
  if (added.length > 0) return added.map(({ path, message }) => ({ kind, name, path, message }))
  const blocking = all.filter(({ type }) => type !== 'missing')
  return blocking.length === 0
    ? []
    : [{ subject: definition, text: warningText({ definition }, blocking) }]
}

/**
 * Lists the violations for which a new definition is refused. Without Teams, most Secrets and Plans may be created after what refers to
 * them, and the compiler reports missing Upstreams.
 */
export function findEnforced(
  definition: DefinitionInput,
  config: TeamConfig,
): readonly Violation[] {
  const { kind } = definition
  const needsSecrets =
    kind === 'Certificate' || kindRules().get(kind)?.referencesSecrets === 'existing'
  return findViolations(definition, config).filter(
    ({ type, subject, path }) =>
      type !== 'missing' ||
      !config.teams.isEmpty ||
      path === 'spec.api' ||
      (needsSecrets && subject.startsWith('Secret/')),
  )
}

function without(violations: readonly Violation[], known: readonly Violation[]): Violation[] {
  const idOf = ({ type, subject }: Violation) => `${type} ${subject}`
  const ids = new Set(known.map(idOf))
  return violations.filter((each) => !ids.has(idOf(each)))
}

/** Lists the definitions whose violations may differ because of changes to others. */
function* listAffected(context: Context): Generator<undefined, readonly Referrer[]> {
  const { write, changed, after } = context
  if (changed.size === 0) return []
  const changes = [...changed.values()]
  const keys = new Set(changed.keys())
  const refers = (each: DefinitionInput) => listReferences(each).some(({ key }) => keys.has(key))
  const changesTeams = changes.some(({ kind }) => kind === 'Team')
  const defaults = write.after('Defaults', 'default')
  // Deleting APIs and Upstreams is common. Within one team, the compiler finds those that call them.
  const isOfOneTeam = ({ kind, before, after: now }: StoredChange): boolean =>
    (kind === 'Api' || kind === 'Upstream') &&
    now === null &&
    after.teams.isEmpty &&
    !before?.value.sharedWith
  const kinds = changes.every(isOfOneTeam)
    ? extensionKinds().flatMap(([kind, { belongsToApi }]) => (belongsToApi ? (kind as Kind) : []))
    : kindNames().filter((kind) => kind !== 'Consumer' && !isLeftAlone(kind))
  const all = kinds.flatMap((kind) => write.listOf(kind))
  // What refers to an Upstream shares its violations.
  for (const { kind, name } of yield* filterInSteps(
    all,
    (each) => each.kind === 'Upstream' && refers(each),
  ))
    keys.add(definitionKey(kind, name))
  const affectsHeirs =
    defaults !== undefined &&
    listReferences(defaults).length > 0 &&
    (keys.has(DEFAULTS_KEY) || refers(defaults))
  const affected = yield* filterInSteps(
    all,
    (each) => changesTeams || (affectsHeirs && each.kind === 'Api') || refers(each),
  )
  const consumers = changes.some(({ kind }) => kind === 'Plan') ? listConsumers(write) : []
  return [...affected.map((definition) => ({ definition })), ...consumers]
}

/** The Consumers after a write, by their team, groups and Plans. */
export function listConsumers({ stored, changes }: ProposedWrite): readonly Required<Referrer>[] {
  const counted = new Map(stored.audiences())
  for (const { kind, before, after } of changes) {
    for (const [version, step] of kind === 'Consumer'
      ? ([
          [before, -1],
          [after, 1],
        ] as const)
      : []) {
      const key = version && extractAudienceKey(version.text)
      if (key !== null) counted.set(key, (counted.get(key) ?? 0) + step)
    }
  }
  return [...counted].flatMap(([key, count]) =>
    count > 0 ? { definition: parseAudience(key), count } : [],
  )
}

function checkReferrer(referrer: Referrer, context: Context): readonly Finding[] {
  const { definition } = referrer
  const { write, before, after, changed } = context
  const [old, now] = [findViolations(definition, before), findViolations(definition, after)]
  const isVisible = (write.request.scope?.team ?? teamOf(definition)) === teamOf(definition)
  const who = isVisible ? describeReferrer(referrer) : 'a definition of another team'
  const wasEdited = write.isEdited(definition)
  for (const { key, kind, path } of listReferences(definition)) {
    // Only an administrator adds or removes an issuer, and always may.
    const change = kind === ISSUER ? undefined : changed.get(key)
    if (change === undefined) continue
    const isAboutIt = ({ subject }: Violation) => subject === key
    const isCall = kind === 'Upstream' || (kind === 'Api' && path !== 'spec.api')
    // Without Teams, a plugin may name a Plan that does not exist, so only Consumers keep one from being deleted.
    if (kind === 'Plan' && definition.kind !== 'Consumer' && after.teams.isEmpty) continue
    // A team that may no longer use a Secret or a Plan cannot keep it from being deleted.
    if (change.after === null && (isCall ? !isVisible : !old.some(isAboutIt))) {
      const remedy = isVisible ? remedyFor(referrer, key, path) : remedyForOtherTeam(isCall)
      return refuse(change, `is still used by ${who}${remedy}`)
    }
    const creator = change.before === null && change.after ? teamOf(change.after.value) : null
    if (creator === null || creator === teamOf(definition) || wasEdited) continue
    if (!isVisible || now.some(isAboutIt))
      return refuse(change, `has a name that ${who} already refers to: choose another name`)
  }
  if (definition.kind === 'Defaults' || wasEdited) return []
  const added = without(now, old).filter(({ type }) => type !== 'missing')
  return reportAdded(referrer, added, { who, changed })
}

/** Warns of the violations that a write causes by taking something away, and refuses the others. */
function reportAdded(
  referrer: Referrer,
  added: readonly Violation[],
  { who, changed }: { who: string; changed: Context['changed'] },
): readonly Finding[] {
  const { definition } = referrer
  const [first] = added
  const cause = first && findCause(first, definition, changed)
  if (first === undefined || cause === undefined) return []
  const isTakenAway =
    cause.kind === 'Team'
      ? first.type !== 'host' || cause.name === teamOf(definition)
      : cause.kind !== 'Defaults'
  if (!isTakenAway)
    return refuse(cause, `cannot be written, because then ${who}: ${describeViolation(first)}`)
  const subject = (cause.after ?? cause.before)?.value ?? definition
  return [{ subject, text: warningText(referrer, added) }]
}

function refuse({ kind, name }: StoredChange, message: string): readonly Finding[] {
  return [{ kind, name, path: '', message }]
}

function findCause(violation: Violation, definition: DefinitionInput, changed: Context['changed']) {
  const all = [...changed.values()]
  return (
    changed.get(violation.subject) ??
    (violation.inheritedBy && changed.get(DEFAULTS_KEY)) ??
    changed.get(definitionKey('Team', teamOf(definition))) ??
    all.find(({ kind }) => kind === (violation.type === 'host' ? 'Team' : 'Secret')) ??
    all.find(({ kind }) => kind === 'Team')
  )
}

function describeReferrer({ definition, count }: Referrer): string {
  if (count === undefined) return `${definition.kind} "${definition.name}"`
  return `${count} ${count === 1 ? 'Consumer' : 'Consumers'}`
}

function remedyFor({ count }: Referrer, key: string, path: string): string {
  if (count === undefined) return ` at ${path}: remove the reference first, or in the same request`
  return `: give them another Plan, or delete them, first or in the same request. See \`raftway consumer list --plan ${key.slice('Plan/'.length)}\``
}

function remedyForOtherTeam(isCall: boolean): string {
  if (isCall) return ': ask that team to remove the reference. To end its use now, stop sharing it'
  return ': stop sharing it first, or ask that team to remove the reference'
}

function warningText({ definition, count }: Referrer, violations: readonly Violation[]): string {
  const problems = violations.slice(0, 1).map(describeViolation).join()
  if (count !== undefined)
    return `${describeReferrer({ definition, count })} of the team ${teamOf(definition)} will lose ${violations.map(({ subject }) => subject).join(', ')}. Without any Plan, a Consumer may call nothing`
  const key = definitionKey(definition.kind, definition.name)
  if (definition.kind !== 'Api') return `${key}: ${problems}. Until then, that part has no effect`
  const routes = listAffectedRoutes(definition, violations).map(
    (at) => definition.spec.routes[at]?.path,
  )
  const more =
    routes.length > ROUTES_LISTED_MAX ? ` and ${routes.length - ROUTES_LISTED_MAX} more` : ''
  return `${key}: ${problems}. Until then, these routes respond with 503: ${routes.slice(0, ROUTES_LISTED_MAX).join(', ') || 'none'}${more}`
}

/** Throws INVALID_REQUEST for a rollout that changes who owns or may use something. */
export function refuseStagedOwnership({ request, changes }: ProposedWrite): readonly Finding[] {
  // The rollout rule writes such changes at once, and stages the rest.
  if (request.rollout?.requiredIn !== undefined) return []
  const change = request.rollout === undefined ? undefined : changes.find(changesOwnership)
  if (change === undefined) return []
  const what =
    change.kind === 'Team'
      ? 'A Team'
      : `\`team\` or \`sharedWith\` of ${change.kind} "${change.name}"`
  const detail = `${what} grants and revokes access, so it cannot be rolled out. Change it first, without a rollout.`
  throw new RaftwayError('INVALID_REQUEST', detail)
}

/**
 * Throws ROLLOUT_RUNNING if the canaries of a rollout would have a violation that the stable config lacks. The rollout must yield if the
 * write takes something away. Yields after each definition.
 */
export function* refuseStagedViolations(
  write: ProposedWrite,
): Generator<undefined, readonly Finding[]> {
  if (!write.stored.mayHaveRollouts) return []
  const { before, after, changed } = yield* describe(write)
  const running = write
    .listOf('StagedChange')
    .flatMap((each) => (each.kind === 'StagedChange' ? each : []))
  for (const [id, own] of Map.groupBy(running, ({ spec }) => spec.rollout)) {
    const staged = new Map(
      own.flatMap(stagedDefinition).map((each) => [definitionKey(each.kind, each.name), each]),
    )
    const withStaged = ({ find, ...rest }: TeamConfig): TeamConfig => ({
      ...rest,
      find: (kind, name) => staged.get(definitionKey(kind, name)) ?? find(kind, name),
    })
    const heirs = !staged.has(DEFAULTS_KEY)
      ? []
      : changed.size > 0
        ? write.listOf('Api')
        : write.edited
    for (const each of [...(changed.size > 0 ? staged.values() : []), ...heirs]) {
      yield
      const isStaged = staged.get(definitionKey(each.kind, each.name)) === each
      const [added] = isStaged
        ? without(findViolations(each, withStaged(after)), findViolations(each, withStaged(before)))
        : without(findBlocking(each, withStaged(after)), findBlocking(each, after))
      if (added === undefined) continue
      if (added.type === 'missing')
        throw underRollout(id, `${added.subject.replace('/', ' "')}" is needed by`)
      const mustYield = !write.isEdited(each) && write.changes.some(changesOwnership)
      throw underRollout(id, 'This write conflicts with a reference of', { mustYield })
    }
  }
  return []
}
