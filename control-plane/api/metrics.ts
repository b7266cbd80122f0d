import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from 'prom-client'
import {
  CERTIFICATE_METRICS,
  type CertificateSeries,
} from '#shared/definitions/certificate-expiry.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import type { FreeSpace, SpaceLevel, ScrubReport } from '../ports.ts'

/** Values that `/metrics` reads on each scrape. */
export type MetricsSource = {
  readonly version: string
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly isLeader: boolean
  readonly hasLeader: boolean
  readonly isReady: boolean
  readonly revision: number
  readonly definitions: number
  readonly watchers: number
  readonly watcherBytesQueued: number
  readonly gatewaysConnected: number
  readonly gatewaysBehind: number
  readonly writesWaiting: number
  /** The running rollouts, and the latest that have ended. */
  readonly rollouts: readonly { readonly name: string; readonly spec: RolloutSpec }[]
  readonly listCertificates: () => Promise<readonly CertificateSeries[]>
  readonly deadMembersRemoved: number
  readonly alarms: number
  readonly scrub: ScrubReport
  readonly members: readonly {
    readonly name: string
    readonly healthy: boolean
    readonly disk: SpaceLevel | null
    readonly sameConfig: boolean | null
    readonly lastHeardMs: number | null
  }[]
}

/** The disk of a node's data. */
export type DiskSource = {
  readonly space: Pick<FreeSpace, 'freeBytes'> & { readonly reserveBytes: number }
  /** Calls `listener` with the milliseconds that each write to the log took until it was durable. */
  onSynced(listener: (ms: number) => void): void
}

let processRegistry: Registry | null = null

/** All nodes of a process share these, because prom-client cannot stop the observers that it starts for them. */
function processMetrics(): Registry {
  if (processRegistry === null) {
    processRegistry = new Registry()
    collectDefaultMetrics({ register: processRegistry })
  }
  return processRegistry
}

/** The metrics of a node. Calls are counted when they end; other values are read on each scrape. */
export class Metrics {
  readonly registry = Registry.merge([processMetrics()])
  readonly #seconds: Histogram<'call' | 'status'>
  readonly #watchersCutOff: Counter
  readonly #forwarded: Counter<'outcome'>
  readonly #dropped: Counter<'type'>
  /** Metric children by call and status, so that a call creates no label objects. */
  readonly #children = new Map<string, { observe(seconds: number): void }>()

  constructor(read: () => MetricsSource, disk?: DiskSource) {
    const registers = [this.registry]
    this.#seconds = new Histogram({
      name: 'raftway_api_request_seconds',
      help: 'Duration of API calls, by call and status.',
      labelNames: ['call', 'status'],
      buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
      registers,
    })
    this.#watchersCutOff = new Counter({
      name: 'raftway_watchers_cut_off_total',
      help: 'Watchers disconnected for being too slow.',
      registers,
    })
    this.#forwarded = new Counter({
      name: 'raftway_api_forwarded_total',
      help: 'Attempts to forward a call to the leader, by outcome.',
      labelNames: ['outcome'],
      registers,
    })
    this.#dropped = new Counter({
      name: 'raftway_dropped_reports_total',
      help: 'Items that gateways have reported outside the scope of their group, by type: usage, records, status or logouts.',
      labelNames: ['type'],
      registers,
    })
    for (const [name, [help, value]] of Object.entries(GAUGES)) {
      const gauge = new Gauge({
        name: `raftway_${name}`,
        help,
        registers,
        collect() {
          gauge.set(Number(value(read())))
        },
      })
    }
    addLabelledGauges(registers, read)
    addDefinitionGauges(registers, read)
    if (disk !== undefined) addDiskMetrics(registers, disk)
  }

  /** Records a finished call. `call` is the method and path template, so there are few different ones. */
  observe(call: string, status: number, ms: number): void {
    const key = `${call} ${status}`
    let child = this.#children.get(key)
    if (child === undefined) {
      child = this.#seconds.labels(call, String(status))
      this.#children.set(key, child)
    }
    child.observe(ms / 1_000)
  }

  onWatcherCutOff(): void {
    this.#watchersCutOff.inc()
  }

  onForwarded(outcome: 'answered' | 'refused' | 'broken'): void {
    this.#forwarded.inc({ outcome })
  }

  onDropped(type: string, count: number): void {
    this.#dropped.inc({ type }, count)
  }

  /** Metrics in the Prometheus text format, with the content type. */
  async text(): Promise<{ readonly contentType: string; readonly text: string }> {
    return { contentType: this.registry.contentType, text: await this.registry.metrics() }
  }

  close(): void {
    this.registry.clear()
  }
}

const GAUGES: Readonly<
  Record<string, readonly [string, (source: MetricsSource) => number | boolean]>
