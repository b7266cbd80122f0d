import type { ComponentChildren } from 'preact'
import { TRAFFIC_COLUMNS } from '#extensions/console/web/apis/traffic-columns.tsx'
import { Bar } from '#extensions/console/web/components/bar.tsx'
import { ErrorRate } from '#extensions/console/web/components/error-rate.tsx'
import { formatMs, formatShort } from '#extensions/console/web/components/format.ts'
import { Waiting } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { href } from '#extensions/console/web/shell/router.ts'
import type { TotalsRow } from '../contracts.ts'
import { AnalyticsOff, Charts } from './charts.tsx'
import { filteredHref } from './link.ts'
import { useIsOff, useTraffic } from './use-traffic.ts'
import { parseView } from './view.ts'

type Props = { readonly name: string }

const BUSIEST_MAX = 5

/** The busiest APIs, and the traffic of all. */
export function OverviewTraffic() {
  const { rows, isOff, error, caveat } = useTraffic('api', '!api:')
  if (error?.status === 403) return null
  if (isOff) return <AnalyticsOff />
  if (rows === null || error?.code === 'OVERLOADED') return <Waiting error={error} />
  const busiest = rows.toSorted((a, b) => b.requests - a.requests).slice(0, BUSIEST_MAX)
  const most = busiest[0]?.requests ?? 1
  const columns: readonly Column<{ readonly traffic: TotalsRow }>[] = [
    {
      id: 'api',
      title: 'API',
      cell: ({ traffic: { api } }) => <a href={href(['apis', String(api)])}>{api}</a>,
    },
    {
      id: 'share',
      title: 'Share',
      cell: ({ traffic }) => <Bar share={traffic.requests / most} />,
      isWide: true,
    },
    ...TRAFFIC_COLUMNS,
  ]
  return (
    <>
      <section class="group">
        <div class="title">
          <h2>Busiest APIs</h2>
          <a href={href(['apis'], { sort: '-requests' })}>All APIs</a>
        </div>
        <Table
          label="Busiest APIs"
          rows={busiest.map((traffic) => ({ traffic }))}
          columns={columns}
          keyOf={({ traffic }) => String(traffic['api'])}
          empty="No requests in the last hour."
        />
        {caveat === undefined ? null : <p class="hint">{caveat}</p>}
      </section>
      {rows.length === 0 ? null : (
        <TrafficPanel filters={[]} range="15m">
          Last 15 minutes
        </TrafficPanel>
      )}
    </>
  )
}

/** The traffic of the last hour. `name` is a filter, such as `consumer:billing`. */
export function Traffic({ name }: Props) {
  return useIsOff() ? null : (
    <TrafficPanel filters={[name]} range="1h">
      Last hour
    </TrafficPanel>
  )
}

/** The traffic of an API in the last hour. */
export function ApiTraffic({ name }: Props) {
  return <Traffic name={`api:${name}`} />
}

type TrafficPanelProps = {
  readonly filters: readonly string[]
  readonly range: string
  readonly children: ComponentChildren
}

function TrafficPanel({ filters, range, children }: TrafficPanelProps) {
  return (
    <section class="panel" aria-label="Traffic">
      <div class="title">
        <h2>{children}</h2>
        <span>
          <a href={filteredHref('requests', filters, { range })}>Show requests</a>
          <span class="muted"> · </span>
          <a href={filteredHref('analytics', filters, { range })}>Open in Analytics</a>
        </span>
      </div>
      <Charts view={{ ...parseView({ range }, null), filters }} />
    </section>
  )
}

/** The most frequent callers, targets and errors of an API. */
export function ApiGroups({ name }: Props) {
  const filter = `api:${name}`
  return (
    <div class="panels">
      <Groups title="Consumers" field="consumer" filter={filter} nameless="anonymous" />
      <Groups title="Targets" field="target" filter={filter} nameless="no target" />
      <Groups title="Errors" field="code" filter={filter} nameless={null} />
    </div>
  )
}

const GROUPS_MAX = 6

type GroupsProps = {
  readonly title: string
  readonly field: string
  readonly filter: string
  /** Title of requests that have no value. Null leaves them out. */
  readonly nameless: string | null
}

/** The most frequent values of a field, each with a link to its requests. */
function Groups({ title, field, filter, nameless }: GroupsProps) {
  const { rows, isOff, caveat } = useTraffic(field, filter)
  if (isOff || rows === null) return null
  const known = rows.filter((row) => row[field] !== null || nameless !== null)
  return (
    <section class="panel">
      <div class="title">
        <h2>{title}</h2>
        <a href={filteredHref('analytics', [filter], { by: field })}>Show all</a>
      </div>
      {known.length === 0 ? <p class="muted">None in the last hour.</p> : null}
      <ul class="rows top-values">
        {known.slice(0, GROUPS_MAX).map((row) => {
          const value = row[field] ?? ''
          return (
            <li key={value}>
              <a href={filteredHref('requests', [filter, `${field}:${value}`])}>
                {value === '' ? nameless : value}
              </a>
              <span>{formatShort(row.requests)}</span>
              <span class="muted">
                {row.errors === 0 ? (
                  formatMs(row.p95Ms)
                ) : (
                  <>
                    <ErrorRate errors={row.errors} requests={row.requests} /> failed
                  </>
                )}
              </span>
            </li>
          )
        })}
      </ul>
      {caveat === undefined || known.length === 0 ? null : (
        <p class="hint">Includes sample history.</p>
      )}
    </section>
  )
}
