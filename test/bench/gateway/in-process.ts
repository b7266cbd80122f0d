// Measures metrics and access records alone in this process. On a busy machine, ratios of whole requests cannot show
// nanoseconds.
import type { MetricsLevel } from '#gateway/base/metrics/slots.ts'
import { makeMetrics, WorkerMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import type { Recorder } from '#gateway/request/records/recorder.ts'
import type { RecordedRequest } from '#gateway/request/records/request-record.ts'
import type { RequestContext } from '#gateway/request/context.ts'
import { recorderWith } from '../../gateway/request/records/support.ts'
import { percentile } from '../figures.ts'

const ROUNDS = 15
const CALLS = 100_000
const ROUTES = 100

/** Median cost of a call in microseconds, over several rounds after a warm-up. */
function costOf(call: (at: number) => void): number {
  const costs = Array.from({ length: ROUNDS + 1 }, () => {
    const before = process.cpuUsage()
    for (let at = 0; at < CALLS; at++) call(at)
    const { user, system } = process.cpuUsage(before)
    return (user + system) / CALLS
  })
  return percentile(costs.slice(1), 0.5)
}

/** The cost of all metrics for one typical request, over 100 routes. */
export function metricsCost(level: MetricsLevel): number {
  const metrics = new WorkerMetrics(makeMetrics(1, level), 0)
  const routes = Array.from({ length: ROUTES }, (_, at) => `bench/${at}`)
  return costOf((at) => {
    metrics.requestBegan()
    metrics.upstreamResponded('Api/bench', 200, (at % 50) / 10)
    metrics.requestEnded({
      route: routes[at % ROUTES] ?? null,
      status: 200,
      durationMs: (at % 60) / 10,
      requestBytes: 0,
      responseBytes: 100,
    })
  })
}

/** The cost of formatting one access record and adding it to its batch. */
export function recordCost(format: string): number {
  const batch: Recorder = recorderWith({
    log: { format, sample: 1 },
    epochMs: () => Date.now(),
    sendLines: ({ bytes }) => batch.lines.release(bytes),
  })
  return costOf((at) => batch.add(endedRequest(at), (at % 60) / 10))
}

/** The cost of a record for analytics and Sinks. */
export function blockCost(): number {
  const recorder: Recorder = recorderWith({
    isOn: true,
    epochMs: () => Date.now(),
    sendBlock: ({ bytes }) => recorder.blocks.release(bytes),
  })
  return costOf((at) => recorder.add(endedRequest(at), (at % 60) / 10))
}

/** The parts of a finished request that a record reads. */
function endedRequest(at: number): RequestContext {
  const context: RecordedRequest = {
    exchange: EXCHANGE,
    route: ROUTE,
    requestId: `0123456789abcdef01-${at.toString(36)}`,
    code: null,
    access: { presented: null },
    attempt: { target: 'http://10.0.0.7:9001', count: 1, upstreamMs: (at % 50) / 10 },
    outgoing: { bytes: 0 },
    response: { status: 200, bytes: 100 },
    internal: {
      trace: null,
      fields: null,
      reason: null,
      revision: 7,
      codeStatus: 0,
      grpcStatus: null,
      responseError: null,
    },
  }
  return context as RequestContext
}

const EXCHANGE = {
  method: 'GET',
  host: 'bench.test',
  path: '/route-7/x',
  query: 'page=2',
  protocol: 'HTTP/1.1',
  clientAddress: '10.1.2.3',
  peerAddress: '10.1.2.3',
  isTls: false,
  header: (name: string) => (name === 'user-agent' ? 'bench/1.0' : undefined),
} as RequestContext['exchange']

const ROUTE = {
  api: 'bench',
  name: 'bench /route-7',
  upstreamKey: 'Api/bench',
  traits: { bodyBytesMax: null, recordSample: null },
} as RequestContext['route']
