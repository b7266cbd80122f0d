import { routeLabels, type Lines } from './lines.ts'
import { sumSeries } from './series.ts'
import {
  ROUTE_SERIES,
  ROUTE_SLOT,
  UPSTREAM_ERRORS,
  UPSTREAM_SERIES,
  UPSTREAM_SLOT,
  type MetricsMemory,
} from './slots.ts'

/** Adds the metrics by route and by upstream. Omits series that have counted nothing. */
export function seriesLines(memory: MetricsMemory, lines: Lines): void {
  const routes = [...sumSeries(memory.routes, ROUTE_SERIES)].filter(hasCounted)
  lines.family('route_requests_total', 'counter', 'Requests by route and class of their response.')
  for (const [route, values] of routes) {
    lines.classes('route_requests_total', values, ROUTE_SLOT.statusClass, routeLabels(route))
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

function upstreamLines(memory: MetricsMemory, lines: Lines): void {
  const upstreams = [...sumSeries(memory.upstreams, UPSTREAM_SERIES)].filter(hasCounted)
  lines.family(
    'upstream_answers_total',
    'counter',
    'Responses from targets, by upstream and class.',
  )
  for (const [upstream, values] of upstreams) {
    for (let digit = 1; digit <= 5; digit++) {
      const answers = values[UPSTREAM_SLOT.statusClass + digit] ?? 0
      lines.value('upstream_answers_total', { upstream, class: `${digit}xx` }, answers)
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
