import { Chart } from '#extensions/console/web/components/chart.tsx'
import type { ChartProps } from '#extensions/console/web/components/chart-canvas.ts'
import { formatBytes, formatMs, formatShort } from '#extensions/console/web/components/format.ts'
import { ErrorRate } from '#extensions/console/web/components/error-rate.tsx'
import { Notice, Waiting } from '#extensions/console/web/components/notice.tsx'
import { useApi } from '#extensions/console/web/shell/api.ts'
import type { Totals } from '../contracts.ts'
import './analytics.css'
import { GROUP_COLOURS, listGroups, listRates } from './series.ts'
import { useMarks } from './use-marks.ts'
import { callQuery, fieldLabel, listSteps, type Step, type View } from './view.ts'

const REFRESH_MS = 5_000
const SAMPLE = 'Sample history'

type ChartsProps = Pick<ChartProps, 'onSelect'> & {
  readonly view: View
  /** Draws a series for each of the largest groups of the view. */
  readonly isGrouped?: boolean
}

/** What differs between the charts of a view. */
type Content = Pick<ChartProps, 'label' | 'series' | 'format' | 'isStacked'>

/** The totals of a view, and charts of its requests and its latency. Relevant config changes are marked below them. */
export function Charts({ view, onSelect, isGrouped = false }: ChartsProps) {
  const { by, everySeconds } = view
  const path = `v1/analytics?${callQuery(view)}`
  const stepped = `${path}&every=${everySeconds}`
  const refresh = view.to === '' ? { everyMs: REFRESH_MS } : {}
  const whole = useApi<Totals>(path, refresh)
  const byOutcome = useApi<Totals>(`${stepped}&by=outcome`, refresh)
  const overTime = useApi<Totals>(stepped, refresh)
  const byGroup = useApi<Totals>(
    isGrouped ? `${stepped}&by=${by}&limit=${GROUP_COLOURS.length}` : null,
    refresh,
  )
  const consumers = byGroup.data?.rows.flatMap(({ consumer }) => (consumer ? String(consumer) : []))
  const marks = useMarks(view, byOutcome.data, [...new Set(consumers)])
  const error = whole.error ?? byOutcome.error ?? overTime.error ?? byGroup.error
  if (error?.code === 'ANALYTICS_OFF') return <AnalyticsOff />
  // Old figures would look current.
  if (error?.code === 'OVERLOADED') return <Waiting error={error} />
  if (whole.data === null || byOutcome.data === null || overTime.data === null)
    return <Waiting error={error} />
  const totals = byOutcome.data
  // An open-ended view ends at the node's time, which may differ from the browser's.
  const endMs = view.to === '' ? Date.parse(totals.to) : Date.now()
  // All charts have the same steps, although their calls were made at different times.
  const stepsOf = ({ rows }: Totals) => listSteps({ ...totals, rows }, everySeconds, endMs)
  const [outcomes, all] = [stepsOf(totals), stepsOf(overTime.data)]
  const contents =
    byGroup.data === null
      ? [outcomeChart(outcomes), latencyChart(all)]
      : [
          ...groupCharts(view, { steps: stepsOf(byGroup.data), all, more: byGroup.data.more }),
          by === 'outcome' ? latencyChart(all) : outcomeChart(outcomes),
        ]
  const shared = { ...buildTimeAxis(totals, outcomes, view), marks, ...(onSelect && { onSelect }) }
  return (
    <>
      <Missing nodes={totals.missing} />
      <Figures totals={whole.data} hasSample={shared.band !== undefined} />
      {isGrouped && byGroup.data === null ? (
        <Waiting error={error} />
      ) : (
        <div class="charts">
          {contents.map((content) => (
            <Chart key={content.label} {...shared} {...content} />
          ))}
        </div>
      )}
    </>
  )
}

/** The axis spans the view, and the whole of its first and last bars. */
function buildTimeAxis(totals: Totals, steps: readonly Step[], { everySeconds }: View) {
  const times = steps.map(({ time }) => time)
  const from = Math.min(Date.parse(totals.from) / 1_000, ...times)
  const to = Math.max(Date.parse(totals.to) / 1_000, (times.at(-1) ?? 0) + everySeconds)
  const until = findSampleEnd(totals)
  return { times, range: { from, to }, ...(until !== null && { band: { until, label: SAMPLE } }) }
}

/** When the demo's sample history ends, in seconds since 1970. Null if the rows, which have times, include none of it. */
function findSampleEnd({ sampleUntil = '', rows }: Totals): number | null {
  return rows.some(({ time = '' }) => time < sampleUntil) ? Date.parse(sampleUntil) / 1_000 : null
}

const RATES = { format: (rate: number) => `${formatShort(rate)}/min`, isStacked: true }

function outcomeChart(steps: readonly Step[]): Content {
  const series = listRates(steps, listGroups(steps, 'outcome'), 'requests')
  return { label: 'Requests per minute by outcome', series, ...RATES }
}

function latencyChart(steps: readonly Step[]): Content {
  const line = (label: 'p50' | 'p95' | 'p99', colour: 1 | 3 | 4) => ({
    label,
    colour,
    values: steps.map(({ rows }) => rows[0]?.[`${label}Ms`] ?? null),
  })
  return {
    label: 'Latency',
    series: [line('p50', 3), line('p95', 1), line('p99', 4)],
    format: formatMs,
  }
}

type GroupedSteps = Pick<Totals, 'more'> & Readonly<Record<'steps' | 'all', readonly Step[]>>

function groupCharts(view: View, { steps, all, more }: GroupedSteps): readonly Content[] {
  const title = fieldLabel(view.by, view).replace(/^[A-Z](?=[a-z])/, (first) => first.toLowerCase())
  const groups = listGroups(steps, view.by)
  const totals = more ? all.map(({ rows }) => rows[0]) : null
  // Percentiles cannot be subtracted, so the remainder has no latency of its own.
  const overall =
    totals === null ? [] : [{ label: '(all)', colour: 'muted', rows: totals } as const]
  const latencies = [...groups, ...overall].map(({ label, colour, rows }) => ({
    label,
    colour,
    values: rows.map((row) => row?.p95Ms ?? null),
  }))
  const failures = listRates(steps, groups, 'errors', totals).filter(({ values }) =>
    values.some((value) => value !== 0),
  )
  return [
    {
      label: `Requests per minute by ${title}`,
      series: listRates(steps, groups, 'requests', totals),
      ...RATES,
    },
    { label: `p95 latency by ${title}`, series: latencies, format: formatMs },
    { label: `Failures per minute by ${title}`, series: failures, ...RATES },
  ]
}

function Figures({ totals, hasSample }: { readonly totals: Totals; readonly hasSample: boolean }) {
  const { requests = 0, errors = 0, p95Ms = 0, responseBytes = 0 } = totals.rows[0] ?? {}
  return (
    <p class="figures">
      <span>
        <strong>{formatShort(requests)}</strong> {requests === 1 ? 'request' : 'requests'}
      </span>{' '}
      <span>
        <strong>
          <ErrorRate {...{ errors, requests }} />
        </strong>{' '}
        failed
      </span>{' '}
      <span>
        <strong>{requests === 0 ? '–' : formatMs(p95Ms)}</strong> p95 latency
      </span>{' '}
      <span>
        <strong>{formatBytes(responseBytes)}</strong> sent
      </span>{' '}
      {hasSample ? <span class="badge warning sample">Includes sample history</span> : null}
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
