import type { CertificateStatus, SecretStatus } from '#shared/api/certificates.ts'
import type { Cluster } from '#shared/api/cluster.ts'
import type { Gateway, TargetList } from '#shared/api/gateways.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { isFailing, NO_TARGETS_FOUND } from '#shared/target-standings.ts'
import { formatAgo, formatCounted, formatSentence, formatSome } from '../components/format.ts'
import { upstreamHref } from '../definitions/targets.ts'
import { changesText, kindTitle, mainChanges } from '../history/changes-text.ts'
import type { Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { ownerOf } from './causes.ts'

const HALTED_SHOWN_MS = 3_600_000

/** Nodes that do not respond, and their alarms. */
export function nodeProblems({ leader, members }: Cluster): readonly Problem[] {
  const problem = (title: string, detail: string, cause = 'nodes'): Problem => ({
    causes: [cause],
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
        ? alarms.map((alarm) =>
            problem(`Node ${name} has an alarm`, formatSentence(alarm.reason), alarm.name),
          )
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
    const { name, one, many, ...fault } = first
    if (others.length === 0)
      return { ...fault, title: `Gateway ${name} ${one}`, href: href(['gateways', name]) }
    const names = formatSome([first, ...others].map((each) => each.name))
    return { ...fault, title: `Gateways ${names} ${many}`, href: href(['gateways']) }
  })
}

/** `one` and `many` continue a sentence about one gateway, or about several. */
type Fault = Omit<Problem, 'title' | 'href'> & Readonly<Record<'one' | 'many', string>>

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
        'Run “raftway gateway confirm” to switch to the config of this cluster.',
      ),
    ]
  const late = fault(
    'is behind',
    'are behind',
    `${formatCounted(behind ?? 0, 'change')} not yet applied.`,
  )
  return [
    ...((behind ?? 0) > 0 ? [{ ...late, severity: 'warning', causes: ['behind'] } as const] : []),
    ...quarantined.map(({ kind, name, reason }) => {
      const [what, definitions] = [`${kindTitle(kind)} ${name}`, [`${kind}/${name}`]]
      return {
        ...fault(`rejects ${what}`, `reject ${what}`, formatSentence(reason)),
        causes: definitions,
        // A gateway rejects the latest version of a definition.
        origin: { definitions, beganBetween: () => true },
      }
    }),
    ...alarms.map(({ name, reason, since }) => ({
      ...fault('has an alarm', 'have an alarm', formatSentence(reason)),
      causes: [name],
      ...(name.includes('/') && createOrigin(name, since)),
    })),
  ]
}

function createOrigin(definition: string, since: string | undefined): Pick<Problem, 'origin'> {
  if (since === undefined) return {}
  const sinceMs = Date.parse(since)
  const beganBetween = (fromMs: number, toMs: number) => sinceMs >= fromMs && sinceMs <= toMs
  return { origin: { definitions: [definition], beganBetween } }
}

function formatOwner(owner: string): string {
  const [kind = '', name = ''] = owner.split('/')
  return `${kindTitle(kind)} ${name}`
}

/** One entry for each upstream whose discovery fails. */
export function discoveryProblems({ items, discoveryFailures }: TargetList): readonly Problem[] {
  return discoveryFailures.map(({ upstream, reason, since }) => {
    const owner = ownerOf(upstream)
    const isEmpty = reason === NO_TARGETS_FOUND
    const hasTargets = !isEmpty && items.some((target) => target.upstream === upstream)
    return {
      severity: hasTargets ? 'warning' : 'bad',
      title: `Discovery of ${formatOwner(owner)} is failing`,
      detail: `${formatSentence(reason)}${hasTargets ? ' The last targets stay in use.' : ''}`,
      href: upstreamHref(upstream),
      causes: isEmpty ? [owner] : [owner, reason],
      ...createOrigin(owner, since),
    }
  })
}

/** One entry for each definition with failing targets. */
export function targetProblems({ items }: TargetList): readonly Problem[] {
  return [...Map.groupBy(items, ({ upstream }) => ownerOf(upstream))].flatMap(([owner, listed]) => {
    // Several routes of an API may have the same target.
    const count = new Set(listed.map(({ url }) => url)).size
    const failing = listed.filter(isFailing)
    const urls = [...new Set(failing.map(({ url }) => url))]
    const [first] = failing
    if (first === undefined) return []
    const subject = count === 1 ? 'The target' : `${urls.length} of ${count} targets`
    const reason =
      first.lastFailure === null ? '' : ` · ${formatSentence(first.lastFailure.reason)}`
    const [since] = failing.flatMap(({ failingSince }) => failingSince ?? []).sort()
    return {
      severity: urls.length === count ? 'bad' : 'warning',
      title: `${subject} of ${formatOwner(owner)} ${urls.length === 1 ? 'is' : 'are'} failing`,
      detail: `${formatSome(urls)}${reason}`,
      href: upstreamHref(owner),
      causes: [owner, ...urls],
      ...createOrigin(owner, since),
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
        causes: [`Certificate/${name}`, error.message],
        href: href(['certificates', name]),
      }
    if (state === 'valid' || state === 'pending') return []
    const verb = state === 'expired' ? 'expired' : 'expires'
    return {
      severity: state === 'expiring' ? 'warning' : 'bad',
      title: `Certificate ${name} ${state === 'not yet valid' ? 'is not valid yet' : `${verb} ${formatAgo(validTo)}`}`,
      detail: hosts.length === 0 ? '' : `It is served for ${formatSome(hosts)}.`,
      causes: [`Certificate/${name}`],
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
      causes: [message],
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
    const changed = mainChanges(changes).map(({ kind, name }) => `${kind}/${name}`)
    return {
      ...about,
      severity: 'warning',
      title: `Rollout ${id} was halted`,
      detail: formatSentence(reason ?? ''),
      // A large rollout would join problems that are unrelated.
      causes: changed.length === 1 ? changed : [],
    }
  })
}
