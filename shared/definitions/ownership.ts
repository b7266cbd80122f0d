// Who owns a definition, and who may refer to it. No schemas here, so that gateways and the console can load this file.

/** The team of definitions that specify none. It always exists. */
export const DEFAULT_TEAM = 'default'

/** The team of the definitions that the Kubernetes controller writes. It always exists. */
export const KUBERNETES_TEAM = 'kubernetes'

/** In `sharedWith`: every team, including future ones. */
export const ALL_TEAMS = '*'

/** The members of a definition that say who owns it. Stored definitions of the default team have no `team`. */
export type Ownership = {
  readonly team?: string | undefined
  readonly sharedWith?: readonly string[] | undefined
}

/** The team that owns a definition. */
export function teamOf({ team = DEFAULT_TEAM }: Ownership): string {
  return team
}

/** Whether the definitions of a team may refer to this one: it is the team's own, or shared with it. */
export function isUsableBy(definition: Ownership, team: string): boolean {
  const { sharedWith = [] } = definition
  return teamOf(definition) === team || sharedWith.includes(team) || sharedWith.includes(ALL_TEAMS)
}

/** Whether a team exists without a Team, and may use any host, target and group except the service of another team. */
export function isBuiltInTeam(team: string): boolean {
  return team === DEFAULT_TEAM || team === KUBERNETES_TEAM
}

/** Whether two versions of a definition have the same owner, and are shared with the same teams. */
export function hasSameOwnership(a: Ownership, b: Ownership): boolean {
  return teamOf(a) === teamOf(b) && (a.sharedWith ?? []).join() === (b.sharedWith ?? []).join()
}

/** The team that a definition is visible to. A Team is visible to its own tokens. */
export function viewingTeamOf(
  definition: Ownership & { readonly kind: string; readonly name?: string },
): string {
  return definition.kind === 'Team' ? (definition.name ?? DEFAULT_TEAM) : teamOf(definition)
}

/** The teams whose Consumers are valid at the APIs of a team, given `accept` of its Team. */
export function acceptedTeams(team: string, accept: readonly string[] = []): readonly string[] {
  return [team, ...(team === KUBERNETES_TEAM ? [DEFAULT_TEAM] : []), ...accept]
}

/**
 * Whether a Consumer is valid at the APIs of a team. Every namespace of Kubernetes writes as one team, so there a Consumer must also
 * list its `groups`.
 */
export function isAcceptedBy(
  consumer: Ownership & { readonly spec: { readonly groups?: unknown } },
  team: string,
  accept: readonly string[] | undefined,
): boolean {
  if (team === KUBERNETES_TEAM && consumer.spec.groups === undefined) return false
  return teamOf(consumer) === team || acceptedTeams(team, accept).includes(teamOf(consumer))
}
