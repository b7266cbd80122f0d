import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'

/** The height and the margins are the same as in chart.css. */
const HEIGHT_PX = 260
const AXIS_PX = 68
const RIGHT_PX = 16

/** A line, or one layer of stacked bars. */
export type Series = {
  readonly label: string
  /** One value for each time. Null leaves a gap. */
  readonly values: readonly (number | null)[]
  /** A colour of the theme. The numbered ones have no meaning. */
  readonly colour: 'accent' | 'good' | 'warning' | 'bad' | 'muted' | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8
}

/** A change of the config. `time` is in seconds since 1970. */
export type Mark = { readonly time: number; readonly title: string; readonly href: string }

/** All times are in seconds since 1970. */
export type ChartProps = {
  /** What the chart shows, such as `Requests per second`. */
  readonly label: string
  /** The ends of the time axis. */
  readonly range: { readonly from: number; readonly to: number }
  /** Ascending. */
  readonly times: readonly number[]
  readonly series: readonly Series[]
  /** Formats a value with its unit. */
  readonly format: (value: number) => string
  /** Called with the range that the user selected by dragging. */
  readonly onSelect?: (from: number, to: number) => void
  /** Draws the series as bars, each on top of the one before. Every bar starts at its time. */
  readonly isStacked?: boolean
  readonly marks?: readonly Mark[]
  /** Shades and labels the part of the chart before a time. */
  readonly band?: { readonly until: number; readonly label: string }
}

/** The index of the time at the pointer, and the pointer's distance from the nearer edge of the chart. */
export type Cursor = {
  readonly index: number
  readonly edge: 'left' | 'right'
  readonly edgePx: number
}

/** Draws a chart into an element, in its width, and in the colours of the theme. */
export class ChartCanvas {
  readonly #box: HTMLElement
  readonly #props: () => ChartProps
  readonly #onCursor: (cursor: Cursor | null) => void
  readonly #scheme = matchMedia('(prefers-color-scheme: dark)')
  readonly #observer = new ResizeObserver(() => this.#resize())
  #plot: uPlot | null = null
  /** The properties that require a new plot when they change. */
  #shape = ''

  constructor(
    box: HTMLElement,
    props: () => ChartProps,
    onCursor: (cursor: Cursor | null) => void,
  ) {
    this.#onCursor = onCursor
    this.#box = box
    this.#props = props
    this.#observer.observe(box)
    this.#scheme.addEventListener('change', this.#rebuild)
    this.update()
  }

