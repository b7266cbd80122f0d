// What must hold between Teams. Each rule is about the config that results, so the order of writes does not matter.
import { ALL_GROUPS, DEFAULT_GROUP, groupsText, hasGroup } from '#shared/base/groups.ts'
import { REQUEST_EVENTS } from '#shared/definitions/events.ts'
import {
  isLeftAlone,
  kindNames,
  subscriptionOf,
  type DefinitionInput,
} from '#shared/definitions/kinds.ts'
import { DEFAULT_TEAM, isBuiltInTeam, teamOf } from '#shared/definitions/ownership.ts'
import { servingGroups } from '#shared/routing/groups/references.ts'
import { overlap, parseServedHost } from '#shared/routing/teams/served-hosts.ts'
import { Teams } from '#shared/routing/teams/teams.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { stagedDefinition } from '../overlay.ts'
import type { Finding, ProposedWrite } from '../rule.ts'
import { listConsumers } from './team-rules.ts'
import { lazy } from '#shared/base/lazy.ts'
import { findViolations } from '#shared/routing/teams/violations.ts'

/** Issues of Teams whose `hosts` overlap with those of another one. Yields after each host. */
export function* overlappingHostIssues(
  write: ProposedWrite,
): Generator<undefined, readonly CompileIssue[]> {
  const edited = write.edited.filter((each) => each.kind === 'Team')
  const all = edited.length === 0 ? [] : write.listOf('Team')
  const teams = new Teams(all)
  const issues: CompileIssue[] = []
  for (const { kind, name, spec } of edited) {
    if (isBuiltInTeam(name) && spec.targets !== undefined)
      issues.push({
        kind,
        name,
        path: 'spec.targets',
        message: 'remove it: this team may connect to anything',
      })
    for (const [at, host] of (spec.hosts ?? []).map(parseServedHost).entries()) {
      yield
      const other = all.find(
        (each) =>
          each.name !== name &&
          teams.limitsOf(each.name).hosts.some((theirs) => overlap(host, theirs)),
      )
      const message = `overlaps with the \`hosts\` of the Team ${other?.name}: remove it here or there`
      if (other !== undefined) issues.push({ kind, name, path: `spec.hosts.${at}`, message })
    }
  }
  return issues
}

/** Issues of Tokens for a team that does not exist, and of deleted Teams that still own something. */
export function missingTeamIssues(write: ProposedWrite): readonly CompileIssue[] {
  const isMissing = (team: string) =>
    !isBuiltInTeam(team) && write.after('Team', team) === undefined
  const ofTokens = write.edited.flatMap(({ kind, name, spec }) => {
    if (kind !== 'Token' || spec.team === undefined || !isMissing(spec.team)) return []
    const message = `is "${spec.team}", but there is no such Team: create it first`
    return { kind, name, path: 'spec.team', message }
  })
  const deleted = write.changes.filter(({ kind, name }) => kind === 'Team' && isMissing(name))
  if (deleted.length === 0) return ofTokens
  const revoked = new Set(
    write.listOf('Revocation').map(({ kind, spec }) => kind === 'Revocation' && spec.token),
  )
  const owned = [
    ...kindNames().flatMap((kind) =>
      kind === 'Consumer' || isLeftAlone(kind) ? [] : write.listOf(kind),
    ),
    ...write.listOf('Token').filter(({ name }) => !revoked.has(name)),
    ...listConsumers(write).map(({ definition }) => definition),
  ]
  const ofTeams = deleted.flatMap(({ kind, name }) => {
    const found = owned.find(
      (each) => (each.kind === 'Token' ? each.spec.team : each.team) === name,
    )
    const what = found?.kind === 'Consumer' ? 'Consumers' : `${found?.kind} "${found?.name}"`
    const message = `still has ${what}: delete its definitions and revoke its tokens first, or empty its lists`
    return found === undefined ? [] : { kind, name, path: '', message }
  })
  return [...ofTokens, ...ofTeams]
}

/**
 * Issues of a write after which another team may use the group of a service. Its definitions would run on the sidecars, where they can
 * reach the application without the check of `callers`. Staged definitions count too.
 */
