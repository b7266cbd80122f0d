import { lazy } from '#shared/base/lazy.ts'
import type { PluginFacts, PluginMetric } from '#shared/registry/plugin.ts'
import { declaredIn, isText, type SectionEntry } from '#shared/registry/sections.ts'
import { allCounters } from './counters.ts'
import { routeLabels, type Lines } from './lines.ts'
import { OTHER, SERIES_NAME_BYTES_MAX, SeriesTable, sumSeries, type SeriesShape } from './series.ts'
import { add, bucketOffset, HISTOGRAM, type MetricsMemory } from './slots.ts'

/**
 * Series of a plugin's metric with `text` or `route` labels in one worker, such as combinations of route, MCP method and tool.
 * The rest are counted as `other`.
 * @limit Access records and metrics
 */
const PLUGIN_SERIES_MAX = 500
/** Combinations of the listed label values of a plugin's metric. @limit Access records and metrics */
const PLUGIN_LABEL_COMBINATIONS_MAX = 256

/** The names of the gateway's own metrics, besides those in `allCounters`. A test compares this with the reference page. */
export const RESERVED_NAMES =
  /^((upstream|route|stream|target|config|worker|plugin|mirrors)_|(requests|request_duration|counters_full|(un)?delivered_records|unrecorded_requests)_(total|seconds)$)/

/** The handles for the metrics of a plugin. */
export type MetricHandles<Own extends Pick<PluginFacts, 'metrics'>> = HandlesOf<
  NonNullable<Own['metrics']>
>

type HandlesOf<Metrics> = {
  readonly [Key in keyof Metrics]: Metrics[Key] extends { type: 'counter' }
    ? { add(amount: number, ...labels: LabelsOf<Metrics[Key]>): void }
    : { observe(ms: number, ...labels: LabelsOf<Metrics[Key]>): void }
}

type LabelsOf<Metric> = Metric extends { labels: infer All }
  ? [{ readonly [Name in keyof All]: All[Name] extends readonly (infer One)[] ? One : string }]
  : []

type Labels = Readonly<Record<string, string>>

/** How a metric is stored: the values of its open labels name a series, which has slots for each combination of listed values. */
type Layout = PluginMetric & {
  readonly open: readonly string[]
  readonly listed: readonly (readonly [label: string, values: readonly string[]])[]
  /** Slots of one combination. */
  readonly width: number
  readonly shape: SeriesShape
}

/** The metrics of all plugins. */
export const pluginMetrics = lazy((): readonly Layout[] =>
  declaredIn('metrics', findFault).map(({ spec }) => computeLayout(spec)),
)

/** Line breaks separate the values of open labels in the name of a series. Except for routes, the values are printable ASCII. */
const PLAIN = /^[!-~]*$/
const ONE_LINE = /^.*$/

/** One metric of a plugin, in one worker. */
export class MetricHandle {
  readonly #layout: Layout
  /** Null: the metrics level excludes this metric. */
  readonly #series: SeriesTable | null

  constructor(layout: Layout, memory: MetricsMemory, worker: number) {
    const { name, open, listed, shape } = layout
    const isOn = memory.level === 'full' || (open.length === 0 && memory.level !== 'off')
    const buffer = isOn || open.length + listed.length === 0 ? memory.plugins[name] : undefined
    this.#layout = layout
    this.#series = buffer === undefined ? null : new SeriesTable(buffer, worker, shape)
  }

