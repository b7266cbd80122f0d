import { Chart } from '../../../console/components/chart.tsx'
import { formatMs, formatShare, formatShort } from '../../../console/components/format.ts'
import { useApi } from '../../../console/shell/api.ts'
import { analyticsHref } from './link.ts'
import { useTraffic } from './use-traffic.ts'
import type { Totals, TotalsRow } from '../contracts.ts'

type Props = { readonly name: string }

const SLOT_SECONDS = 60

/** Requests and errors of each minute of the last hour. */
export function ApiTraffic({ name }: Props) {
  const filter = `api:${name}`
  const { data, error } = useApi<Totals>(
    `v1/analytics?every=${SLOT_SECONDS}&filter=${encodeURIComponent(filter)}`,
    { everyMs: 10_000 },
  )
  if (data === null) {
    return error === null ? null : (
      <p class="muted">No traffic is shown, because this cluster keeps no analytics.</p>
    )
  }
  const { times, requests, errors } = slotsOf(data.rows, Date.now() / 1_000)
  const total = requests.reduce((sum, each) => sum + each, 0)
  const failed = errors.reduce((sum, each) => sum + each, 0)
  return (
    <section class="panel">
      <div class="title">
        <h2>Last hour</h2>
        <a href={analyticsHref([filter])}>Open in Analytics</a>
      </div>
      <p>
        {formatShort(total)} {total === 1 ? 'request' : 'requests'}, {formatShare(failed, total)}{' '}
        errors
      </p>
      <Chart
        label="Requests per minute"
        times={times}
        series={[
          { label: 'Requests', values: requests, colour: 'accent' },
          { label: 'Errors', values: errors, colour: 'bad' },
        ]}
        format={formatShort}
      />
    </section>
  )
}

const SLOTS = 60

/** The rows of the last hour with zeros between them: slots without requests have no row. */
function slotsOf(rows: readonly TotalsRow[], nowSeconds: number) {
  const last = Math.floor(nowSeconds / SLOT_SECONDS) * SLOT_SECONDS
  const times = Array.from({ length: SLOTS }, (_, at) => last - (SLOTS - 1 - at) * SLOT_SECONDS)
  const byTime = new Map(rows.map((row) => [Date.parse(row.time ?? '') / 1_000, row]))
  return {
    times,
    requests: times.map((time) => byTime.get(time)?.requests ?? 0),
    errors: times.map((time) => byTime.get(time)?.errors ?? 0),
  }
}

/** The most frequent callers, targets and errors of an API. */
export function ApiGroups({ name }: Props) {
  const filter = `api:${name}`
  return (
    <div class="panels">
      <Groups title="Callers" field="consumer" filter={filter} nameless="without a key" />
      <Groups title="Targets" field="target" filter={filter} nameless="answered by the gateway" />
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
  const { rows, isOff } = useTraffic(field, filter)
  if (isOff || rows === null) return null
  const known = rows.filter((row) => row[field] !== null || nameless !== null)
  return (
    <section class="panel">
      <div class="title">
        <h2>{title}</h2>
        <a href={analyticsHref([filter], { by: field })}>All</a>
      </div>
      {known.length === 0 ? <p class="muted">None within the last hour.</p> : null}
      <ul class="groups">
        {known.slice(0, GROUPS_MAX).map((row) => {
          const value = row[field] ?? ''
          return (
            <li key={value}>
              <a href={analyticsHref([filter, `${field}:${value}`])}>
                {value === '' ? nameless : value}
              </a>
              <span class="number">{formatShort(row.requests)}</span>
              <span class={row.errors === 0 ? 'muted' : 'bad'}>
                {row.errors === 0
                  ? formatMs(row.p95Ms)
                  : `${formatShare(row.errors, row.requests)} fail`}
              </span>
            </li>
          )
        })}
      </ul>
    </section>
  )
}

/** Links to the requests of a Consumer. */
export function ConsumerLink({ name }: Props) {
  return (
    <div>
      <span class="muted">Traffic</span>
      <div>
        <a href={analyticsHref([`consumer:${name}`])}>Open in Analytics</a>
      </div>
    </div>
  )
}
