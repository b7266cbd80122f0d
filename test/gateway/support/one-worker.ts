import { randomUUID } from 'node:crypto'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { zstdCompressSync } from 'node:zlib'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { decodeRecords, recordsOf } from '#shared/records/codec.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { Random } from '#shared/random.ts'
import type { CounterName, Readings } from '#shared/protocols/reading-protocol.ts'
import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import type { ClientBounds } from '#gateway/downstream/client-bounds.ts'
import { settingsWith, USUAL_CLIENTS } from './settings.ts'
import { CurrentTable } from '#gateway/base/current-table.ts'
import { TableAdopter } from '#gateway/config/table-adopter.ts'
import { Deadlines } from '#gateway/base/deadlines.ts'
import { drainTraffic } from '#gateway/process/drain.ts'
import { makeWantedEvents, RequestEvents } from '#gateway/request/request-events.ts'
import type { Exchange, RefusedRequest } from '#gateway/http/exchange.ts'
import { RevocationCheck } from '#gateway/request/revocation-check.ts'
import { RouteDrain } from '#gateway/request/route-drain.ts'
import { makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { Counters } from '#gateway/callers/limits/counters.ts'
import type { LimitStore } from '#gateway/callers/limits/limit-store.ts'
import { readCounters } from '#gateway/request/limits/readings.ts'
import { SharedCounts } from '#gateway/callers/limits/shared-counts.ts'
import type { Shedding } from '#gateway/callers/limits/shedding.ts'
import {
  Http1Listener,
  type DrainTimes,
  type ListenerDependencies,
} from '#gateway/downstream/http1.ts'
import { TICKET_KEY_MS } from '#gateway/process/worker-pool.ts'
import { http2DependenciesOf, type Http2Mode } from '#gateway/downstream/http2-dependencies.ts'
import { slotsOf, type MetricsMemory } from '#gateway/base/metrics/slots.ts'
import { ClientCount } from '#gateway/base/metrics/client-count.ts'
import { makeMetrics, WorkerMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import {
  loadPluginCode,
  type PluginCode,
  loadPluginServices,
} from '#gateway/request/phases/code.ts'
import { Plugins } from '#gateway/request/phases/route-plugins.ts'
import { Pipeline } from '#gateway/request/pipeline.ts'
import { UsageBook } from '#gateway/callers/quotas/usage-book.ts'
import { Recorder } from '#gateway/request/records/recorder.ts'
import type { RecordSettings } from '#gateway/request/records/settings.ts'
import { GatewayExtensions } from '#gateway/process/extensions.ts'
import type { GatewayOptions } from '#gateway/process/options.ts'
import { TicketKeyMaker, type TicketMemory } from '#gateway/downstream/tls/ticket-keys.ts'
import { TlsAcceptor } from '#gateway/downstream/tls/tls-acceptor.ts'
import { makeAffinityMemory, type AffinityMemory } from '#gateway/base/affinity-key.ts'
import { Tunnels } from '#gateway/request/forward/tunnels.ts'
import { RequestHold } from '#gateway/request/request-hold.ts'
import { RequestIds } from '#gateway/request/request-id.ts'
import { Secrets } from '#gateway/callers/secrets/secrets.ts'
import type { LiveUpstreams } from '#gateway/upstream/live-upstreams.ts'
import type { Connections } from '#gateway/upstream/connections/connections.ts'
import { openUpstreams } from '#gateway/upstream/open-upstreams.ts'
import { OneConsumerStore } from './one-consumer-store.ts'
import { OPEN_GUARD } from './open-guard.ts'
import type { PluginService } from '#gateway/request/phases/plugin.ts'
import { Alarms } from '#shared/alarms.ts'
import { SILENT } from '#shared/logger.ts'
import { SupervisorServices } from '#gateway/process/supervisor-services.ts'
import { WorkerServices } from '#gateway/request/phases/worker-services.ts'
import { innerSender } from '#gateway/request/forward/inner-request.ts'
import { RecentTraffic } from '#gateway/base/metrics/recent-traffic.ts'
import { parseChange } from '#gateway/base/definition-text.ts'

/** A worker in this thread, with real sockets. Tests can reach all parts. */
export type OneWorker = {
  readonly port: number
  readonly url: string
  readonly httpsPort: number | null
  readonly slots: Float64Array
  readonly metricsMemory: MetricsMemory
  /** The access records that the worker has sent, one per line. */
  readonly records: readonly string[]
  /** The records for analytics and Sinks, so far. */
  readonly allRecords: () => readonly AccessRecord[]
  /** Warnings for the operator. */
  readonly warnings: readonly object[]
  /** Log lines that are written on every occurrence. */
  readonly logged: readonly object[]
  /** What the services of plugins share, by the name of the plugin. */
  readonly shared: Readonly<Record<string, unknown>>
  readonly connections: Connections
  readonly upstreams: LiveUpstreams
  readonly usage: UsageBook
  /** The counters of limits. */
  readonly readCounters: (names: readonly CounterName[]) => Promise<readonly Readings[]>
  /** Request events. The worker collects all of them. */
  readonly events: RequestEvents
  adopt(...definitions: readonly DefinitionInput[]): void
  remove(kind: Kind, name: string): void
  /** Default: short limits for silent clients, and normal ones for requests. */
  stop(times?: Partial<DrainTimes>): Promise<void>
}

/** A worker that listens on a free port. Without definitions it has no config. */
export async function startOneWorker(
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  return startImpatientWorker({}, ...definitions)
}

/** Listener options that a test may set. */
type ListenerOptions = Partial<ClientBounds> &
  Pick<ListenerDependencies, 'trusted' | 'proxyProtocol'>

/** The same with another timeout for silent clients. */
export async function startImpatientWorker(
  patience: ListenerOptions & {
    readonly routeDrainMs?: number
    readonly records?: RecordSettings
    /** The options that extensions get. */
    readonly options?: GatewayOptions
    /** Adds an https port. */
    readonly https?: { readonly ticketKeys?: TicketMemory }
    readonly http2?: Http2Mode
    readonly sealKeys?: SealKeys
    /** The key of the cluster for sessions of clients. */
    readonly affinityKey?: AffinityMemory
    /** The clock for plugins, in milliseconds since 1970. */
    readonly epochMs?: () => number
    /** The clock for durations, in milliseconds. */
    readonly now?: () => number
    /** Number of rate limit counters. */
    readonly limitCounters?: number
    /** Counts limits with scope `cluster`. */
    readonly limitStore?: LimitStore
    readonly shedding?: Shedding
    /** Decides where connections to targets lead. */
    readonly guard?: TargetGuard
    /** Replaces the code of the plugins, to plant faults. */
    readonly pluginCode?: PluginCode
    /** The folders of `--files`, by name. */
    readonly files?: Readonly<Record<string, string>>
    readonly pluginServices?: ReadonlyMap<string, PluginService>
  },
  ...definitions: readonly DefinitionInput[]
): Promise<OneWorker> {
  const {
    records: settings,
    options = {},
    https: secure,
    sealKeys = [],
    affinityKey = makeAffinityMemory(),
    epochMs = Date.now,
    now = () => performance.now(),
    routeDrainMs = 100,
    files = {},
    limitCounters = 1_024,
    limitStore = null,
    shedding = null,
    guard = OPEN_GUARD,
    pluginCode = await loadPluginCode(),
    pluginServices = await loadPluginServices(),
    trusted,
    proxyProtocol,
    http2: http2Mode = 'on',
    ...bounds
  } = patience
  const warnings: object[] = []
  const warn = (fields: object, message: string): void => void warnings.push({ ...fields, message })
  const memory = makeMetrics(1, 'full')
  const slots = slotsOf(memory, 0)
  const metrics = new WorkerMetrics(memory, 0)
  const secrets = new Secrets(sealKeys)
  const extensions = new GatewayExtensions(warn)
  await extensions.start('worker', {
    options: settingsWith({ name: 'gw1', sealKeys, ...options }),
    guard,
    metrics,
    alarms: new Alarms(SILENT, epochMs),
    secrets,
    worker: 0,
  })
  const deadlines = new Deadlines(now)
  const random = new Random(1)
  const sources = extensions.services.findAll('targetSources')
  const { connections, upstreams } = openUpstreams({
    deadlines,
    guard,
    now,
    random,
    secrets,
    sources,
  })
  const current = new CurrentTable()
  const adopter = new TableAdopter(current, upstreams)
  const requestIds = new RequestIds()
  const wanted = makeWantedEvents().fill(-1)
  const events = new RequestEvents(wanted)
  const lines: string[] = []
  const after = (ms: number, run: () => void): (() => void) => {
    const timer = setTimeout(run, ms)
    return () => clearTimeout(timer)
  }
  const plain: Uint8Array[] = []
  const records: Recorder = new Recorder({
    gateway: settings?.gateway ?? 'gw1',
    group: 'default',
    query: settings?.query ?? 'mask',
    log: settings ?? null,
    isOn: true,
    metrics,
    random,
    epochMs,
    later: (_ms, run) => void setTimeout(run, 1),
    sendLines: ({ bytes, records: count }) => {
      lines.push(...Buffer.from(bytes).toString().split('\n').slice(0, count))
      records.lines.taken(bytes)
    },
    sendBlock: ({ bytes }) => {
      plain.push(bytes.slice())
      records.blocks.taken(bytes)
    },
  })
  const ticketKeys = secure?.ticketKeys ?? new TicketKeyMaker(TICKET_KEY_MS).memory
  const tls =
    secure === undefined
      ? null
      : new TlsAcceptor(sealKeys, ticketKeys, metrics, {
          epochMs,
          warn,
          protocols: extensions.services.findAll('tlsProtocol'),
        })
  const consumerStore = new OneConsumerStore()
  const { consumers } = consumerStore
  const counters = new Counters(makeCounterMemory(limitCounters, 1, [1, 2]), 0)
  const usage = new UsageBook(counters.seed)
  const sharedCounts = new SharedCounts(counters.seed)
  const counting = { counters, sharedCounts, limitStore, usage }
  const logged: object[] = []
  const log = (level: string, fields: object, message: string): void =>
    void logged.push({ level, ...fields, message })
  const supervisor = new SupervisorServices(1)
  await supervisor.start(pluginServices, (_plugin, provided) => ({
    ...provided,
    counters: (size) => provided.counters(Math.min(size, limitCounters)),
    workers: 1,
    // It does not exist, so nothing is stored.
    dataDir: join(tmpdir(), `raftway-absent-${randomUUID()}`, 'data'),
    options: { 'cache-memory-mib': 1, 'cache-disk-mib': 0, files },
    logger: SILENT,
    warn,
    guard,
    node: null,
    now: epochMs,
    exchangeCounts: () => () => {},
    sendToWorker: () => false,
  }))
  const clocks = { after, now, epochMs, steadyMs: epochMs, sharedClockMs: epochMs }
  const own = {
    affinityKey,
    consumers,
    current,
    guard,
    log,
    metrics,
    random,
    sealKeys,
    secrets,
    shedding,
    tls,
    warn,
  }
  const { config } = extensions
  const services = new WorkerServices(
    pluginServices,
    {
      workerMetrics: metrics,
      ...own,
      ...clocks,
      ...counting,
      send: innerSender({ ...clocks, guard, upstreams }),
    },
    { worker: 0, config, shared: supervisor.shared, call: (...args) => supervisor.call(...args) },
  )
  const plugins = new Plugins(services.services, pluginCode)
  const callers = new RevocationCheck({ consumers, plugins, epochMs })
  const routeDrain = new RouteDrain(current, { deadlines, drainMs: routeDrainMs, callers })
  const tunnels = new Tunnels(deadlines, routeDrain)
  const kept = {
    current,
    plugins,
    upstreams,
    tunnels,
    routeDrain,
    metrics,
    records,
    events,
    tracer: extensions.services.find('tracer'),
    tls,
    reservedPaths: extensions.services.findAll('reservedPaths'),
    requestIds,
  }
  const hold = new RequestHold()
  const parts = {
    ...kept,
    secrets,
    hold,
    traffic: new RecentTraffic(now()),
    shedding,
    random,
    now,
    after,
    warn,
  }
  const pipeline = new Pipeline(parts)
  const listenerParts = {
    serve: (exchange: Exchange) => pipeline.serve(exchange),
    nextRequestId: () => requestIds.next(),
    onRefused: (refused: RefusedRequest | null) => {
      metrics.count('refused')
      if (refused === null) return
      records.addRefused(refused, current.revision)
    },
    onTooMany: () => metrics.count('clientsRefused'),
    clients: new ClientCount(memory, 0),
    bounds: { ...USUAL_CLIENTS, ...bounds },
    deadlines,
    trusted: trusted ?? null,
    proxyProtocol: proxyProtocol ?? 'off',
  }
  const http2 = http2DependenciesOf(http2Mode, metrics)
  const listener = new Http1Listener({ ...listenerParts, http2: http2.http })
  const https =
    tls === null ? null : new Http1Listener({ ...listenerParts, tls, http2: http2.https })
  let revision = 0
  const adopt = (...given: readonly DefinitionInput[]): void => {
    revision += 1
    current.revision = revision
    const numbers = { revision, createdRevision: revision }
    const texts = given.map((definition) => JSON.stringify(withRevision(definition, numbers)))
    consumerStore.adopt(texts, [])
    const parsed = parseChange(texts)
    const unusable = tls?.certificates.adopt(parsed) ?? []
    const closed = secrets.adopt(parsed)
    const quarantined = [...adopter.adopt(parsed), ...unusable, ...closed]
    config.notify(parsed)
    routeDrain.look()
    if (quarantined.length > 0) throw new Error(JSON.stringify(quarantined))
  }
  if (definitions.length > 0) adopt(...definitions)
  const port = await listener.listen({ host: '127.0.0.1', port: 0, isShared: false })
  const httpsPort = (await https?.listen({ host: '127.0.0.1', port: 0, isShared: false })) ?? null
  if (tls !== null) tls.port = httpsPort
  return {
    port,
    httpsPort,
    url: `http://127.0.0.1:${port}`,
    slots,
    metricsMemory: memory,
    records: lines,
    allRecords: () => {
      records.blocks.flush()
      return recordsOf(decodeRecords(zstdCompressSync(Buffer.concat(plain))))
    },
    warnings,
    logged,
    shared: supervisor.shared,
    connections,
    upstreams,
    usage,
    readCounters: (names) =>
      readCounters(names, {
        ...counting,
        workers: 1,
        sharedSeed: sharedCounts.seed,
        steadyMs: epochMs,
      }),
    events,
    adopt,
    remove: (kind, name) => {
      consumerStore.adopt([], [{ kind, name }])
      const parsed = parseChange([], [{ kind, name }])
      secrets.adopt(parsed)
      config.notify(parsed)
      adopter.adopt(parsed)
      tls?.certificates.adopt(parsed)
      routeDrain.look()
    },
    stop: async ({ quietMs = 0, drainMs = settingsWith({}).drainMs } = {}) => {
      await drainTraffic({ http: listener, https, tunnels }, { quietMs, drainMs })
      await services.close()
      await supervisor.close()
      upstreams.close()
      await connections.close()
      await extensions.stop()
      deadlines.close()
    },
  }
}
