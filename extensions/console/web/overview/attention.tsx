import { CircleAlert, CircleCheck, GitCommitHorizontal, Info, TriangleAlert } from 'lucide-preact'
import { useState } from 'preact/hooks'
import type { CertificateStatus, SecretStatus } from '#shared/api/certificates.ts'
import type { Cluster } from '#shared/api/cluster.ts'
import type { GatewayList } from '#shared/api/gateways.ts'
import type { RolloutStatus } from '#shared/api/rollouts.ts'
import { formatCounted, formatSentence } from '../components/format.ts'
import { useLoaded } from '../components/hooks.ts'
import { Waiting } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { useTargetList } from '../definitions/discovery-failures.tsx'
import { changesText } from '../history/changes-text.ts'
import type { UndoDialog } from '../history/undo-dialog.tsx'
import { useApi, type LoadState } from '../shell/api.ts'
import { listExtensions, type Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { groupByCause } from './causes.ts'
import { useOrigins, type TracedProblem } from './origins.ts'
import {
  certificateProblems,
  discoveryProblems,
  secretProblems,
  gatewayProblems,
  nodeProblems,
  rolloutProblems,
  targetProblems,
} from './problems.ts'

const ICONS = { bad: CircleAlert, warning: TriangleAlert, accent: Info }
const SHOWN = 6
const RELATED_SHOWN = 2

type List<T> = { readonly items: readonly T[] }
type FleetProps = {
  readonly cluster: LoadState<Cluster>
  readonly gateways: LoadState<GatewayList>
}

/** Everything that an operator should look at: one row for each cause, the worst first. */
export function Attention(fleet: FleetProps) {
  const { problems, isComplete, error } = useProblems(fleet)
  const current = fleet.cluster.data?.revision ?? 0
  const rows = groupByCause(useOrigins(problems, current))
  const [isExpanded, setExpanded] = useState(false)
  const [reverted, setReverted] = useState<number | null>(null)
  const hidden = isExpanded ? 0 : rows.length - SHOWN
  return (
    <section class="panel attention" aria-label="Needs attention">
      <h2>Needs attention</h2>
      {rows.length > 0 || error !== null ? null : (
        <p class="muted">
          {isComplete ? <CircleCheck class="good" /> : null}{' '}
          {isComplete ? 'No problems found.' : 'Checking …'}
        </p>
      )}
      {error === null ? null : (
        <p class="muted">Some checks did not run. {formatSentence(error.message)}</p>
      )}
      <ul>
        {rows.slice(0, isExpanded ? undefined : SHOWN).map((row) => (
          <Row key={row[0]?.causes?.[0] ?? row[0]?.title} problems={row} onRevert={setReverted} />
        ))}
      </ul>
      {hidden > 0 ? (
        <button type="button" class="plain" onClick={() => setExpanded(true)}>
          Show {hidden} more
        </button>
      ) : null}
      {reverted === null ? null : (
        <LazyUndoDialog
          type="revert"
          revision={reverted}
          current={current}
          onClose={() => setReverted(null)}
        />
      )}
    </section>
  )
}

/** The dialog shows differences, whose code is large, so it is loaded on demand. */
function LazyUndoDialog(props: Parameters<typeof UndoDialog>[0]) {
  const { data, error } = useLoaded(() => import('../history/undo-dialog.tsx'))
  return data === null ? <Waiting error={error} /> : <data.UndoDialog {...props} />
}

type RowProps = {
  readonly problems: readonly TracedProblem[]
  readonly onRevert: (revision: number) => void
}

function Row({ problems, onRevert }: RowProps) {
  const [isExpanded, setExpanded] = useState(false)
  const mayRevert = useMay('write')
  const [first, ...others] = problems
  if (first === undefined) return null
  // What the first problem depends on, such as its target, comes before other effects of the cause.
  const isDirect = ({ causes: [subject = ''] = [] }: Problem) =>
    first.causes?.includes(subject) === true
  const related = [...others.filter(isDirect), ...others.filter((each) => !isDirect(each))]
  const Icon = ICONS[first.severity]
  // Later changes only added to a problem that already existed.
  const [change] = problems
    .flatMap((each) => each.change ?? [])
    .sort((a, b) => a.revision - b.revision)
  const hidden = isExpanded ? 0 : related.length - RELATED_SHOWN
  return (
    <li>
      <Icon class={first.severity === 'accent' ? 'muted' : first.severity} />
      <div>
        <a class="attention-title" href={first.href}>
          {first.title}
        </a>
        <div class="muted">{first.detail}</div>
        {related.length === 0 ? null : (
          <div class="attention-related">
            {related.slice(0, isExpanded ? undefined : RELATED_SHOWN).map((each, at) => (
              <div key={at}>
                <a href={each.href}>{each.title}</a>
                {each.detail === first.detail ? null : <div class="muted">{each.detail}</div>}
              </div>
            ))}
            {hidden > 0 ? (
              <button type="button" class="plain" onClick={() => setExpanded(true)}>
                Show {hidden} more with this cause
              </button>
            ) : null}
          </div>
        )}
        {change === undefined ? null : (
          <div class="attention-change">
            <p>
              <GitCommitHorizontal class="muted" /> Began with{' '}
              <a href={href(['history', String(change.revision)])}>revision {change.revision}</a>:{' '}
              {change.message ?? changesText(change.changes)}{' '}
              <span class="muted">
                · {change.author}, <Ago time={change.at} />
              </span>
            </p>
            {mayRevert && change.isLatest ? (
              <button
                type="button"
                aria-label={`Revert revision ${change.revision}`}
                onClick={() => onRevert(change.revision)}
              >
                Revert
              </button>
            ) : null}
          </div>
        )}
      </div>
    </li>
  )
}

function useProblems({ cluster, gateways }: FleetProps) {
  const targets = useTargetList()
  const certificates = useApi<List<CertificateStatus>>('v1/certificate-status', {
    on: ['Certificate'],
    everyMs: 60_000,
  })
  const secrets = useApi<List<SecretStatus>>('v1/secret-status', {
    on: ['Secret'],
    everyMs: 60_000,
  })
  const rollouts = useApi<List<RolloutStatus>>('v1/rollouts', { on: ['Rollout'], everyMs: 60_000 })
  const added = listExtensions().map((each) =>
    each.useProblems === undefined ? [] : each.useProblems(),
  )
  const problems: readonly Problem[] = [
    // Without a leader nothing can be reverted, so that row must not be hidden below those of APIs.
    ...(cluster.data === null ? [] : nodeProblems(cluster.data)),
    ...added.flatMap((list) => list ?? []),
    ...(targets.data === null
      ? []
      : [...discoveryProblems(targets.data), ...targetProblems(targets.data)]),
    ...gatewayProblems(gateways.data?.items ?? []),
    ...certificateProblems(certificates.data?.items ?? []),
    ...secretProblems(secrets.data?.items ?? []),
    ...rolloutProblems(rollouts.data?.items ?? []),
  ]
  // A token that may not read a list cannot act on its problems either.
  const lists = [cluster, gateways, targets, certificates, secrets, rollouts].filter(
    ({ error }) => error?.status !== 403,
  )
  return {
    problems,
    isComplete: lists.every(({ data }) => data !== null) && !added.includes(null),
    error: lists.find(({ error }) => error !== null)?.error ?? null,
  }
}

/** The state of the nodes and of the gateways, in one line. */
export function ClusterLine({
  cluster: { data: cluster },
  gateways: { data: gateways },
}: FleetProps) {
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
