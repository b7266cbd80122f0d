import { CircleAlert, CircleCheck, Info, TriangleAlert } from 'lucide-preact'
import { useState } from 'preact/hooks'
import type { CertificateStatus, SecretStatus } from '#shared/api/certificates.ts'
import type { Cluster } from '#shared/api/cluster.ts'
import type { FleetTarget, GatewayList } from '#shared/api/gateways.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { formatCounted } from '../components/format.ts'
import { useApi } from '../shell/api.ts'
import { listExtensions, type Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import {
  certificateProblems,
  secretProblems,
  gatewayProblems,
  nodeProblems,
  rolloutProblems,
  targetProblems,
} from './problems.ts'

const ICONS = { bad: CircleAlert, warning: TriangleAlert, accent: Info }
const SEVERITIES = Object.keys(ICONS)
const SHOWN = 6
const REFRESH_MS = 5_000

type List<T> = { readonly items: readonly T[] }
type FleetProps = { readonly cluster: Cluster | null; readonly gateways: GatewayList | null }

/** Everything that an operator should look at, the worst first. */
export function Attention(fleet: FleetProps) {
  const { problems, isComplete } = useProblems(fleet)
  const [isExpanded, setExpanded] = useState(false)
  const hidden = isExpanded ? 0 : problems.length - SHOWN
  return (
    <section class="panel attention" aria-label="Needs attention">
      <h2>Needs attention</h2>
      {problems.length > 0 ? null : (
        <p class="muted">
          {isComplete ? <CircleCheck class="good" /> : null}{' '}
          {isComplete ? 'No problems found.' : 'Checking …'}
        </p>
      )}
      <ul>
        {problems
          .slice(0, isExpanded ? undefined : SHOWN)
          .map(({ severity, title, detail, href: link }) => {
            const Icon = ICONS[severity]
            return (
              <li key={`${title} ${detail}`}>
                <Icon class={severity === 'accent' ? 'muted' : severity} />
                <div>
                  <a href={link}>{title}</a>
                  <div class="muted">{detail}</div>
                </div>
              </li>
            )
          })}
      </ul>
      {hidden > 0 ? (
        <button type="button" class="plain" onClick={() => setExpanded(true)}>
          Show {hidden} more
        </button>
      ) : null}
    </section>
  )
}

function useProblems({ cluster, gateways }: FleetProps) {
  const targets = useApi<List<FleetTarget>>('v1/targets', { everyMs: REFRESH_MS })
  const certificates = useApi<List<CertificateStatus>>('v1/certificate-status', {
    on: ['Certificate'],
    everyMs: 60_000,
  })
  const secrets = useApi<List<SecretStatus>>('v1/secret-status', { on: ['Secret'] })
  const rollouts = useApi<List<RolloutStatus>>('v1/rollouts', { on: ['Rollout'] })
  const added = listExtensions().map((each) =>
    each.useProblems === undefined ? [] : each.useProblems(),
  )
  const problems: Problem[] = [
    ...added.flatMap((list) => list ?? []),
    ...(cluster === null ? [] : nodeProblems(cluster)),
    ...targetProblems(targets.data?.items ?? []),
    ...gatewayProblems(gateways?.items ?? []),
    ...certificateProblems(certificates.data?.items ?? []),
    ...secretProblems(secrets.data?.items ?? []),
    ...rolloutProblems(rollouts.data?.items ?? []),
  ]
  // A token that may not read a list cannot act on its problems either.
  const isLoaded = [targets, certificates, secrets, rollouts].every(
    ({ data, error }) => data !== null || error?.status === 403,
  )
  return {
    problems: problems.sort(
      (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
    ),
    isComplete: isLoaded && cluster !== null && !added.includes(null),
  }
}

/** The state of the nodes and of the gateways, in one line. */
export function ClusterLine({ cluster, gateways }: FleetProps) {
  if (cluster === null) return null
  const { members, leader, revision } = cluster
  const healthy = members.filter((member) => member.healthy).length
  const running = gateways?.items.filter(({ status }) => status !== 'stopped')
  const current = running?.filter(({ connected, behind }) => connected && behind === 0).length
  return (
    <div class="panel cluster-line">
      <span>
        <a href={href(['cluster'])}>
          {healthy} of {formatCounted(members.length, 'node')} healthy
        </a>
        <span class="muted">
          {' '}
          · {leader === null ? 'no leader' : `leader ${leader}`} · revision {revision}
        </span>
      </span>
      {running === undefined ? null : running.length === 0 ? (
        <a href={href(['gateways'])}>No gateway is connected</a>
      ) : (
        <a href={href(['gateways'])}>
          {current} of {formatCounted(running.length, 'gateway')} up to date
        </a>
      )}
    </div>
  )
}
