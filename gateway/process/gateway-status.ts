import { hostname, networkInterfaces } from 'node:os'
import { OwnHosts } from '#shared/addresses/own-hosts.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import {
  findOptionCertificates,
  readEarliestExpiry,
  type CertificateSeries,
} from '#shared/definitions/certificate-expiry.ts'
import { QUARANTINED_MAX } from '#shared/base/bounds.ts'
import { VERSION } from '#shared/base/version.ts'
import { processLines } from '../base/metrics/process-lines.ts'
import { prometheusText } from '../base/metrics/prometheus.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { RecordFile } from '../observe/record-file.ts'
import { targetSeries } from '../observe/target-series.ts'
import { summarize } from '../upstream/report.ts'
import { certificateLines, type ServedCertificates } from './certificate-metrics.ts'
import type { ConfigPipeline } from '../config/pipeline.ts'
import type { ConfigSource } from '../config/sources/config-source.ts'
import type { GatewayExtensions, SupervisorHost } from './extensions.ts'
import { gatewayOptions, type GatewaySettings } from './options.ts'
import type { StatusSource } from './status-server.ts'
import type { WorkerPool } from './worker-pool.ts'

type StatusParts = {
  readonly settings: GatewaySettings
  readonly alarms: Alarms
  readonly pool: WorkerPool
  readonly pipeline: ConfigPipeline
  readonly source: ConfigSource
  readonly certificates: ServedCertificates
  readonly deliveries: Deliveries
  readonly records: RecordFile | null
  readonly extensions: GatewayExtensions
  readonly checkApplication: SupervisorHost['checkApplication']
  /** Whether load balancers should send requests elsewhere. */
  readonly isStopping: () => boolean
}

/** Returns what the status port serves. */
export function createStatusSource(parts: StatusParts): StatusSource {
  const { settings, pool, pipeline, extensions, checkApplication, isStopping } = parts
  const { network } = settings
  const hasConfig = (): boolean =>
    pipeline.applied !== null && !pool.isExpired && pool.details.lacksDefaults !== true
  return {
    ...(checkApplication !== null && { checkApplication }),
    checkExtensions: () => extensions.hooks.flatMap((hooks) => hooks.unready?.() ?? [])[0] ?? null,
    unready: () => (isStopping() ? 'GATEWAY_STOPPING' : hasConfig() ? null : 'NO_CONFIG'),
    workers: pool,
    status: () => describeStatus(parts),
    metrics: () => formatMetrics(parts),
    targets: async () => ({ workers: pool.listening, upstreams: await pool.queryTargets() }),
    hosts: new OwnHosts({ hostname, networkInterfaces }, network.statusHosts),
  }
}

async function describeStatus(parts: StatusParts): Promise<object> {
  const { settings, alarms, pool, pipeline, source, deliveries } = parts
  const upstreams = await pool.queryTargets()
  const connection = source.status
  const isAway = connection !== null && !connection.isConnected
  const since = connection?.lastConnectedAtMs ?? null
  return {
    name: settings.name,
    group: settings.group,
    version: VERSION,
    revision: pipeline.applied?.revision ?? 0,
    hash: pipeline.hash,
    source: pipeline.source,
    rollout: pipeline.canary.status,
    controlPlane: {
      connected: connection?.isConnected ?? false,
      url: connection?.url ?? null,
      ...(isAway
        ? {
            awaySince: since === null ? null : new Date(since).toISOString(),
            reason: connection.reason,
          }
        : {}),
    },
    workers: pool.listening,
    routes: pool.details.routes,
    quarantined: pipeline.quarantined.slice(0, QUARANTINED_MAX),
    alarms: alarms.list,
    targets: summarize(upstreams),
    labels: settings.labels,
    records: deliveries.status,
    lastGood: { notices: pipeline.lastGood?.notices ?? [] },
  }
}

async function formatMetrics(parts: StatusParts): Promise<string> {
  const { alarms, pool, pipeline, source, deliveries, records } = parts
  const upstreams = await pool.queryTargets()
  const counters = prometheusText(pool.metrics, {
    version: VERSION,
    group: parts.settings.group,
    revision: pipeline.applied?.revision ?? 0,
    swaps: pipeline.swaps,
    workers: pool.listening,
    workerRestarts: pool.restarts,
    routes: pool.details.routes,
    quarantined: pipeline.quarantined.length,
    alarms: alarms.list.length,
    isConnected: source.status?.isConnected ?? false,
    recordsLost: records?.dropped ?? 0,
  })
  const certificates = certificateLines([
    ...listOwnCertificates(parts),
    ...parts.certificates.list(),
  ])
  return counters + deliveries.metrics() + targetSeries(upstreams) + certificates + processLines()
}

function listOwnCertificates({ settings, source, extensions }: StatusParts): CertificateSeries[] {
  const owner = { kind: 'gateway', name: settings.name }
  const uses = [
    ['--ca', readEarliestExpiry(settings.ca ?? '')] as const,
    ['cluster', source.certificate] as const,
    ...extensions.hooks.map((hooks) => [hooks.name, hooks.certificate?.()] as const),
  ]
  return [
    ...uses.flatMap(([use, validity]) =>
      validity ? { ...validity, labels: { ...owner, use } } : [],
    ),
    ...findOptionCertificates(owner, gatewayOptions(), settings),
  ]
}