  /** Adds to a counter. Throws for an invalid amount or label. */
  add(amount: number, labels?: Labels): void {
    if (this.#series !== null)
      add(this.#series.values, this.#slot('counter', amount, labels), amount)
  }

  /** Adds a duration to a histogram. Throws for an invalid duration or label. */
  observe(ms: number, labels?: Labels): void {
    if (this.#series === null) return
    const slot = this.#slot('histogram', ms, labels)
    add(this.#series.values, slot, ms)
    add(this.#series.values, slot + bucketOffset(ms), 1)
  }

  /** Drops the series of routes that were deleted some time ago. */
  prune(hasRoute: (name: string) => boolean): void {
    const { open, labels } = this.#layout
    const at = open.findIndex((label) => labels?.[label] === 'route')
    if (at !== -1) this.#series?.prune((series) => hasRoute(series.split('\n')[at] ?? ''))
  }

  #slot(usedAs: PluginMetric['type'], value: number, labels: Labels | undefined): number {
    const { name, type, labels: kinds, open, listed, width } = this.#layout
    if (usedAs !== type) throw new TypeError(`${name} is a ${type}`)
    if (!Number.isFinite(value) || value < 0) throw new TypeError(`${name} cannot add ${value}`)
    let combination = 0
    for (const [label, values] of listed) {
      const at = values.indexOf(labels?.[label] ?? '')
      if (at === -1) throw new TypeError(`${label} of ${name} must be one of ${values.join(', ')}`)
      combination = combination * values.length + at
    }
    if (open.length === 0) return combination * width
    let series = ''
    for (const label of open) {
      const text = labels?.[label] ?? ''
      const allowed = kinds?.[label] === 'route' ? ONE_LINE : PLAIN
      const fits = series.length + text.length <= SERIES_NAME_BYTES_MAX && allowed.test(text)
      series += `${fits ? text : OTHER}\n`
    }
    return (this.#series?.place(series.slice(0, -1)) ?? 0) + combination * width
  }
}

/** Adds the metrics of all plugins. Omits series with open labels that have counted nothing. */
export function pluginLines(memory: MetricsMemory, lines: Lines): void {
  for (const { name, type, help, labels, open, listed, width, shape } of pluginMetrics()) {
    const buffer = memory.plugins[name]
    if (buffer === undefined || (open.length > 0 && memory.level !== 'full')) continue
    lines.family(name, type, help)
    const combinations = listed.reduce<readonly Labels[]>(
      (all, [label, values]) =>
        all.flatMap((one) => values.map((value) => ({ ...one, [label]: value }))),
      [{}],
    )
    for (const [series, values] of sumSeries(buffer, shape)) {
      if (open.length > 0 && values.every((value) => value === 0)) continue
      const texts = series.split('\n')
      const common: Record<string, string> = {}
      for (const [at, label] of open.entries()) {
        const text = texts[at] ?? OTHER
        if (labels?.[label] === 'route') common['api'] = routeLabels(text).api
        common[label] = text
      }
      for (const [at, combination] of combinations.entries()) {
        const all = { ...common, ...combination }
        if (type === 'counter') lines.value(name, all, values[at] ?? 0)
        else lines.histogram(name, values, at * width, all)
      }
    }
  }
}

function computeLayout(metric: PluginMetric): Layout {
  const labels = Object.entries(metric.labels ?? {})
  const open = labels.flatMap(([label, values]) => (typeof values === 'string' ? [label] : []))
  const listed = labels.flatMap(([label, values]) =>
    typeof values === 'string' ? [] : [[label, values] as const],
  )
  const width = metric.type === 'counter' ? 1 : HISTOGRAM
  const slots = listed.reduce((product, [, values]) => product * values.length, width)
  const seriesMax = open.length === 0 ? 1 : PLUGIN_SERIES_MAX
  return { ...metric, open, listed, width, shape: { seriesMax, slots } }
}

function findFault(
  { spec }: SectionEntry<'metrics'>,
  earlier: readonly SectionEntry<'metrics'>[],
): string | null {
  const { type, name, help, labels = {} } = spec
  if (!isText(type, /^(counter|histogram)$/)) return 'type must be counter or histogram'
  const suffix = type === 'counter' ? '_total' : '_seconds'
  if (!isText(name, new RegExp(`^[a-z][a-z0-9_]*${suffix}$`))) {
    return `name must be in snake_case, and end in ${suffix}`
  }
  if (
    RESERVED_NAMES.test(name) ||
    allCounters()
      .values()
      .some(([each]) => each === name)
  ) {
    return `Raftway reserves the name ${name}; start it with the name of the plugin`
  }
  const other = earlier.find((each) => each.spec.name === name)
  if (other !== undefined) return `the plugin "${other.plugin}" uses the name ${name}`
  if (!isText(help, /^[^\\\n]+$/)) return 'help must be one line of text, without backslashes'
  for (const [label, values] of Object.entries(labels)) {
    const isTaken = label === 'le' || (label === 'api' && Object.values(labels).includes('route'))
    if (isTaken || !/^[a-z][a-z0-9_]*$/.test(label)) return `a label cannot be named "${label}"`
    const isList = Array.isArray(values) && values.every((value) => isText(value))
    if (
      isList
        ? values.length === 0 || new Set(values).size < values.length
        : !isText(values, /^(text|route)$/)
    ) {
      return `labels.${label} must be a list of different strings, "text" or "route"`
    }
  }
  const { shape, width } = computeLayout(spec)
  return shape.slots / width > PLUGIN_LABEL_COMBINATIONS_MAX
    ? `the labels may have ${PLUGIN_LABEL_COMBINATIONS_MAX} combinations (PLUGIN_LABEL_COMBINATIONS_MAX)`
    : null
}
