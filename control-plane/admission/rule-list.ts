import { RaftwayError } from '#shared/base/errors.ts'
import { findRemovedCallers } from '#shared/definitions/removed-callers.ts'
import { clientRuleIssues } from '#shared/routing/client-rules.ts'
import { CONSUMERS } from '#shared/routing/groups/references.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { WriteRequest } from '../ports.ts'
import { findClashes } from '../state-machine/credentials.ts'
import { assertNotStaged, assertStagedValid } from './rollouts.ts'
import { together, type AdmissionRule, type Finding, type ProposedWrite } from './rule.ts'
import { bypassedGuardIssues, openedHostIssues } from './rules/certificate-rules.ts'
import { checkSecretDelivery } from './rules/delivery-rules.ts'
import { groupRuleIssues } from './rules/group-rules.ts'
import {
  changesCredentialGroups,
  credentialGroupsIssues,
  usedPlanIssues,
  widenedPlanIssues,
} from './rules/inheritance-rules.ts'
import { findKeyWarnings } from './rules/key-warnings.ts'
import { findLostProtection } from './rules/lost-protection.ts'
import { ownerIssues } from './rules/owner-rules.ts'
import { findPluginWarnings } from './rules/plugin-warnings.ts'
import {
  callersIssues,
  managedByIssues,
  newServiceIssues,
  newServiceWarnings,
  orphanedNameIssues,
  refuseOutOfScope,
  serviceGroupIssues,
} from './rules/scope-rules.ts'
import {
  missingSecretIssues,
  referredSecretIssues,
  secretRuleIssues,
} from './rules/secret-rules.ts'
import { targetIssues } from './rules/target-rules.ts'

/** Every rule of the core on a write, in the order in which they run. The first one that finds an issue refuses the write. */
export const RULES: readonly AdmissionRule[] = [
  // A team writes only definitions with its labels.
  {
    *screen({ action, scope }, stored) {
      if (scope !== undefined)
        yield* refuseOutOfScope(action, scope, (kind, name) => stored.get(kind, name))
    },
  },
  // A token stays within its labels, groups, hosts, role and targets.
  {
    authorize: together<Finding>(
      ({ changes, request }) => (isLimited(request) ? managedByIssues(changes) : []),
      ({ changes, request, stored }) =>
        isLimited(request) ? openedHostIssues(changes, request, stored) : [],
      (write) =>
        write.request.groups ? groupRuleIssues(write, write.request.groups, write.stored) : [],
      (write) => (isAdmin(write.request) ? [] : credentialGroupsIssues(write)),
      ({ changes, request }) => callersIssues(changes, request),
      ({ changes, request, stored }) => serviceGroupIssues(changes, request, stored),
      (write) => newServiceIssues(write, write.request, write.stored),
      ({ changes, request, stored }) => targetIssues(changes, request, stored),
    ),
  },
  // A definition under a rollout does not change until the rollout ends.
  { authorize: refuseStagedDefinitions },
  // A definition uses only the Secrets that its author may use, and sends them only where they may go.
  {
    authorize: ({ changes, before: find, request: { scope, mayWriteSecrets = false } }) =>
      secretRuleIssues(changes, { mayWriteSecrets, scope, find }),
  },
  // Access is granted and revoked at once, never in a rollout.
  { authorize: refuseStagedCredentialGroups },
  // A Plan brings only the caller's own Consumers to further groups.
  {
    authorize(write) {
      const { scope, groups, mayWriteConsumers } = write.request
      const rights = { scope, groups: groups?.allowed, mayWriteConsumers }
      return widenedPlanIssues(write, write.stored, rights)
    },
  },
  // Secrets reach the groups that need them, and a Plan in use stays.
  {
    code: 'INVALID_DEFINITION',
    *authorize(write) {
      const { issues, warnings } = yield* checkSecretDelivery(write, write.request.groups?.allowed)
      return [...issues, ...usedPlanIssues(write, write.stored), ...warnings]
    },
  },
  // A new Secret does not take over the references of others, and a Secret in use stays.
  { authorize: (write) => referredSecrets(write, 'new') },
  { code: 'INVALID_DEFINITION', authorize: (write) => referredSecrets(write, 'stored') },
  // A team does not subscribe to the records of a name that another team could take.
  {
    authorize: ({ changes, request: { scope }, stored }) =>
      scope === undefined ? [] : orphanedNameIssues(changes, scope, stored),
  },

  // Keys that are not valid where they are meant to be.
  {
    warn: (write) =>
      findKeyWarnings(write, write.stored, write.request.receiving?.(CONSUMERS) ?? []),
  },
  // Protection that the write takes away.
  { warn: findLostProtection },
  // Options of plugins that probably do not work as intended.
  { warn: findPluginWarnings },
  // What the group of a new service already contains: by name, and because it is in all groups.
  { warn: (write) => newServiceWarnings(write, write.request, write.stored)[0] ?? [] },
  { warn: (write) => newServiceWarnings(write, write.request, write.stored)[1] ?? [] },

  // What a definition needs exists: its Secrets and its API.
  {
    validate: together(
      ({ changes, before }) => missingSecretIssues(changes, before),
      ({ changes, stored }) => ownerIssues(changes, stored),
    ),
  },
  // A service becomes public only if its API says so.
  {
    validate: ({ changes }) =>
      changes.flatMap(({ kind, before, after }) =>
        kind === 'Api' ? findRemovedCallers(before?.value, after?.value) : [],
      ),
  },
  // No two Consumers have the same credential.
  { validate: ({ changes, stored }) => findClashes(changes, (digest) => stored.ownerOf(digest)) },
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

function isLimited({ scope, groups }: WriteRequest): boolean {
  return scope !== undefined || groups !== undefined
}

function isAdmin({ origin }: WriteRequest): boolean {
  return (origin?.role ?? 'admin') === 'admin'
}

function refuseStagedDefinitions({ changes, stored }: ProposedWrite): readonly Finding[] {
  if (stored.mayHaveRollouts) assertNotStaged(changes, stored)
  return []
}

function refuseStagedCredentialGroups(write: ProposedWrite): readonly Finding[] {
  if (write.request.rollout === undefined || !changesCredentialGroups(write)) return []
  const detail =
    '`credentialGroups` of Defaults grants and revokes access, so it cannot be rolled out. Change it first, without a rollout.'
  throw new RaftwayError('INVALID_REQUEST', detail)
}

/** The issues of the new or the stored Secrets in a write to which unchanged definitions refer. */
function* referredSecrets(
  { changes, before: find, request: { scope, groups }, stored }: ProposedWrite,
  which: 'new' | 'stored',
): Generator<undefined, readonly CompileIssue[]> {
  const isWanted = ({ name }: { readonly name: string }) =>
    (find('Secret', name) === undefined) === (which === 'new')
  if (!changes.some((each) => each.kind === 'Secret' && isWanted(each))) return []
  const caller = { scope, groups, find }
  const issues = yield* referredSecretIssues(changes, caller, (kind) => stored.listOf(kind))
  return issues.filter(isWanted)
}

function certificateIssues({ changes, stored }: ProposedWrite): readonly CompileIssue[] {
  const changed = changes.filter(({ kind }) => kind === 'Certificate')
  const written = changed.flatMap(({ after }) => after?.value ?? [])
  if (written.length === 0) return []
  const names = new Set(changed.map(({ name }) => name))
  const kept = stored.listOf('Certificate').filter(({ name }) => !names.has(name))
  return [...clientRuleIssues(written, kept), ...bypassedGuardIssues(changes, stored)]
}