> = {
  raft_term: ['Current term.', (source) => source.term],
  raft_commit_index: ['Highest index known to be committed.', (source) => source.commitIndex],
  raft_applied_index: ['Highest index applied.', (source) => source.appliedIndex],
  raft_is_leader: ['1 on the leader.', (source) => source.isLeader],
  raft_has_leader: ['1 while a leader is known.', (source) => source.hasLeader],
  ready: ['1 while the node is ready.', (source) => source.isReady],
  revision: ['Revision of the applied config.', (source) => source.revision],
  definitions: ['Definitions in the applied config.', (source) => source.definitions],
  watchers: ['Open watches.', (source) => source.watchers],
  watcher_queue_bytes: ['Bytes waiting for watchers.', (source) => source.watcherBytesQueued],
  gateways_connected: ['Connected gateways of the cluster.', (source) => source.gatewaysConnected],
  gateways_behind: ['Connected gateways behind this node.', (source) => source.gatewaysBehind],
  writes_waiting: ['Writes waiting for gateways.', (source) => source.writesWaiting],
  alarms: ['Alarms that this node has raised.', (source) => source.alarms],
  members: ['Members of the cluster.', (source) => source.members.length],
  members_full: [
    'Members whose disk is below its reserve.',
    ({ members }) => members.filter(({ disk }) => disk === 'low' || disk === 'none').length,
  ],
  members_differ: [
    'Members whose config differs from that of this node at the same revision.',
    ({ members }) => members.filter(({ sameConfig }) => sameConfig === false).length,
  ],
  dead_members_removed: [
    'Unresponsive members that this node has removed automatically since it started.',
    (source) => source.deadMembersRemoved,
  ],
  scrub_bytes: [
    'Stored bytes read by integrity checks since the node started.',
    ({ scrub }) => scrub.bytes,
  ],
  scrub_passes: ['Completed integrity checks of all stored data.', ({ scrub }) => scrub.passes],
  scrub_damages: ['Times that stored data was found damaged.', ({ scrub }) => scrub.damages],
  scrub_damaged: [
    '1 while stored data is damaged and not yet repaired.',
    ({ scrub }) => scrub.isDamaged,
  ],
}

function addLabelledGauges(registers: Registry[], read: () => MetricsSource): void {
  const healthy = new Gauge({
    name: 'raftway_member_healthy',
    help: '1 for a member that this node can reach.',
    labelNames: ['member'],
    registers,
    collect() {
      healthy.reset()
      for (const member of read().members) {
        healthy.set({ member: member.name }, Number(member.healthy))
      }
    },
  })
  const silent = new Gauge({
    name: 'raftway_member_silent_seconds',
    help: 'Time since this node last heard from a member; absent for itself and for members it has never heard from.',
    labelNames: ['member'],
    registers,
    collect() {
      silent.reset()
      for (const { name, lastHeardMs } of read().members) {
        if (lastHeardMs !== null) silent.set({ member: name }, lastHeardMs / 1_000)
      }
    },
  })
  const build = new Gauge({
    name: 'raftway_build_info',
    help: 'Always 1; the version is a label.',
    labelNames: ['version'],
    registers,
    collect() {
      build.set({ version: read().version }, 1)
    },
  })
}

function addDefinitionGauges(registers: Registry[], read: () => MetricsSource): void {
  for (const [name, help, valueOf] of CERTIFICATE_METRICS) {
    const gauge = new Gauge({
      name,
      help,
      labelNames: ['kind', 'name', 'use'],
      registers,
      async collect() {
        const certificates = await read().listCertificates()
        gauge.reset()
        for (const each of certificates) gauge.set(each.labels, valueOf(each))
      },
    })
  }
  const progress = new Gauge({
    name: 'raftway_rollout_progress_ratio',
    help: 'Share of its gateways that a rollout has reached, with its state: running, promoted, halted or aborted.',
    labelNames: ['kind', 'name', 'state'],
    registers,
    collect() {
      progress.reset()
      for (const { name, spec } of read().rollouts) {
        const { state, step, steps } = spec
        const percent = state === 'promoted' ? 100 : (steps[step - 1] ?? 0)
        progress.set({ kind: 'Rollout', name, state }, percent / 100)
      }
    },
  })
}

function addDiskMetrics(registers: Registry[], disk: DiskSource): void {
  const free = new Gauge({
    name: 'raftway_disk_free_bytes',
    help: 'Free space on the disk of the data directory.',
    registers,
    collect() {
      free.set(disk.space.freeBytes)
    },
  })
  const reserve = new Gauge({
    name: 'raftway_disk_reserve_bytes',
    help: 'Free space below which this node refuses writes (--disk-reserve).',
    registers,
    collect() {
      reserve.set(disk.space.reserveBytes)
    },
  })
  const seconds = new Histogram({
    name: 'raftway_disk_sync_seconds',
    help: 'Time until a write to the log was durable.',
    buckets: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
    registers,
  })
  disk.onSynced((ms) => seconds.observe(ms / 1_000))
}
