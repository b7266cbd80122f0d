import { COUNTER_NAMES, COUNTERS, type Counter } from './counters.ts'
import { Lines } from './lines.ts'
import { pluginLines } from './plugin-metrics.ts'
import { seriesLines } from './series-text.ts'
import { streamLines } from './stream-metrics.ts'
import { COUNTER_TABLES, SLOT, sumSlots, UPSTREAM_ERRORS, type MetricsMemory } from './slots.ts'

/** Values of the supervisor, in addition to the workers' counters. */
export type GatewayGauges = {
  readonly version: string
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
  lines.family('requests_total', 'counter', 'Requests by the class of their response.')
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
  for (const counter of COUNTER_NAMES) {
    const [name, help] = COUNTERS[counter]
    lines.single(name, 'counter', help, at(SLOT[counter]) + (lost[counter] ?? 0))
  }
  lines.single('config_swaps_total', 'counter', 'Routing tables put into use.', gauges.swaps)
  const restarts = 'Workers that died and were replaced.'
  lines.single('worker_restarts_total', 'counter', restarts, gauges.workerRestarts)
  levelLines(lines, gauges, { clients: at(SLOT.clients), active: at(SLOT.active) })
  if (memory.level === 'full') {
    seriesLines(memory, lines)
    streamLines(memory, lines)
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
  lines.family('info', 'gauge', 'Always 1; the version is in the label.')
  lines.value('info', { version: gauges.version }, 1)
}
