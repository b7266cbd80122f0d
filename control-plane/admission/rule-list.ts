import { teamOf } from '#shared/definitions/ownership.ts'
import { findRemovedCallers } from '#shared/definitions/removed-callers.ts'
import { findClashes } from '../state-machine/credentials.ts'
import { assertNotStaged, assertStagedValid, releaseNeeds } from './rollouts.ts'
import { together, type AdmissionRule, type Finding, type ProposedWrite } from './rule.ts'
import { certificateIssues } from './rules/certificate-rules.ts'
import { findKeyWarnings } from './rules/key-warnings.ts'
import { findLostProtection } from './rules/lost-protection.ts'
import { findPluginWarnings } from './rules/plugin-warnings.ts'
import { secretHostIssues } from './rules/secret-rules.ts'
import {
  missingTeamIssues,
  overlappingHostIssues,
  serviceIssues,
  sharedGroupFindings,
  subscriptionIssues,
} from './rules/team-lists.ts'
import { checkTeams, refuseStagedOwnership, refuseStagedViolations } from './rules/team-rules.ts'
import { managedByIssues, refuseOtherTeams } from './rules/token-rules.ts'

/** The rules of the core on a write, in the order in which they run. Those of `Safeguards` follow. The first one that finds an issue refuses the write. */
export const RULES: readonly AdmissionRule[] = [
  // The token of a team writes only that team's definitions, and does not pose as their manager.
  { screen: refuseOtherTeams, authorize: managedByIssues },
  // A definition under a rollout does not change until the rollout ends. Access is granted and revoked at once, never in a rollout.
  { authorize: together(refuseStagedDefinitions, refuseStagedOwnership) },
  // A team exists while it is in use. Its hosts and its services are its own.
  {
    code: 'INVALID_DEFINITION',
    authorize: together(missingTeamIssues, overlappingHostIssues, serviceIssues),
  },
  // A definition stays within the lists of its Team, and refers only to what is the team's own or shared with it. What is in use stays.
  { code: 'INVALID_DEFINITION', authorize: together<Finding>(checkTeams, subscriptionIssues) },
  // A team does not take hosts from the built-in teams.
  { code: 'INVALID_DEFINITION', authorize: sharedGroupFindings },
  // The rules for teams also hold for the canaries of each running rollout.
  { authorize: refuseStagedViolations, derive: releaseNeeds },
  // A Secret is sent only where it may go.
  { authorize: secretHostIssues },

  // Keys that are not valid where they are meant to be.
  { warn: findKeyWarnings },
  // Protection that the write takes away.
  { warn: findLostProtection },
  // Options of plugins that probably do not work as intended.
  { warn: findPluginWarnings },

  // A service becomes public only if its API says so.
  {
    validate: ({ changes }) =>
      findRemovedCallers(
        changes.flatMap(({ kind, before, after }) =>
          kind === 'Api' ? { before: before?.value, after: after?.value } : [],
        ),
      ),
  },
  // No two Consumers have the same credential.
  { validate: credentialIssues },
  // The Certificates of a host agree on its clients.
  { validate: certificateIssues },
  // The routes compile, also with the changes of each running rollout. So every committed write can be applied.
  {
    *validate({ changes, stored, compile }) {
      const compiled = yield* compile()
      if (!compiled.ok) return compiled.issues
      if (stored.mayHaveRollouts) yield* assertStagedValid(changes, compiled.table, stored)
      return []
    },
  },
]

function refuseStagedDefinitions({ changes, stored }: ProposedWrite): readonly Finding[] {
  if (stored.mayHaveRollouts) assertNotStaged(changes, stored)
  return []
}

function credentialIssues({ changes, stored, after, request: { scope } }: ProposedWrite) {
  const isHidden = (name: string) =>
    scope !== undefined && teamOf(after('Consumer', name) ?? {}) !== scope.team
  return findClashes(changes, (digest) => stored.ownerOf(digest), isHidden)
}
