import type { CertificateStatus, SecretStatus } from '#shared/api/certificates.ts'
import type { Cluster } from '#shared/api/cluster.ts'
import type { FleetTarget, Gateway } from '#shared/api/gateways.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { formatAgo, formatCounted, formatSentence, formatSome } from '../components/format.ts'
import { isFailing, upstreamHref } from '../definitions/targets.ts'
import { changesText } from '../history/changes-text.ts'
import type { Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'

const HALTED_SHOWN_MS = 3_600_000

/** Nodes that do not respond, and their alarms. */
export function nodeProblems({ leader, members }: Cluster): readonly Problem[] {
  const problem = (title: string, detail: string): Problem => ({
    severity: 'bad',
    title,
    detail,
    href: href(['cluster']),
  })
  const noLeader = problem(
    'The cluster has no leader',
    'Nothing can be changed until a majority of the nodes is available. Gateways keep serving.',
  )
  return [
    ...(leader === null ? [noLeader] : []),
    ...members.flatMap(({ name, healthy, alarms }) =>
      healthy
        ? alarms.map(({ reason }) => problem(`Node ${name} has an alarm`, formatSentence(reason)))
        : [
            problem(
              `Node ${name} is not responding`,
              'Start it again, or remove it from the cluster.',
            ),
          ],
    ),
  ]
}

/** Gateways that are gone, behind or faulty. Those with the same problem share an entry. */
export function gatewayProblems(gateways: readonly Gateway[]): readonly Problem[] {
  const found = gateways.flatMap((gateway) =>
    collectFaults(gateway).map((fault) => ({ ...fault, name: gateway.name })),
  )
  const alike = Map.groupBy(found, ({ one, detail }) => `${one} ${detail}`)
  return [...alike.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return []
    const { severity, name, one, many, detail } = first
    if (others.length === 0)
      return { severity, title: `Gateway ${name} ${one}`, detail, href: href(['gateways', name]) }
    const names = formatSome([first, ...others].map((each) => each.name))
    return { severity, title: `Gateways ${names} ${many}`, detail, href: href(['gateways']) }
  })
}

/** `one` and `many` continue a sentence about one gateway, or about several. */
type Fault = Pick<Problem, 'severity' | 'detail'> & Readonly<Record<'one' | 'many', string>>

function collectFaults({
  connected,
  status,
  behind,
  quarantined,
  alarms,
  otherCluster,
}: Gateway): readonly Fault[] {
  const fault = (one: string, many: string, detail: string): Fault => ({
    severity: 'bad',
    one,
    many,
    detail,
  })
  if (!connected && status === 'stopped') return []
  if (!connected)
    return [
      fault(
        'is not connected',
        'are not connected',
        'A gateway that is still running serves its last config, and gets no changes.',
      ),
    ]
  if (otherCluster !== null)
    return [
      fault(
        'serves another cluster',
        'serve another cluster',
        'Run “raftway gateways confirm” to switch to the config of this cluster.',
      ),
    ]
  const late = fault(
    'is behind',
    'are behind',
    `${formatCounted(behind ?? 0, 'change')} not yet applied.`,
  )
  return [
    ...((behind ?? 0) > 0 ? [{ ...late, severity: 'warning' } as const] : []),
    ...quarantined.map(({ kind, name, reason }) =>
      fault(`rejects ${kind} ${name}`, `reject ${kind} ${name}`, formatSentence(reason)),
    ),
    ...alarms.map(({ reason }) => fault('has an alarm', 'have an alarm', formatSentence(reason))),
  ]
}

/** One entry for each upstream with failing targets. */
export function targetProblems(targets: readonly FleetTarget[]): readonly Problem[] {
  return [...Map.groupBy(targets, ({ upstream }) => upstream)].flatMap(([upstream, all]) => {
    const failing = all.filter(isFailing)
    const [first] = failing
    if (first === undefined) return []
    const owner = upstream.replace('/', ' ').replace(/^Api /, 'API ')
    const count = all.length === 1 ? 'The target' : `${failing.length} of ${all.length} targets`
    const reason =
      first.lastFailure === null ? '' : ` · ${formatSentence(first.lastFailure.reason)}`
    return {
      severity: failing.length === all.length ? 'bad' : 'warning',
      title: `${count} of ${owner} ${failing.length === 1 ? 'is' : 'are'} failing`,
      detail: `${formatSome(failing.map(({ url }) => url))}${reason}`,
      href: upstreamHref(upstream),
    }
  })
}

/** Certificates that are invalid, expire soon, or cannot be renewed. */
export function certificateProblems(
  certificates: readonly CertificateStatus[],
): readonly Problem[] {
  return certificates.flatMap(({ name, state, validTo = '', hosts, error }) => {
    if (error !== undefined)
      return {
        severity: state === 'valid' ? 'warning' : 'bad',
        title: `Certificate ${name} cannot be ${state === 'pending' ? 'issued' : 'renewed'}`,
        detail: formatSentence(error.message),
        href: href(['certificates', name]),
      }
    if (state === 'valid' || state === 'pending') return []
    const verb = state === 'expired' ? 'expired' : 'expires'
    return {
      severity: state === 'expiring' ? 'warning' : 'bad',
      title: `Certificate ${name} ${state === 'not yet valid' ? 'is not valid yet' : `${verb} ${formatAgo(validTo)}`}`,
      detail: hosts.length === 0 ? '' : `It is served for ${formatSome(hosts)}.`,
      href: href(['certificates', name]),
    }
  })
}

/** Secrets whose store cannot be read, as one problem for each reason. */
export function secretProblems(secrets: readonly SecretStatus[]): readonly Problem[] {
  const failing = secrets.filter(({ error }) => error !== undefined)
  return Array.from(
    Map.groupBy(failing, ({ error }) => error?.message ?? ''),
    ([message, own]) => ({
      severity: 'warning',
      title: `${own.length === 1 ? 'Secret' : 'Secrets'} ${formatSome(own.map(({ name }) => name))} cannot be refreshed`,
      detail: `${formatSentence(message)} The last value stays in use.`,
      href: href(['cluster', 'secrets']),
    }),
  )
}

/** Rollouts in progress, and the latest one if it was halted within the last hour. */
export function rolloutProblems(rollouts: readonly RolloutStatus[]): readonly Problem[] {
  return rollouts.flatMap(({ id, state, step, steps, message, changes, reason, startedAt }, at) => {
    const about = { href: href(['history', id]), detail: message ?? changesText(changes) }
    if (state === 'running')
      return {
        ...about,
        severity: 'accent',
        title: `Rollout ${id} is in progress, at step ${step} of ${steps.length}`,
      }
    const isRecent = at === 0 && Date.now() - Date.parse(startedAt) < HALTED_SHOWN_MS
    if (state !== 'halted' || !isRecent) return []
    return {
      ...about,
      severity: 'warning',
      title: `Rollout ${id} was halted`,
      detail: formatSentence(reason ?? ''),
    }
  })
}
