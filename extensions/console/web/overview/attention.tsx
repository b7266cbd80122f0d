import { CircleAlert, CircleCheck, GitCommitHorizontal, Info, TriangleAlert } from 'lucide-preact'
import { useState } from 'preact/hooks'
import type { Cluster } from '#shared/api/cluster.ts'
import type { GatewayList } from '#shared/api/gateways.ts'
import type { ProblemList } from '#shared/api/problems.ts'
import { formatCounted, formatSentence } from '../components/format.ts'
import { useLoaded } from '../components/hooks.ts'
import { Waiting } from '../components/notice.tsx'
import { Ago } from '../components/time.tsx'
import { changesText } from '../history/changes-text.ts'
import type { UndoDialog } from '../history/undo-dialog.tsx'
import { useApi, type LoadState } from '../shell/api.ts'
import type { Problem } from '../shell/extensions.tsx'
import { href } from '../shell/router.ts'
import { useMay } from '../shell/session.tsx'
import { groupByCause } from './causes.ts'
import { useOrigins, type TracedProblem } from './origins.ts'
import { presentProblem } from './problems.ts'

const ICONS = { bad: CircleAlert, warning: TriangleAlert, accent: Info }
const SHOWN = 6
const RELATED_SHOWN = 2
/** A change of these kinds reloads the list at once. */
const WATCHED = ['Certificate', 'Secret', 'Rollout']

type FleetProps = {
  readonly cluster: LoadState<Cluster>
  readonly gateways: LoadState<GatewayList>
}

/** Everything that an operator should look at: one row for each cause, the worst first. Warnings about the setup are collapsed. */
export function Attention({ cluster }: Pick<FleetProps, 'cluster'>) {
  const { data, error } = useApi<ProblemList>('v1/problems', { on: WATCHED, everyMs: 5_000 })
  const { advice = [], urgent = [] } = Object.groupBy(data?.items ?? [], ({ subject, severity }) =>
    subject === 'Cluster' && severity === 'warning' ? 'advice' : 'urgent',
  )
  const isComplete = data !== null
  const current = cluster.data?.revision ?? 0
  const rows = groupByCause(useOrigins(urgent.map(presentProblem), current))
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
          <Row
            key={`${row[0]?.href} ${row[0]?.causes?.[0] ?? row[0]?.title}`}
            problems={row}
            onRevert={setReverted}
          />
        ))}
      </ul>
      {hidden > 0 ? (
        <button type="button" class="plain" onClick={() => setExpanded(true)}>
          Show {hidden} more
        </button>
      ) : null}
      {data === null || data.omitted === 0 ? null : (
        <p class="muted">{formatCounted(data.omitted, 'further problem')} omitted.</p>
      )}
      {advice.length === 0 ? null : (
        <details class="muted">
          <summary>{formatCounted(advice.length, 'warning')} about the setup</summary>
          {advice.map(({ message, remedy }) => (
            <p key={message}>
              {message} <Remedy text={remedy} />
            </p>
          ))}
        </details>
      )}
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

/** Shows the commands in backticks as code. */
function Remedy({ text }: { readonly text: string }) {
  return (
    <>{text.split('`').map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}</>
  )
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
        <div class="muted">
          <Remedy text={first.remedy} />
        </div>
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
