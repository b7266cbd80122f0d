import type { Alarm } from '#shared/alarms.ts'
import type { CertificateStatus, SecretStatus } from '#shared/api/certificates.ts'
import { ApiProblem } from '#shared/command/failures.ts'
import { counted } from '#shared/command/output.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { listLacking, listUsedPlugins } from '#shared/plugins/plugin-uses.ts'
import { isUntrusted } from '#shared/client/transport.ts'
import { isOfUse } from '../cluster/inspect.ts'
import { SERVICES } from '../extensions.ts'
import { findLentCredentials, LENDING_REMEDY } from '../lent-credentials.ts'
import type { Installation, Outcome } from './examine.ts'

/** A finding of `raftway doctor`. An error needs action now, and a warning is a risk. `code` is stable. */
export type Problem = {
  readonly code: string
  readonly severity: 'error' | 'warning'
  readonly message: string
  readonly remedy: string
}

declare module '#shared/extension.ts' {
  interface Services {
    /** In commands: a further check of `raftway doctor`. It must be pure. */
    doctorCheck: (installation: Installation) => Iterable<Problem>
  }
}

/** Quota periods tolerate a minute. */
const SKEW_MS = { warning: 5_000, error: 60_000 }
const TOKEN_EXPIRING_MS = 14 * 86_400_000

const ALARM_REMEDIES: Readonly<Record<string, string>> = {
  disk: 'Free some space in its data directory, or enlarge the volume.',
  join: 'See "If the nodes form separate clusters" in docs/operate/high-availability.md.',
  certificate: 'Synchronize the clocks, and check that its token is still valid.',
  connection: 'Start the gateway again, or remove it with `raftway gateway forget`.',
}

/** Returns the problems of an installation, errors first. Pure. */
export function findProblems(installation: Installation): Problem[] {
  const { members, fleet, certificates, secrets, definitions, nowMs } = installation
  const problems = [
    ...checkQuorum(installation),
    ...checkRole(installation),
    ...checkEndpoints(installation),
    ...checkMembers(installation),
    ...checkClocks(installation),
    ...SERVICES.findAll('doctorCheck').flatMap((check) => [...check(installation)]),
    ...checkVersions(installation),
    ...members.flatMap(({ name, alarms }) => reportAlarms(`Node ${name}`, alarms)),
    ...ifRead('gateways', fleet, checkGateways),
    ...ifRead('Certificates', certificates, checkCertificates),
    ...ifRead('Secrets', secrets, checkSecrets),
    ...ifRead('definitions', definitions, function* (all) {
      yield* checkDefinitions(all, installation.unserved)
      yield* checkPlugins(all, installation)
      yield* checkPlans(all)
      yield* checkTokens(all, nowMs)
    }),
  ]
  return problems.toSorted((a, b) => a.severity.localeCompare(b.severity))
}

/** A problem that needs action now. */
export function error(code: string, message: string, remedy: string): Problem {
  return { code, severity: 'error', message, remedy }
}

function warning(code: string, message: string, remedy: string): Problem {
  return { code, severity: 'warning', message, remedy }
}

function ifRead<T>(
  what: string,
  outcome: Outcome<T> | null,
  check: (value: T) => Iterable<Problem>,
): Problem[] {
  if (outcome !== null && !(outcome instanceof ApiProblem)) return [...check(outcome)]
  const failure = outcome instanceof ApiProblem ? outcome : null
  const reason = failure?.message ?? 'the cluster has no leader'
  const remedy =
    failure?.status === 403
      ? 'Use the token of an admin.'
      : 'Restore the quorum, and run the command again.'
  return [warning('NOT_CHECKED', `The ${what} were not checked: ${reason}`, remedy)]
}

function* checkRole({ role }: Installation): Generator<Problem> {
  if (role === 'admin') return
  const message = 'Only the definitions that this token may see were checked.'
  yield warning('NOT_CHECKED', message, 'Use the token of an admin to check all.')
}

