/** One chart or number. `queries` maps the legend to an expression of Prometheus. */
export type Panel = {
  readonly title: string
  readonly about: string
  readonly unit?: string
  /** Widths are in columns, 24 to a row. Default: 8 for charts, 4 for numbers. */
  readonly width?: number
  readonly isNumber?: true
  /** A number turns red at or above `from`, or under `below`. */
  readonly alarm?: { readonly from: number } | { readonly below: number }
  readonly queries: Readonly<Record<string, string>>
}

/** `metric` may have a selector that uses earlier variables. */
export type Variable = { readonly name: string; readonly metric: string }

export type Dashboard = {
  readonly title: string
  readonly about: string
  readonly variables: readonly Variable[]
  /** Panels by the heading of their row. */
  readonly rows: Readonly<Record<string, readonly Panel[]>>
}

/** The per-second rate of a counter, summed by these labels. */
export function rate(metric: string, filter: string, by: string): string {
  return `sum by (${by}) (rate(${metric}{${filter}}[$__rate_interval]))`
}

/** The per-second rate of a counter of gateways, summed by their group. */
export function rateByGroup(metric: string, filter: string): string {
  const group = 'on (job, instance) group_left (group) raftway_gateway_info'
  return `sum by (group) (rate(${metric}{${filter}}[$__rate_interval]) * ${group})`
}

/** A percentile of a histogram, by these labels. */
export function quantile(q: number, histogram: string, filter: string, by = ''): string {
  const buckets = rate(`${histogram}_bucket`, filter, by === '' ? 'le' : `le, ${by}`)
  return `histogram_quantile(${q}, ${buckets})`
}

/** Three percentile lines, starting with the median. */
export function latencies(histogram: string, filter: string): Readonly<Record<string, string>> {
  return {
    p50: quantile(0.5, histogram, filter),
    p95: quantile(0.95, histogram, filter),
    p99: quantile(0.99, histogram, filter),
  }
}

/** The share of responses that are 5xx. */
export function errorShare(requests: string, filter: string, by: string): string {
  const failed = rate(requests, `${filter},class="5xx"`, by)
  return `${failed} / ${rate(requests, filter, by)}`
}
