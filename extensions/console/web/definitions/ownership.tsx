import {
  ALL_TEAMS,
  DEFAULT_TEAM,
  KUBERNETES_TEAM,
  teamOf,
  type Ownership,
} from '#shared/definitions/ownership.ts'
import { SelectField, type SelectFieldProps } from '../components/field.tsx'
import type { Column } from '../components/table.tsx'
import { useDefinitions } from '../shell/definitions.ts'

/** The names of the Teams that the user may see. Empty in a cluster with one team, whose pages then do not mention teams. */
export function useTeams(): readonly string[] {
  return useDefinitions('Team').items.map(({ name }) => name)
}

/** Whether a definition belongs to another team than the default one, or is shared. */
export function hasOwnership({ team, sharedWith = [] }: Ownership): boolean {
  return team !== undefined || sharedWith.length > 0
}

/** `pay, shared with shop` */
function formatOwnership(definition: Ownership): string {
  const { sharedWith = [] } = definition
  const others = sharedWith.includes(ALL_TEAMS) ? 'all teams' : sharedWith.join(', ')
  return others === '' ? teamOf(definition) : `${teamOf(definition)}, shared with ${others}`
}

/** Shows the team of a definition below its title, unless it is the default one and shares nothing. */
export function Owner({ definition }: { readonly definition: Ownership | null }) {
  if (definition === null || !hasOwnership(definition)) return null
  return <p class="muted">Team {formatOwnership(definition)}</p>
}

/** A column with the team, if any of the definitions needs it. */
export function listTeamColumns(definitions: readonly Ownership[]): readonly Column<Ownership>[] {
  if (!definitions.some(hasOwnership)) return []
  return [{ id: 'team', title: 'Team', cell: formatOwnership, sort: teamOf }]
}

type TeamFieldProps = Omit<SelectFieldProps, 'label' | 'choices'> & {
  /** What the empty value means. */
  readonly none?: string
  /** Offers the built-in team of the Kubernetes controller too. */
  readonly hasKubernetes?: boolean
}

/** Chooses a team. Shows nothing in a cluster with one team. */
export function TeamField({
  none = 'That of your token, or default',
  hasKubernetes = false,
  ...field
}: TeamFieldProps) {
  const teams = useTeams()
  if (teams.length === 0 && field.value === '') return null
  const names = new Set([
    '',
    DEFAULT_TEAM,
    ...teams,
    hasKubernetes ? KUBERNETES_TEAM : '',
    field.value,
  ])
  const choices = [...names].map((value) => ({ value, title: value || none }))
  return <SelectField label="Team" {...field} choices={choices} />
}