function* checkQuorum({ cluster, members }: Installation): Generator<Problem> {
  const voters = members.filter(({ role }) => role === 'voter')
  const up = `${voters.filter(isOfUse).length} of ${counted(voters.length, 'voter')} can vote`
  if (cluster.leader === null) {
    const remedy =
      'Start the nodes that are down. If a majority is permanently lost, run `raftway server recover` on a survivor.'
    yield error('NO_LEADER', `The cluster has no leader, so nothing can be written: ${up}.`, remedy)
  } else if (voters.length < 3) {
    const message = `The cluster has ${counted(voters.length, 'voter')}, so it does not tolerate the loss of a node.`
    yield warning(
      'NO_REDUNDANCY',
      message,
      'Run three nodes: see docs/operate/high-availability.md.',
    )
  } else if (voters.length % 2 === 0) {
    const message = `${voters.length} voters tolerate no more failures than ${voters.length - 1}.`
    yield warning('EVEN_VOTERS', message, 'Add or remove one node.')
  }
}

function* checkEndpoints({ cluster, members, endpoints }: Installation): Generator<Problem> {
  const merge = ALARM_REMEDIES['join'] ?? ''
  for (const { url, cluster: other } of endpoints) {
    if (!(other instanceof ApiProblem)) {
      if (other.clusterId === cluster.clusterId) continue
      const message = `${url} belongs to cluster ${other.clusterId}, but node ${cluster.node} belongs to ${cluster.clusterId}.`
      yield error('SPLIT_CLUSTER', message, merge)
    } else if (other.status === 401 || isUntrusted(other.cause)) {
      const message = `${url} does not share the tokens or the certificate authority of node ${cluster.node}: ${other.message}`
      yield error('SPLIT_CLUSTER', message, merge)
    } else if (!members.some(({ api }) => api === url)) {
      const message = `${url} is not the address of a member, and fails: ${other.message}`
      yield warning(
        'UNKNOWN_ENDPOINT',
        message,
        'Check the log of that node, or remove the URL from --control.',
      )
    }
  }
}

function* checkMembers({ members }: Installation): Generator<Problem> {
  const needsTokens = members.some(({ auth }) => auth === 'on')
  for (const { name, api, peer, condition, cutOffFrom, sameConfig, auth } of members) {
    if (condition === 'down') {
      const remedy = `Start it again. If its machine is lost, run \`raftway cluster remove ${name}\`, and add a new node.`
      yield error('NODE_DOWN', `Node ${name} is down.`, remedy)
    }
    if (condition === 'unreachable') {
      const message = `Node ${name} is up, but ${api} does not respond to this machine.`
      yield warning('NODE_UNREACHABLE', message, 'Check its --advertise-api, and the firewall.')
    }
    if (cutOffFrom.length > 0) {
      const message = `Node ${name} cannot reach ${cutOffFrom.join(', ')}.`
      yield error(
        'NODE_CUT_OFF',
        message,
        `Allow connections between ${peer} and the peer ports of the others.`,
      )
    }
    if (sameConfig === false) {
      const message = `Node ${name} has another config at the same revision.`
      yield error(
        'CONFIG_DIFFERS',
        message,
        'Remove the node that differs from the majority, and add it again with an empty data directory.',
      )
    }
    if (needsTokens && auth === 'off')
      yield error(
        'NODE_OPEN',
        `Node ${name} requires no token, but others do.`,
        'Start it with --auth on.',
      )
  }
}

