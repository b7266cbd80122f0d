import { getOrCreate } from '../../base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP } from '../../base/groups.ts'
import { compileTargets, type Destination } from '../../definitions/destinations.ts'
import type { DefinitionInput } from '../../definitions/kinds.ts'
import { acceptedTeams, DEFAULT_TEAM, isBuiltInTeam } from '../../definitions/ownership.ts'
import type { TeamSpec } from '../../definitions/team.ts'
import { parseServedHost, type ServedHost } from './served-hosts.ts'

/** The lists of a Team, parsed. */
export type TeamLimits = {
  readonly groups: readonly string[]
  readonly hosts: readonly ServedHost[]
  readonly targets: readonly string[]
  readonly mayConnectTo: (destination: Destination) => boolean
}

const PARSED = new WeakMap<TeamSpec, TeamLimits>()
const NO_TEAM: TeamSpec = {}

/** The Teams of one config. Immutable. */
export class Teams {
  readonly #specs = new Map<string, TeamSpec>()
  /** The teams that list each group, or `*`. */
  readonly #byGroup = new Map<string, string[]>([[DEFAULT_GROUP, [DEFAULT_TEAM]]])

  /** Ignores definitions of other kinds. */
  constructor(definitions: Iterable<DefinitionInput>) {
    for (const { kind, name, spec } of definitions) {
      if (kind !== 'Team') continue
      this.#specs.set(name, spec)
      for (const group of spec.groups ?? []) getOrCreate(this.#byGroup, group, () => []).push(name)
    }
  }

  /** Whether the config has no Team. */
  get isEmpty(): boolean {
    return this.#specs.size === 0
  }

  exists(team: string): boolean {
    return isBuiltInTeam(team) || this.#specs.has(team)
  }

  /** A team that does not exist may use nothing. */
  limitsOf(team: string): TeamLimits {
    const spec = this.#specs.get(team) ?? NO_TEAM
    return getOrCreate(PARSED, spec, () => {
      const { groups = [], hosts = [], targets = [] } = spec
      const mayConnectTo = compileTargets(targets)
      return { groups, hosts: hosts.map(parseServedHost), targets, mayConnectTo }
    })
  }

  /** The teams whose Consumers are valid at the APIs of a team, including itself. */
  acceptedBy(team: string): readonly string[] {
    return acceptedTeams(team, this.#specs.get(team)?.accept)
  }

  /** Another team that lists a group. The default team counts as listing the default group. */
  findOtherIn(group: string, team: string): string | undefined {
    if (group === ALL_GROUPS) return DEFAULT_TEAM
    const listing = [group, ALL_GROUPS].flatMap((each) => this.#byGroup.get(each) ?? [])
    return listing.find((each) => each !== team)
  }
}
