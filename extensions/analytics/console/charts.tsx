import type { History } from '#shared/api/config.ts'
import { Chart } from '#console/components/chart.tsx'
import type { ChartProps } from '#console/components/chart-canvas.ts'
import { formatBytes, formatMs, formatShare, formatShort } from '#console/components/format.ts'
import { Notice, Waiting } from '#console/components/notice.tsx'
import { changesText } from '#console/history/changes-text.ts'
import { useApi } from '#console/shell/api.ts'
import { href } from '#console/shell/router.ts'
import type { Totals } from '../contracts.ts'
import './analytics.css'
import { callQuery, listSteps, type View } from './view.ts'

const REFRESH_MS = 5_000
/** More lines would hide the chart. */
const MARKS_MAX = 20

/** From the bottom of a stack to its top. */
const OUTCOMES = [
  { outcome: 'ok', label: 'OK', colour: 'good' },
  { outcome: 'cancelled', label: 'Cancelled', colour: 'muted' },
  { outcome: 'refused', label: 'Refused', colour: 'warning' },
  { outcome: 'failed', label: 'Failed', colour: 'bad' },
] as const

type ChartsProps = Pick<ChartProps, 'onSelect'> & { readonly view: View }

/** The totals of a view, and charts of its requests by outcome and of its latency. Config changes are marked. */
export function Charts({ view, onSelect }: ChartsProps) {
  const path = `v1/analytics?${callQuery(view)}`
  const refresh = view.to === '' ? { everyMs: REFRESH_MS } : {}
  const whole = useApi<Totals>(path, refresh)
  const byOutcome = useApi<Totals>(`${path}&every=${view.everySeconds}&by=outcome`, refresh)
  const overTime = useApi<Totals>(`${path}&every=${view.everySeconds}`, refresh)
  const history =
    useApi<History>('v1/history?effects=true&limit=100', { on: ['*'] }).data?.items ?? []
  const error = whole.error ?? byOutcome.error ?? overTime.error
  if (error?.code === 'ANALYTICS_OFF') return <AnalyticsOff />
  // Old figures would look current.
  if (error?.code === 'OVERLOADED') return <Waiting error={error} />
  if (whole.data === null || byOutcome.data === null || overTime.data === null)
    return <Waiting error={error} />
  const { from, to, missing } = byOutcome.data
  const marks = history
    .filter(({ at }) => at >= from && at <= to)
    .slice(0, MARKS_MAX)
    .map(({ at, revision, message, changes }) => ({
      time: Date.parse(at) / 1_000,
      title: `Revision ${revision}: ${message ?? changesText(changes)}`,
      href: href(['history', String(revision)]),
    }))
  const shared = { marks, ...(onSelect && { onSelect }) }
  return (
    <>
      <Missing nodes={missing} />
      <Figures totals={whole.data} />
      <div class="charts">
        <Chart {...shared} {...outcomeChart(byOutcome.data, view)} />
        <Chart {...shared} {...latencyChart(overTime.data, view)} />
      </div>
    </>
  )
}

/** An open-ended view ends at the node's time, which may differ from the browser's. */
function viewEnd({ to }: Totals, view: View): number {
  return view.to === '' ? Date.parse(to) : Date.now()
}

function outcomeChart(totals: Totals, view: View): ChartProps {
  const steps = listSteps(totals, view.everySeconds, viewEnd(totals, view))
  const series = OUTCOMES.map(({ outcome, label, colour }) => ({
    label,
    colour,
    values: steps.map(({ rows, seconds }) => {
      const own = rows.filter((row) => row['outcome'] === outcome)
      return (60 * own.reduce((sum, { requests }) => sum + requests, 0)) / seconds
    }),
  })).filter(({ label, values }) => label !== 'Cancelled' || values.some((value) => value > 0))
  return {
    label: 'Requests per minute',
    times: steps.map(({ time }) => time),
    series,
    format: formatShort,
    isStacked: true,
  }
}

function latencyChart(totals: Totals, view: View): ChartProps {
  const steps = listSteps(totals, view.everySeconds, viewEnd(totals, view))
  const line = (label: 'p50' | 'p95', colour: 'muted' | 'accent') => ({
    label,
    colour,
    values: steps.map(({ rows }) => rows[0]?.[`${label}Ms`] ?? null),
  })
  return {
    label: 'Latency',
    times: steps.map(({ time }) => time),
    series: [line('p50', 'muted'), line('p95', 'accent')],
    format: formatMs,
  }
}

function Figures({ totals }: { readonly totals: Totals }) {
  const { requests = 0, errors = 0, p95Ms = 0, responseBytes = 0 } = totals.rows[0] ?? {}
  return (
    <p class="figures">
      <span>
        <strong>{formatShort(requests)}</strong> {requests === 1 ? 'request' : 'requests'}
      </span>{' '}
      <span>
        <strong class={errors === 0 ? '' : 'bad'}>{formatShare(errors, requests)}</strong> failed
      </span>{' '}
      <span>
        <strong>{requests === 0 ? '–' : formatMs(p95Ms)}</strong> p95 latency
      </span>{' '}
      <span>
        <strong>{formatBytes(responseBytes)}</strong> sent
      </span>
    </p>
  )
}

/** Warns that the records of some nodes are not included. Shows nothing if all responded. */
export function Missing({ nodes }: { readonly nodes: readonly string[] }) {
  if (nodes.length === 0) return null
  return (
    <Notice type="warning">
      Records on these nodes are missing, because they are not responding: {nodes.join(', ')}
    </Notice>
  )
}

/** Explains how to turn analytics on. */
export function AnalyticsOff() {
  return (
    <Notice type="info">
      Analytics is off. Start the nodes with <code>--analytics on</code> to see requests, errors and
      latency.
    </Notice>
  )
}