/** The median of all clocks counts as right, so one wrong clock is one problem. */
function* checkClocks({ members }: Installation): Generator<Problem> {
  const clocks = [
    { name: 'this machine', aheadMs: 0 },
    ...members.flatMap(({ name, clockAheadMs: aheadMs }) =>
      aheadMs === null ? [] : { name: `node ${name}`, aheadMs },
    ),
  ]
  const medianMs =
    clocks.map(({ aheadMs }) => aheadMs).toSorted((a, b) => a - b)[clocks.length >> 1] ?? 0
  for (const [at, { name, aheadMs }] of clocks.entries()) {
    const skewMs = Math.abs(aheadMs - medianMs)
    if (skewMs < SKEW_MS.warning) continue
    const message = `The clock of ${name} is ${Math.round(skewMs / 1_000)} s ${aheadMs > medianMs ? 'ahead of' : 'behind'} the others.`
    const report = at > 0 && skewMs >= SKEW_MS.error ? error : warning
    yield report(
      'CLOCK_SKEW',
      message,
      'Synchronize the clocks of all machines, for example with NTP.',
    )
  }
}

function* checkVersions({ members, fleet }: Installation): Generator<Problem> {
  const gateways = fleet instanceof ApiProblem ? [] : fleet.filter(({ connected }) => connected)
  const known = [...members, ...gateways].filter(({ version }) => version !== null)
  const byVersion = Map.groupBy(known, ({ version }) => version)
  if (byVersion.size < 2) return
  const parts = [...byVersion].map(([version, all]) => `${version} on ${listNames(all)}`)
  const remedy = 'Finish the upgrade: first the nodes, one at a time, then the gateways.'
  yield warning('VERSIONS_DIFFER', `Versions differ: ${parts.join('; ')}.`, remedy)
}

function reportAlarms(source: string, alarms: readonly Alarm[]): Problem[] {
  return alarms.map(({ name, reason, since }) =>
    error(
      'ALARM',
      `${source} has had the alarm ${name} since ${since}: ${reason}`,
      ALARM_REMEDIES[name] ?? `See ${name} under "Alarms" in docs/operate/monitoring.md.`,
    ),
  )
}

function* checkGateways(fleet: Exclude<Installation['fleet'], ApiProblem>): Generator<Problem> {
  if (!fleet.some(({ connected }) => connected))
    yield warning(
      'NO_GATEWAY',
      'No gateway is connected.',
      'Start one with `raftway gateway start`.',
    )
  for (const {
    name,
    alarms,
    isLagging,
    behind,
    node,
    quarantined,
    connected,
    otherCluster,
    status,
  } of fleet) {
    if (otherCluster !== null && status === 'stopped') {
      const message = `Gateway ${name} has stopped while it was waiting for a confirmation.`
      yield warning(
        'GATEWAY_UNCONFIRMED',
        message,
        'Start it and run `raftway gateway confirm`, or forget it.',
      )
    }
    yield* reportAlarms(`Gateway ${name}`, alarms)
    if (isLagging) {
      const message = `Gateway ${name} is ${counted(behind ?? 0, 'change')} behind, and is not catching up.`
      yield error('GATEWAY_LAGS', message, `Check its log, and its connection to node ${node}.`)
    }
    for (const each of connected ? quarantined : []) {
      const message = `Gateway ${name} cannot use ${each.kind}/${each.name}: ${each.reason}`
      const remedy =
        'Correct the definition, upgrade the gateway, or give it a missing plugin with --plugins.'
      yield error('QUARANTINED', message, remedy)
    }
  }
}

function* checkCertificates(certificates: readonly CertificateStatus[]): Generator<Problem> {
  for (const { name, state, validFrom, validTo, error: failure, source } of certificates) {
    const subject = `Certificate/${name}`
    const remedy =
      source === undefined
        ? 'Apply a new certificate.'
        : `Check its source (${source}). See \`raftway get certificates\`.`
    if (state === 'expired')
      yield error('CERTIFICATE_INVALID', `${subject} expired at ${validTo}.`, remedy)
    if (state === 'not yet valid')
      yield error('CERTIFICATE_INVALID', `${subject} is not valid before ${validFrom}.`, remedy)
    if (state === 'expiring')
      yield warning('CERTIFICATE_EXPIRING', `${subject} expires at ${validTo}.`, remedy)
    if (state === 'pending')
      yield warning(
        'CERTIFICATE_PENDING',
        `${subject} has not been issued for all its hosts.`,
        remedy,
      )
    if (failure !== undefined) yield sourceFailure(subject, failure)
  }
}