  /** Draws the current properties. */
  update(): void {
    const { series } = this.#props()
    const shape = series.map(({ label, colour }) => `${label} ${colour}`).join()
    if (this.#plot === null || shape !== this.#shape) this.#rebuild()
    else this.#plot.setData(this.#data())
  }

  close(): void {
    this.#observer.disconnect()
    this.#scheme.removeEventListener('change', this.#rebuild)
    this.#plot?.destroy()
  }

  readonly #rebuild = (): void => {
    const { series, onSelect, isStacked = false } = this.#props()
    this.#shape = series.map(({ label, colour }) => `${label} ${colour}`).join()
    this.#plot?.destroy()
    const style = getComputedStyle(this.#box)
    const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim()
    const format = (value: number): string => this.#props().format(value)
    const axis = {
      stroke: colour('chart-text'),
      font: `12px ${style.fontFamily}`,
      grid: { stroke: colour('chart-grid'), width: 1 },
      ticks: { show: false },
    }
    const options: uPlot.Options = {
      width: this.#box.clientWidth,
      height: HEIGHT_PX,
      legend: { show: false },
      cursor: {
        y: false,
        ...(isStacked && {
          dataIdx: (plot, _series, nearest, time) => findBar(plot, nearest, time),
        }),
        points: { show: !isStacked },
        drag: { x: onSelect !== undefined, y: false, setScale: false },
      },
      padding: [10, RIGHT_PX, 0, 0],
      scales: {
        x: { range: () => [this.#props().range.from, this.#props().range.to] },
        y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
      },
      axes: [
        { ...axis, size: 28, space: 70, values: timeLabels },
        { ...axis, size: AXIS_PX, space: 40, values: (_plot, ticks) => ticks.map(format) },
      ],
      series: [
        {},
        ...series
          .toReversed()
          .map(({ colour: name }) =>
            (isStacked ? createBarSeries : createLineSeries)(colour(`chart-${name}`)),
          ),
      ],
      hooks: {
        setSelect: [(plot) => this.#select(plot)],
        setCursor: [(plot) => this.#onCursor(readCursor(plot))],
        drawClear: [(plot) => this.#shade(plot, colour('chart-band'))],
        draw: [(plot) => this.#labelBand(plot, colour('chart-text'), style.fontFamily)],
      },
    }
    this.#plot = new uPlot(options, this.#data(), this.#box)
  }

  #data(): uPlot.AlignedData {
    const { times, series, isStacked = false } = this.#props()
    const heights = series.map(({ values }, count) =>
      values.map((value, at) =>
        isStacked && value !== null
          ? series.slice(0, count).reduce((sum, below) => sum + (below.values[at] ?? 0), value)
          : value,
      ),
    )
    // The bars of a stack all start at zero, so the highest is drawn first.
    return [[...times], ...heights.toReversed()]
  }

  /** In the pixels of the canvas. */
  #bandWidth(plot: uPlot): number {
    const { band, range } = this.#props()
    const share = ((band?.until ?? range.from) - range.from) / (range.to - range.from)
    return plot.bbox.width * Math.max(0, Math.min(1, share))
  }

  #shade(plot: uPlot, colour: string): void {
    const { ctx, bbox } = plot
    ctx.save()
    ctx.fillStyle = colour
    ctx.fillRect(bbox.left, bbox.top, this.#bandWidth(plot), bbox.height)
    ctx.restore()
  }

  #labelBand(plot: uPlot, colour: string, fontFamily: string): void {
    const { ctx, bbox } = plot
    const label = this.#props().band?.label ?? ''
    const insetPx = 6 * devicePixelRatio
    ctx.save()
    ctx.font = `${12 * devicePixelRatio}px ${fontFamily}`
    ctx.fillStyle = colour
    ctx.textAlign = 'left'
    ctx.textBaseline = 'top'
    if (ctx.measureText(label).width + insetPx < this.#bandWidth(plot))
      ctx.fillText(label, bbox.left + insetPx, bbox.top + insetPx)
    ctx.restore()
  }

  #select(plot: uPlot): void {
    const { left, width } = plot.select
    if (width <= 0) return
    this.#props().onSelect?.(plot.posToVal(left, 'x'), plot.posToVal(left + width, 'x'))
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false)
  }

  #resize(): void {
    const width = this.#box.clientWidth
    if (this.#plot !== null && this.#plot.width !== width)
      this.#plot.setSize({ width, height: HEIGHT_PX })
  }
}

/** A bar starts at its time, so over its second half, the nearest time is that of the next bar. */
function findBar(plot: uPlot, nearest: number, time: number): number {
  return (plot.data[0][nearest] ?? 0) > time ? Math.max(0, nearest - 1) : nearest
}

function readCursor({ cursor, width }: uPlot): Cursor | null {
  const { left = -1, idxs } = cursor
  const index = idxs?.[1] ?? null
  if (index === null || left < 0) return null
  const leftPx = AXIS_PX + left
  return leftPx < width / 2
    ? { index, edge: 'left', edgePx: leftPx }
    : { index, edge: 'right', edgePx: width - leftPx }
}

const DAY_SECONDS = 86_400
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })
const TIME = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' })
const SECOND = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })

/** `14:05`, and the day instead of midnight. `step`: seconds between two labels. */
function timeLabels(
  _plot: uPlot,
  times: readonly number[],
  _axis: number,
  _space: number,
  step: number,
): string[] {
  return times.map((seconds) => {
    const time = new Date(seconds * 1_000)
    const isMidnight = time.getHours() === 0 && time.getMinutes() === 0 && time.getSeconds() === 0
    if (step >= DAY_SECONDS || isMidnight) return DAY.format(time)
    return (step < 60 ? SECOND : TIME).format(time)
  })
}

/** Values between two gaps. No line leads to them, so they need a point to be seen. */
function lonePoints(plot: uPlot, series: number): number[] {
  const values = plot.data[series] ?? []
  return [...values.keys()].filter(
    (at) =>
      (values[at] ?? null) !== null &&
      (values[at - 1] ?? null) === null &&
      (values[at + 1] ?? null) === null,
  )
}

function createLineSeries(stroke: string): uPlot.Series {
  return { stroke, width: 1.5, points: { show: true, size: 4, filter: lonePoints } }
}

function createBarSeries(fill: string): uPlot.Series {
  const paths = uPlot.paths.bars?.({ align: 1, size: [0.88, Infinity] })
  return { fill, stroke: fill, width: 0, points: { show: false }, ...(paths && { paths }) }
}
