import { useEffect, useRef, useState } from 'preact/hooks'
import type { ChartCanvas, ChartProps, Cursor, Series } from './chart-canvas.ts'
import { Marks } from './chart-marks.tsx'
import './chart.css'
import { formatTime } from './format.ts'

/** Lines or stacked bars over time, with a tooltip and a legend. The code that draws them is loaded with the first chart. */
export function Chart(props: ChartProps) {
  const { label, format, range, marks = [], band } = props
  const [selected, setSelected] = useState<string | null>(null)
  const [cursor, setCursor] = useState<Cursor | null>(null)
  const alone = props.series.filter((each) => each.label === selected)
  const series = alone.length > 0 ? alone : props.series
  const box = useRef<HTMLDivElement>(null)
  const canvas = useRef<ChartCanvas | null>(null)
  const latest = useRef(props)
  latest.current = { ...props, series }
  useEffect(() => {
    let isGone = false
    const draw = async (): Promise<void> => {
      const { ChartCanvas } = await import('./chart-canvas.ts')
      if (isGone || box.current === null) return
      canvas.current = new ChartCanvas(box.current, () => latest.current, setCursor)
    }
    void draw()
    return () => {
      isGone = true
      canvas.current?.close()
      canvas.current = null
    }
  }, [])
  useEffect(() => canvas.current?.update(), [props, selected])
  const summary = series.map(({ label: name, values }) => {
    const known = values.filter((value) => value !== null)
    if (known.length === 0) return `${name}: no values`
    return `${name}: latest ${format(known.at(-1) ?? 0)}, highest ${format(Math.max(...known))}`
  })
  const description = [label, ...summary, ...marks.map(({ title }) => title), band?.label]
  return (
    <figure class="chart">
      <figcaption>{label}</figcaption>
      <div class="chart-plot">
        <div ref={box} role="img" aria-label={description.filter(Boolean).join('. ')} />
        {series.length === 0 ? <p class="chart-empty">None in this period</p> : null}
        {cursor === null ? null : <Tooltip chart={latest.current} cursor={cursor} />}
      </div>
      {marks.length === 0 ? null : <Marks marks={marks} range={range} />}
      <ul class="chart-legend" aria-label={`Legend of ${label}`}>
        {props.series.map((each) => (
          <li key={each.label}>
            <button
              type="button"
              class={series.includes(each) ? 'plain' : 'plain dimmed'}
              title={alone.includes(each) ? 'Show all series' : `Show only ${each.label}`}
              aria-label={`Show only ${each.label}`}
              aria-pressed={alone.includes(each)}
              onClick={() => setSelected(alone.includes(each) ? null : each.label)}
            >
              <SeriesName {...each} />
            </button>
          </li>
        ))}
      </ul>
    </figure>
  )
}

function SeriesName({ label, colour }: Series) {
  return (
    <>
      <span class="chart-swatch" style={{ background: `var(--chart-${colour})` }} />
      <span class="chart-name">{label}</span>
    </>
  )
}

/** The values at the pointer, the highest first. It stays in the half of the chart that the pointer is not in. */
function Tooltip({ chart, cursor }: { readonly chart: ChartProps; readonly cursor: Cursor }) {
  const { times, series, format, band, isStacked = false } = chart
  const time = times[cursor.index]
  const rows = series
    .map((each) => ({ ...each, value: each.values[cursor.index] ?? null }))
    .flatMap(({ value, ...each }) =>
      value === null || (isStacked && value === 0) ? [] : { ...each, value },
    )
    .toSorted((a, b) => b.value - a.value)
  if (time === undefined) return null
  const offset = `min(${cursor.edgePx + 12}px, 100% - var(--tooltip-width))`
  return (
    <div class="chart-tooltip" role="tooltip" style={{ [cursor.edge]: offset }}>
      <strong>{formatTime(time * 1_000)}</strong>
      {band !== undefined && time < band.until ? <p class="muted">{band.label}</p> : null}
      {rows.map((row) => (
        <p key={row.label}>
          <SeriesName {...row} /> <b>{format(row.value)}</b>
        </p>
      ))}
      {isStacked && series.length > 1 ? (
        <p class="chart-total">
          Total <b>{format(rows.reduce((sum, { value }) => sum + value, 0))}</b>
        </p>
      ) : null}
    </div>
  )
}
