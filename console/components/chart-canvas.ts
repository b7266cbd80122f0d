import uPlot from 'uplot'
import 'uplot/dist/uPlot.min.css'
import { formatTime } from './format.ts'

/** Theme colours that work in light and dark mode. */
type SeriesColour = 'accent' | 'good' | 'warning' | 'bad' | 'muted'

type Series = {
  readonly label: string
  /** One value for each time. Null leaves a gap. */
  readonly values: readonly (number | null)[]
  readonly colour: SeriesColour
}

export type ChartProps = {
  /** What the chart shows, such as `Requests per second`. */
  readonly label: string
  /** Seconds since 1970, ascending. */
  readonly times: readonly number[]
  readonly series: readonly Series[]
  readonly format: (value: number) => string
  /** Called with the range that the user selected by dragging, in seconds since 1970. */
  readonly onSelect?: (from: number, to: number) => void
  readonly heightPx?: number
  /** Draws the series as bars, each on top of the one before. Every bar starts at its time. */
  readonly isStacked?: boolean
  /** Events, such as changes of the config. `time` is in seconds since 1970. */
  readonly marks?: readonly {
    readonly time: number
    readonly title: string
    readonly href: string
  }[]
}

/** Draws a chart into an element, in its width, and in the colours of the theme. */
export class ChartCanvas {
  readonly #box: HTMLElement
  readonly #props: () => ChartProps
  readonly #scheme = matchMedia('(prefers-color-scheme: dark)')
  readonly #observer = new ResizeObserver(() => this.#resize())
  #plot: uPlot | null = null
  /** The properties that require a new plot when they change. */
  #shape = ''

  constructor(box: HTMLElement, props: () => ChartProps) {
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
    const { series, onSelect, heightPx = 160, isStacked = false } = this.#props()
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
      height: heightPx,
      legend: { show: series.length > 1 },
      cursor: {
        y: false,
        points: { show: !isStacked },
        drag: { x: onSelect !== undefined, y: false, setScale: false },
      },
      padding: [10, 12, 0, 0],
      scales: {
        x: { range: (_plot, min, max) => [min, max + (isStacked ? this.#step() : 0)] },
        y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : 1] },
      },
      axes: [
        { ...axis, size: 28, values: timeLabels },
        { ...axis, size: 56, values: (_plot, ticks) => ticks.map(format) },
      ],
      series: [
        {
          value: (_plot, time) => (time === null ? '' : formatTime(time * 1_000)),
        },
        ...inDrawingOrder(series, this.#props()).map(({ label, colour: name }) => ({
          label,
          ...(isStacked
            ? createBarSeries(colour(`chart-${name}`))
            : createLineSeries(colour(`chart-${name}`))),
          value: (_plot: uPlot, _value: unknown, _series: number, at: number | null) => {
            const own =
              this.#props().series.find((each) => each.label === label)?.values[at ?? -1] ?? null
            return own === null ? '' : format(own)
          },
        })),
      ],
      hooks: { setSelect: [(plot) => this.#select(plot)], draw: [(plot) => this.#mark(plot)] },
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
    return [[...times], ...inDrawingOrder(heights, this.#props())]
  }

  #step(): number {
    const [first = 0, second = first] = this.#props().times
    return second - first
  }

  #mark(plot: uPlot): void {
    for (const old of plot.over.querySelectorAll('.chart-mark')) old.remove()
    for (const { time, title, href } of this.#props().marks ?? []) {
      const left = plot.valToPos(time, 'x')
      if (left < 0) continue
      const [line, dot] = [document.createElement('div'), document.createElement('span')]
      line.className = 'chart-mark'
      line.style.left = `${Math.min(left, plot.over.clientWidth)}px`
      dot.title = title
      dot.addEventListener('click', () => location.assign(href))
      line.append(dot)
      plot.over.append(line)
    }
  }

  #select(plot: uPlot): void {
    const { left, width } = plot.select
    if (width <= 0) return
    this.#props().onSelect?.(plot.posToVal(left, 'x'), plot.posToVal(left + width, 'x'))
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false)
  }

  #resize(): void {
    const { heightPx = 160 } = this.#props()
    const width = this.#box.clientWidth
    if (this.#plot !== null && this.#plot.width !== width)
      this.#plot.setSize({ width, height: heightPx })
  }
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

/** The bars of a stack all start at zero, so the highest is drawn first. */
function inDrawingOrder<T>(list: readonly T[], { isStacked = false }: ChartProps): readonly T[] {
  return isStacked ? list.toReversed() : list
}

function createLineSeries(stroke: string): uPlot.Series {
  return { stroke, width: 1.5, points: { show: true, size: 4, filter: lonePoints } }
}

function createBarSeries(fill: string): uPlot.Series {
  const paths = uPlot.paths.bars?.({ align: 1, size: [0.8, Infinity] })
  return { fill, stroke: fill, width: 0, points: { show: false }, ...(paths && { paths }) }
}
