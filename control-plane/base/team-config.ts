import { indexIssuers } from '#shared/routing/teams/issuers.ts'
import { Teams } from '#shared/routing/teams/teams.ts'
import type { TeamConfig } from '#shared/routing/teams/violations.ts'
import type { StateReader } from '../ports.ts'

/**
 * The stored config, for `findBlocking`. A node checks it before it acts for a definition, because a stored definition may have lost a
 * target or a Secret since it was written.
 */
export function toTeamConfig(state: Pick<StateReader, 'get' | 'view'>): TeamConfig {
  return {
    teams: new Teams(state.view('Team')),
    find: (kind, name) => state.get(kind, name),
    findIssuer: indexIssuers(() => [...state.view('Api')]),
  }
}
