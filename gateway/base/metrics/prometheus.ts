import { GRPC_STATUSES } from '#shared/records/grpc-status.ts'
import { allCounters, type Counter } from './counters.ts'
import { Lines, routeLabels } from './lines.ts'
import { pluginTimes } from './plugin-load.ts'
import { pluginLines } from './plugin-metrics.ts'
import { streamLines } from './stream-metrics.ts'
import {
  COUNTER_TABLES,
  ROUTE_SERIES,
  counterSlots,
  ROUTE_SLOT,
  SLOT,
  sumSlots,
  UPSTREAM_ERRORS,
  UPSTREAM_SERIES,
  UPSTREAM_SLOT,
  type MetricsMemory,
} from './slots.ts'
import { sumSeries } from './series.ts'

/** Values of the supervisor, in addition to the workers' counters. */
export type GatewayGauges = {
  readonly version: string
  readonly group: string
  readonly revision: number
  readonly swaps: number
  readonly workers: number
  readonly workerRestarts: number
  readonly routes: number
  readonly quarantined: number
  readonly alarms: number
  readonly isConnected: boolean
  /** Access records that could not be written. */
  readonly recordsLost: number
}

/** Returns the text of `GET /metrics` in the Prometheus exposition format 0.0.4. */
export function prometheusText(memory: MetricsMemory, gauges: GatewayGauges): string {
  const slots = sumSlots(memory)
  const at = (slot: number): number => slots[slot] ?? 0
  const lines = new Lines('raftway_gateway_')
  lines.family(
    'requests_total',
    'counter',
    'Requests by their outcome in their own protocol: 4xx is refused, 5xx is failed.',
  )
  lines.classes('requests_total', slots, SLOT.statusClass)
  lines.family('upstream_errors_total', 'counter', 'Failed attempts by code.')
  UPSTREAM_ERRORS.forEach((code, i) => {
    lines.value('upstream_errors_total', { code }, at(SLOT.upstreamErrors + i))
  })
  const durations = 'From the head of a request to the end of its response.'
  lines.family('request_duration_seconds', 'histogram', durations)
  lines.histogram('request_duration_seconds', slots, SLOT.duration)
  const firstBytes = 'From sending the request to a target to the head of its response.'
  lines.family('upstream_first_byte_seconds', 'histogram', firstBytes)
  lines.histogram('upstream_first_byte_seconds', slots, SLOT.firstByte)
  const full = 'Counts that were merged with others or dropped because a counter table was full.'
  lines.family('counters_full_total', 'counter', full)
  COUNTER_TABLES.forEach((table, i) => {
    lines.value('counters_full_total', { table }, at(SLOT.noRoom + i))
  })
  const lost: Partial<Record<Counter, number>> = { recordsDropped: gauges.recordsLost }
  for (const [counter, [name, help]] of allCounters()) {
    lines.single(name, 'counter', help, at(counterSlots()[counter]) + (lost[counter] ?? 0))
  }
  lines.single('config_swaps_total', 'counter', 'Routing tables put into use.', gauges.swaps)
  const restarts = 'Workers that died and were replaced.'
  lines.single('worker_restarts_total', 'counter', restarts, gauges.workerRestarts)
  levelLines(lines, gauges, { clients: at(SLOT.clients), active: at(SLOT.active) })
  if (memory.level === 'full') {
    seriesLines(memory, lines)
    streamLines(memory, lines)
    pluginTimeLines(memory, lines)
  }
  pluginLines(memory, lines)
  return lines.text()
}

/** Adds the gauges. */
function levelLines(
  lines: Lines,
  gauges: GatewayGauges,
  { clients, active }: { readonly clients: number; readonly active: number },
): void {
  const levels = [
    ['client_connections', 'Open client connections.', clients],
    ['active_requests', 'Requests in flight.', active],
    ['config_revision', 'Revision that every worker serves.', gauges.revision],
    ['workers', 'Workers that accept connections.', gauges.workers],
    ['routes', 'Active routes.', gauges.routes],
    ['quarantined', 'Definitions that cannot be used here.', gauges.quarantined],
    ['alarms', 'Alarms that this gateway has raised.', gauges.alarms],
    ['control_plane_connected', 'Whether a node is being watched.', gauges.isConnected ? 1 : 0],
  ] as const
  for (const [name, help, value] of levels) lines.single(name, 'gauge', help, value)
  lines.family('info', 'gauge', 'Always 1; the group and the version are labels.')
  lines.value('info', { group: gauges.group, version: gauges.version }, 1)
}