export function serviceIssues(write: ProposedWrite): readonly CompileIssue[] {
  const edited = write.edited.filter(
    (each) => each.kind === 'Team' || listServedGroups(each).length > 0,
  )
  const all = edited.length === 0 ? [] : write.listOf('Team')
  const teams = new Teams(all)
  const mayIntrude = (each: DefinitionInput) =>
    isBuiltInTeam(teamOf(each)) &&
    listServedGroups(each).some(
      (group) => group !== DEFAULT_GROUP && teams.findOtherIn(group, teamOf(each)),
    )
  if (
    teams.isEmpty ||
    !edited.some((each) => each.kind === 'Team' || isService(each) || mayIntrude(each))
  )
    return []
  const stable = (['Api', 'Stream', 'Listener'] as const).flatMap((kind) => write.listOf(kind))
  const served = [...stable, ...write.listOf('StagedChange').flatMap(stagedDefinition)]
  // Other teams can use only the groups that their Team lists.
  const users = [...all, ...served.filter((each) => isBuiltInTeam(teamOf(each)))]
  const written = new Set<DefinitionInput>(edited)
  const editedUsers = users.filter((each) => written.has(each))
  return served.filter(isService).flatMap((service) => {
    const owner = teamOf(service)
    const groups = listServedGroups(service).filter(
      (group) =>
        group !== DEFAULT_GROUP &&
        (isBuiltInTeam(owner) || hasGroup(teams.limitsOf(owner).groups, group)),
    )
    const isNew = written.has(service) || write.isEdited({ kind: 'Team', name: owner })
    const intruder = (isNew ? users : editedUsers).find((each) => {
      const [team, used] =
        each.kind === 'Team'
          ? [each.name, each.spec.groups ?? []]
          : [teamOf(each), listServedGroups(each)]
      return team !== owner && groups.some((group) => group !== ALL_GROUPS && hasGroup(used, group))
    })
    if (intruder === undefined) return []
    const other =
      write.request.scope === undefined ? `${intruder.kind} "${intruder.name}"` : 'another team'
    const [{ kind, name }, message] = written.has(intruder)
      ? [
          intruder,
          `includes a service of the team ${owner}, and a group with a service belongs to one team: list other groups`,
        ]
      : [
          service,
          `would make ${groupsText(groups)} a service, but ${other} also uses it: use a group of your own, or have that one changed`,
        ]
    return { kind, name, path: 'spec.groups', message }
  })
}

/**
 * A team may serve any host in a group that no other Team lists. If a built-in team serves something there, a write may not add such a
 * host. In the other order, the built-in team gets a warning: it has entered the group of that Team.
 */
export function sharedGroupFindings(write: ProposedWrite): readonly Finding[] {
  const edited = write.edited.filter((each) => listServedGroups(each).length > 0)
  const all = edited.length === 0 ? [] : write.listOf('Team')
  if (all.length === 0) return []
  const teams = new Teams(all)
  const everywhere = new Teams([...all, { kind: 'Team', name: '', spec: { groups: [ALL_GROUPS] } }])
  const config = { teams: everywhere, find: write.after, findIssuer: () => undefined }
  const listHosts = (each: DefinitionInput | undefined) =>
    (each ? findViolations(each, config) : []).filter(
      ({ type, subject, path }) => type === 'host' && subject !== path,
    )
  const getBuiltIn = lazy(() =>
    [...write.listOf('Api'), ...write.listOf('Stream')].filter((each) =>
      isBuiltInTeam(teamOf(each)),
    ),
  )
  return edited.flatMap((definition): Finding[] => {
    const { kind, name } = definition
    const [groups, old] = [listServedGroups(definition), write.before(kind, name)]
    const added = groups.filter((group) => !old || !listServedGroups(old).includes(group))
    if (isBuiltInTeam(teamOf(definition)))
      return added.flatMap((group) => {
        const other = teams.findOtherIn(group, teamOf(definition)) ?? DEFAULT_TEAM
        if (isBuiltInTeam(other) || teams.findOtherIn(group, other) !== undefined) return []
        const text = `${kind}/${name} is in the group ${group}, where the team ${other} may serve any host: to share the group, list it in a Team named ${teamOf(definition)}`
        return { subject: definition, text }
      })
    const known = new Set(
      listHosts(added.length === 0 ? old : undefined).map(({ subject }) => subject),
    )
    const outside = listHosts(definition).filter(({ subject }) => !known.has(subject))
    const isShared =
      outside.length > 0 &&
      getBuiltIn().some((each) => listServedGroups(each).some((group) => groups.includes(group)))
    return isShared ? outside.map(({ path, message }) => ({ kind, name, path, message })) : []
  })
}

function listServedGroups(definition: DefinitionInput): readonly string[] {
  const { kind } = definition
  return kind === 'Api' || kind === 'Stream' || kind === 'Listener'
    ? (servingGroups(definition) ?? [])
    : []
}

function isService({ kind, spec }: DefinitionInput): boolean {
  return kind === 'Api' && spec.callers !== undefined
}

/** Issues of Sinks and Webhooks that ask for more than their team's APIs. They would not get it. */
export function subscriptionIssues(write: ProposedWrite): readonly CompileIssue[] {
  return write.edited.flatMap((definition) => {
    const { kind, name, team = DEFAULT_TEAM } = definition
    const subscription = team === DEFAULT_TEAM ? null : subscriptionOf(definition)
    if (subscription === null) return []
    const { apis = [], path } = subscription
    const ofApis = apis.flatMap((api, at) => {
      const message = `references the Api "${api}", which does not exist, or does not belong to the team ${team}: remove it`
      return write.after('Api', api)?.team === team
        ? []
        : { kind, name, path: `${path}.apis.${at}`, message }
    })
    const ofEvents = (subscription.type === 'events' ? subscription.events : []).flatMap(
      (event, at) => {
        const message = `is ${event}, which concerns all teams: a team may subscribe to ${Object.keys(REQUEST_EVENTS).join(', ')}`
        return event in REQUEST_EVENTS ? [] : { kind, name, path: `${path}.events.${at}`, message }
      },
    )
    return [...ofApis, ...ofEvents]
  })
}
