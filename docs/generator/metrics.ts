import { nodeParts } from '#control-plane/api/extensions.ts'
import { Metrics, type MetricsSource } from '#control-plane/api/metrics.ts'
import { MetricHandle, pluginMetrics } from '#gateway/base/metrics/plugin-metrics.ts'
import { prometheusText } from '#gateway/base/metrics/prometheus.ts'
import { StreamMetrics } from '#gateway/base/metrics/stream-metrics.ts'
import { deliveryText } from '#gateway/observe/delivery/deliveries.ts'
import { targetSeries } from '#gateway/observe/target-series.ts'
import { certificateLines } from '#gateway/process/certificate-metrics.ts'
import { makeMetrics, WorkerMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import { code, page, table } from './markdown.ts'

export type Family = { readonly type: string; readonly help: string; readonly labels: Set<string> }

/** The metrics of nodes and gateways, parsed from their output with one sample of every labelled object. */
export async function metricsPage(): Promise<string> {
  return page(
    '# Metrics',
    'Nodes and gateways serve `GET /metrics` in the Prometheus text format. Names that end in `_total` are counters. Histograms are in seconds.',
    '## Gateways',
    'On the status port, summed over the workers.',
    familyTable(familiesIn(gatewayText())),
    '## Nodes',
    'On the API port. The usual metrics of a Node.js process (`process_…`, `nodejs_…`) are included.',
    familyTable(await nodeFamilies()),
  )
}

/** Everything that nodes and gateways export, by name. */
export async function metricFamilies(): Promise<ReadonlyMap<string, Family>> {
  return new Map([...familiesIn(gatewayText()), ...(await nodeFamilies())])
}

function familyTable(families: ReadonlyMap<string, Family>): string {
  const rows = [...families]
    .filter(([name]) => name.startsWith('raftway_'))
    .map(([name, { type, help, labels }]) => [
      code(name),
      type,
      [...labels].map((label) => code(label)).join(', '),
      help,
    ])
  return table(['name', 'type', 'labels', 'description'], rows)
}

/** The families of a text in the exposition format, with the labels that their values have. */
function familiesIn(text: string): ReadonlyMap<string, Family> {
  const families = new Map<string, Family>()
  let help = ''
  let last = ''
  for (const line of text.split('\n')) {
    const [, what, name = '', rest = ''] = /^# (HELP|TYPE) (\S+) (.*)$/.exec(line) ?? []
    if (what === 'HELP') help = rest
    if (what === 'TYPE') families.set((last = name), { type: rest, help, labels: new Set() })
    if (line.startsWith('#')) continue
    for (const [, label = ''] of line.matchAll(/[{,](\w+)="/g)) {
      if (label !== 'le') families.get(last)?.labels.add(label)
    }
  }
  return families
}

function gatewayText(): string {
  const memory = makeMetrics(1, 'full')
  const worker = new WorkerMetrics(memory, 0)
  for (const metric of pluginMetrics()) {
    const handle = new MetricHandle(metric, memory, 0)
    const labels = Object.fromEntries(metric.listed.map(([label, [value = '']]) => [label, value]))
    if (metric.type === 'counter') handle.add(1, labels)
    else handle.observe(1, labels)
  }
  worker.requestEnded({
    route: 'api /',
    status: 200,
    grpcStatus: 0,
    durationMs: 1,
    requestBytes: 1,
    responseBytes: 1,
  })
  worker.upstreamResponded('Upstream/a', 200, 1)
  worker.upstreamFailed('Upstream/a', 'UPSTREAM_TIMEOUT')
  worker.pluginRan('api validate', 1)
  worker.pathWasAmbiguous('api /')
  const streams = new StreamMetrics(memory, 0)
  streams.began('a')
  streams.failed('a', 'UPSTREAM_TIMEOUT')
  const gauges = {
    version: '',
    group: '',
    revision: 0,
    swaps: 0,
    workers: 1,
    workerRestarts: 0,
    routes: 1,
    quarantined: 0,
    alarms: 0,
    isConnected: true,
    recordsLost: 0,
  }
  const delivery = { to: 'nodes', delivered: 1, pending: 1, dropped: 1, bytes: 1, error: null }
  const labels = { kind: 'Certificate', name: 'a', use: 'certificate' }
  return [
    prometheusText(memory, gauges),
    deliveryText([delivery], 0),
    targetSeries([UPSTREAM]),
    certificateLines([{ labels, validFromMs: 0, validToMs: 0 }]),
  ].join('')
}

const UPSTREAM: UpstreamReport = {
  upstream: 'Upstream/a',
  panic: false,
  breaker: 'closed',
  mirrorsDropped: 1,
  discovery: null,
  targets: [
    {
      url: 'http://a',
      weight: 1,
      state: 'up',
      denied: null,
      workersUp: 1,
      inFlight: 0,
      requests: 1,
      failures: 1,
      ejectedForMs: 0,
      lastCheck: null,
      lastFailure: null,
      lastBadAnswer: { agoMs: 0, reason: 'a' },
    },
  ],
}

async function nodeFamilies(): Promise<ReadonlyMap<string, Family>> {
  const metrics = new Metrics(() => NODE, {
    space: { freeBytes: 0, reserveBytes: 0 },
    onSynced: (tell) => tell(1),
  })
  for (const extension of await nodeParts.load()) extension.addMetrics?.([metrics.registry], null)
  const families = familiesIn((await metrics.text()).text)
  for (const metric of metrics.registry.getMetricsAsArray()) {
    // A metric without values shows no labels, and the types of prom-client omit this member.
    const { labelNames } = metric as unknown as { readonly labelNames: readonly string[] }
    for (const label of labelNames) families.get(metric.name)?.labels.add(label)
  }
  metrics.close()
  return families
}

const NODE: MetricsSource = {
  version: '',
  term: 0,
  commitIndex: 0,
  appliedIndex: 0,
  isLeader: true,
  hasLeader: true,
  isReady: true,
  revision: 0,
  definitions: 0,
  watchers: 0,
  watcherBytesQueued: 0,
  gatewaysConnected: 0,
  gatewaysBehind: 0,
  writesWaiting: 0,
  rollouts: [],
  listCertificates: () => Promise.resolve([]),
  deadMembersRemoved: 0,
  alarms: 0,
  scrub: { bytes: 0, passes: 0, damages: 0, isDamaged: false },
  members: [{ name: 'a', healthy: true, disk: null, sameConfig: true, lastHeardMs: 0 }],
}