/** Adds the metrics by route and by upstream. Omits series that have counted nothing. */
function seriesLines(memory: MetricsMemory, lines: Lines): void {
  const routes = [...sumSeries(memory.routes, ROUTE_SERIES)].filter(hasCounted)
  lines.family('route_requests_total', 'counter', 'Requests by route and outcome.')
  for (const [route, values] of routes) {
    lines.classes('route_requests_total', values, ROUTE_SLOT.statusClass, routeLabels(route))
  }
  lines.family('route_grpc_calls_total', 'counter', 'Calls by route and gRPC status.')
  for (const [route, values] of routes) {
    for (const status of GRPC_STATUSES.keys()) {
      const count = values[ROUTE_SLOT.grpcStatus + status] ?? 0
      if (count === 0) continue
      const labels = { ...routeLabels(route), grpc_status: String(status) }
      lines.value('route_grpc_calls_total', labels, count)
    }
  }
  lines.family('route_request_bytes_total', 'counter', 'Body bytes from clients, by route.')
  for (const [route, values] of routes) {
    const bytes = values[ROUTE_SLOT.requestBytes] ?? 0
    lines.value('route_request_bytes_total', routeLabels(route), bytes)
  }
  lines.family('route_response_bytes_total', 'counter', 'Body bytes to clients, by route.')
  for (const [route, values] of routes) {
    const bytes = values[ROUTE_SLOT.responseBytes] ?? 0
    lines.value('route_response_bytes_total', routeLabels(route), bytes)
  }
  const durations = 'From the head of a request to the end of its response, by route.'
  lines.family('route_request_duration_seconds', 'histogram', durations)
  for (const [route, values] of routes) {
    const labels = routeLabels(route)
    lines.histogram('route_request_duration_seconds', values, ROUTE_SLOT.duration, labels)
  }
  const ambiguous =
    'Requests whose path a target could read as that of this route, which is stricter.'
  lines.family('route_ambiguous_paths_total', 'counter', ambiguous)
  for (const [route, values] of routes) {
    const count = values[ROUTE_SLOT.ambiguousPaths] ?? 0
    if (count > 0) lines.value('route_ambiguous_paths_total', routeLabels(route), count)
  }
  upstreamLines(memory, lines)
}

function pluginTimeLines(memory: MetricsMemory, lines: Lines): void {
  lines.family('plugin_seconds_total', 'counter', 'Time that plugins have run, by API and plugin.')
  for (const { api, plugin, ms } of pluginTimes(memory))
    lines.value('plugin_seconds_total', { api, plugin }, ms / 1_000)
}

function upstreamLines(memory: MetricsMemory, lines: Lines): void {
  const upstreams = [...sumSeries(memory.upstreams, UPSTREAM_SERIES)].filter(hasCounted)
  lines.family(
    'upstream_answers_total',
    'counter',
    'Responses from targets, by upstream and class.',
  )
  for (const [upstream, values] of upstreams) {
    for (let digit = 1; digit <= 5; digit++) {
      const responses = values[UPSTREAM_SLOT.statusClass + digit] ?? 0
      lines.value('upstream_answers_total', { upstream, class: `${digit}xx` }, responses)
    }
  }
  const failures = 'Failed attempts by upstream and code.'
  lines.family('upstream_failures_total', 'counter', failures)
  for (const [upstream, values] of upstreams) {
    UPSTREAM_ERRORS.forEach((code, i) => {
      const count = values[UPSTREAM_SLOT.errors + i] ?? 0
      lines.value('upstream_failures_total', { upstream, code }, count)
    })
  }
  const firstBytes = 'From sending the request to a target to its response headers, by upstream.'
  lines.family('upstream_answer_seconds', 'histogram', firstBytes)
  for (const [upstream, values] of upstreams) {
    lines.histogram('upstream_answer_seconds', values, UPSTREAM_SLOT.firstByte, { upstream })
  }
}

function hasCounted([, values]: readonly [string, Float64Array]): boolean {
  return values.some((value) => value !== 0)
}
