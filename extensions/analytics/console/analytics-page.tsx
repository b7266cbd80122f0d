import { Chart } from '../../../console/components/chart.tsx'
import {
  formatBytes,
  formatMs,
  formatShare,
  formatShort,
} from '../../../console/components/format.ts'
import { Notice, Waiting } from '../../../console/components/notice.tsx'
import type { PageProps } from '../../../console/shell/extensions.tsx'
import { useApi } from '../../../console/shell/api.ts'
import './analytics.css'
import { Breakdown } from './breakdown.tsx'
import { Filters, setTimes } from './filters.tsx'
import { Requests } from './requests.tsx'
import { callQuery, pointsOf, viewOf, type View } from './view.ts'
import type { RecordFields, Totals, TotalsRow } from '../contracts.ts'

const REFRESH_MS = 5_000

/** Traffic by caller, route and error. The URL holds the whole view. */
export function AnalyticsPage({ query }: PageProps) {
  const view = viewOf(query, useApi<RecordFields>('v1/analytics/fields').data)
  const path = `v1/analytics?${callQuery(view)}&every=${view.everySeconds}`
  const { data, error } = useApi<Totals>(path, { everyMs: REFRESH_MS })
  const isOff = error?.code === 'ANALYTICS_OFF'
  return (
    <>
      <h1 tabIndex={-1}>Analytics</h1>
      {isOff ? (
        <Notice type="info">
          This cluster keeps no analytics. Start its nodes with <code>--analytics on</code>.
        </Notice>
      ) : (
        <>
          <Filters view={view} />
          {data === null ? <Waiting error={error} /> : <Traffic {...{ data, view }} />}
          <Breakdown view={view} />
          <Requests view={view} />
        </>
      )}
    </>
  )
}

function Traffic({ data, view }: { readonly data: Totals; readonly view: View }) {
  const { everySeconds } = view
  const { times, rows } = pointsOf(data, everySeconds)
  const counts = (field: 'requests' | 'errors' | 'responseBytes') =>
    rows.map((row) => row?.[field] ?? 0)
  const times95 = (field: 'p50Ms' | 'p95Ms' | 'p99Ms') => rows.map((row) => row?.[field] ?? null)
  const chart = { times, onSelect: setTimes }
  return (
    <>
      {data.missing.length === 0 ? null : (
        <Notice type="warning">
          Excludes the data of {data.missing.join(' and ')}, which is not responding.
        </Notice>
      )}
      <Figures rows={data.rows} />
      <div class="panels">
        <section class="panel">
          <Chart
            {...chart}
            label={`Requests per ${stepText(everySeconds)}. Drag to zoom in`}
            format={formatShort}
            series={[
              { label: 'Requests', colour: 'accent', values: counts('requests') },
              { label: 'Errors', colour: 'bad', values: counts('errors') },
            ]}
          />
        </section>
        <section class="panel">
          <Chart
            {...chart}
            label="Latency"
            format={formatMs}
            series={[
              { label: 'p50', colour: 'muted', values: times95('p50Ms') },
              { label: 'p95', colour: 'accent', values: times95('p95Ms') },
              { label: 'p99', colour: 'warning', values: times95('p99Ms') },
            ]}
          />
        </section>
      </div>
    </>
  )
}

function Figures({ rows }: { readonly rows: readonly TotalsRow[] }) {
  const sum = (field: 'requests' | 'errors' | 'responseBytes'): number =>
    rows.reduce((total, row) => total + row[field], 0)
  const requests = sum('requests')
  return (
    <p>
      <strong>{formatShort(requests)}</strong> {requests === 1 ? 'request' : 'requests'},{' '}
      <strong>{formatShare(sum('errors'), requests)}</strong> failed,{' '}
      <strong>{formatBytes(sum('responseBytes'))}</strong> sent
    </p>
  )
}

function stepText(seconds: number): string {
  if (seconds % 3_600 === 0) return seconds === 3_600 ? 'hour' : `${seconds / 3_600} hours`
  if (seconds % 60 === 0) return seconds === 60 ? 'minute' : `${seconds / 60} minutes`
  return seconds === 1 ? 'second' : `${seconds} seconds`
}
