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