function checkSecrets(secrets: readonly SecretStatus[]): Problem[] {
  return secrets.flatMap(({ name, error: failure }) =>
    failure === undefined ? [] : sourceFailure(`Secret/${name}`, failure),
  )
}

function sourceFailure(
  subject: string,
  { since, message }: NonNullable<SecretStatus['error']>,
): Problem {
  const remedy = 'Repair the source. The last contents stay in use until then.'
  return error(
    'SOURCE_FAILING',
    `${subject} has not been updated since ${since}: ${message}`,
    remedy,
  )
}

function* checkDefinitions(
  definitions: readonly DefinitionInput[],
  unserved: Installation['unserved'],
): Generator<Problem> {
  for (const message of findLentCredentials(definitions).values())
    yield warning('CREDENTIAL_LENT', `${message}.`, `${LENDING_REMEDY}.`)
  for (const { problem, remedy } of unserved)
    yield warning('NOT_SERVED', `${problem}.`, `${remedy}.`)
}

/** Reports nodes that lack a custom plugin. Gateways report that themselves, as a quarantine. */
function* checkPlugins(
  definitions: readonly DefinitionInput[],
  { members, fleet }: Installation,
): Generator<Problem> {
  const used = new Set(definitions.flatMap(listUsedPlugins))
  const known = [...members, ...(fleet instanceof ApiProblem ? [] : fleet)]
  for (const plugin of new Set(known.flatMap(({ plugins = [] }) => plugins))) {
    const names = listLacking(members, plugin).toSorted().join(', ')
    if (names === '') continue
    const remedy = `Restart ${names} with it in the folder of --plugins.`
    yield used.has(plugin)
      ? error(
          'PLUGIN_MISSING',
          `The plugin "${plugin}" is in use, but is missing on ${names}.`,
          remedy,
        )
      : warning(
          'PLUGIN_MISSING',
          `The plugin "${plugin}" cannot be used, because it is missing on ${names}.`,
          remedy,
        )
  }
}

function* checkPlans(definitions: readonly DefinitionInput[]): Generator<Problem> {
  const plans = new Set(definitions.flatMap(({ kind, name }) => (kind === 'Plan' ? name : [])))
  const dangling = definitions.flatMap(({ kind, name, spec }) =>
    kind === 'Consumer'
      ? (spec.plans ?? []).filter((plan) => !plans.has(plan)).map((plan) => ({ name, plan }))
      : [],
  )
  for (const [plan, consumers] of Map.groupBy(dangling, (each) => each.plan)) {
    const message = `The Plan ${plan} does not exist, but Consumers have it: ${listNames(consumers)}.`
    yield warning('PLAN_MISSING', message, 'Create the Plan, or give them another one.')
  }
}

function* checkTokens(definitions: readonly DefinitionInput[], nowMs: number): Generator<Problem> {
  for (const { kind, name, spec } of definitions) {
    // Tokens of nodes are used once, so they are short-lived on purpose.
    if (kind !== 'Token' || spec.role === 'node' || spec.expiresAt === undefined) continue
    const leftMs = Date.parse(spec.expiresAt) - nowMs
    if (leftMs < 0 || leftMs > TOKEN_EXPIRING_MS) continue
    const remedy = 'If it is still needed, replace it: `raftway token create`.'
    yield warning(
      'TOKEN_EXPIRING',
      `The ${spec.role} token ${name} expires at ${spec.expiresAt}.`,
      remedy,
    )
  }
}

function listNames(all: readonly { readonly name: string }[]): string {
  const shown = all
    .slice(0, 5)
    .map(({ name }) => name)
    .join(', ')
  return all.length > 5 ? `${shown} and ${all.length - 5} more` : shown
}
