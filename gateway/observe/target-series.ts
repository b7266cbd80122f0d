import { Lines } from '../base/metrics/lines.ts'
import { rankState, type UpstreamReport } from '../upstream/report.ts'

/** Targets that have their own series in `GET /metrics`. @limit Upstreams */
export const TARGET_SERIES_MAX = 500

const FAMILIES = [
  ['target_requests_total', 'counter', 'Attempts that went to a target.', 'requests'],
  [
    'target_failures_total',
    'counter',
    'Attempts that a target failed: no response, or 5xx.',
    'failures',
  ],
  ['target_in_flight', 'gauge', 'Calls to a target in flight.', 'inFlight'],
  ['target_workers_up', 'gauge', 'Workers in which a target is in rotation.', 'workersUp'],
] as const

/** Returns the Prometheus text for targets. Beyond TARGET_SERIES_MAX, the rest is summed in one series with the label `other`. */
export function targetSeries(upstreams: readonly UpstreamReport[]): string {
  const lines = new Lines('raftway_gateway_')
  const all = upstreams.flatMap(({ upstream, targets }) =>
    targets.map((target) => ({ upstream, target })),
  )
  const rest = all.slice(TARGET_SERIES_MAX)
  for (const [name, type, help, member] of FAMILIES) {
    lines.family(name, type, help)
    for (const { upstream, target } of all.slice(0, TARGET_SERIES_MAX)) {
      lines.value(name, { upstream, target: target.url }, target[member])
    }
    if (rest.length === 0) continue
    const sum = rest.reduce((total, { target }) => total + target[member], 0)
    lines.value(name, { upstream: 'other', target: 'other' }, sum)
  }
  upstreamSeries(upstreams.slice(0, TARGET_SERIES_MAX), lines)
  return lines.text()
}

function upstreamSeries(upstreams: readonly UpstreamReport[], lines: Lines): void {
  lines.family(
    'upstream_breaker',
    'gauge',
    '0 closed, 1 half open, 2 open; the worst of all workers.',
  )
  for (const { upstream, breaker } of upstreams) {
    if (breaker !== null) lines.value('upstream_breaker', { upstream }, rankState(breaker))
  }
  lines.family(
    'mirrors_dropped_total',
    'counter',
    'Mirrored requests that were abandoned or never sent.',
  )
  for (const { upstream, mirrorsDropped } of upstreams) {
    if (mirrorsDropped > 0) lines.value('mirrors_dropped_total', { upstream }, mirrorsDropped)
  }
  const age = 'target_bad_answer_age_seconds'
  lines.family(
    age,
    'gauge',
    'Time since the last malformed response from a target; reason identifies the line.',
  )
  for (const { upstream, targets } of upstreams) {
    for (const { url: target, lastBadAnswer: bad } of targets.slice(0, TARGET_SERIES_MAX)) {
      if (bad !== null)
        lines.value(age, { upstream, target, reason: bad.reason }, bad.agoMs / 1_000)
    }
  }
}
