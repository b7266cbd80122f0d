import { randomInt } from 'node:crypto'
import { flushCompileCache } from 'node:module'
import { performance } from 'node:perf_hooks'
import type { MessagePort } from 'node:worker_threads'
import { TargetGuard, TARGET_DENIED } from '#shared/net/target-guard.ts'
import { sharedClockMs, steadyMs } from '#shared/process/steady-clock.ts'
import { describeError } from '#shared/errors.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { settleHeap } from '#shared/process/settle-heap.ts'
import type { PluginDeclaration } from '#shared/plugins/declare.ts'
import { OWN_NAMES } from '#shared/plugins/own.ts'
import { Random } from '#shared/random.ts'
import { CurrentTable } from '../base/current-table.ts'
import { linesOf } from '../config/last-good/last-good-format.ts'
import { TableAdopter } from '../config/table-adopter.ts'
import { Consumers } from '../callers/consumers/consumers.ts'
import { Deadlines } from '../base/deadlines.ts'
import { Discovery, type Discover } from '../upstream/discovery/discovery.ts'
import { drainTraffic, type EndlessStreams } from './drain.ts'
import { listOpenSockets } from '../downstream/listening-port.ts'
import { withInheritedSockets } from '../downstream/listening-sockets.ts'
import { RequestEvents } from '../request/request-events.ts'
import { RevocationCheck } from '../request/revocation-check.ts'
import { RouteDrain } from '../request/route-drain.ts'
import { GatewayExtensions } from './extensions.ts'
import { watchLateness } from './lateness.ts'
import { workersOf } from '../callers/limits/counter-memory.ts'
import { Counters } from '../callers/limits/counters.ts'
import { readCounters } from '../request/limits/readings.ts'
import { ruleOf, SharedCounts } from '../callers/limits/shared-counts.ts'
import { Shedding } from '../callers/limits/shedding.ts'
import { Http1Listener, type DrainTimes, type ListenerDependencies } from '../downstream/http1.ts'
import { http2DependenciesOf } from '../downstream/http2-dependencies.ts'
import { ClientCount } from '../base/metrics/client-count.ts'
import { alignedInterval } from '../base/metrics/aligned-interval.ts'
import { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import { Pipeline } from '../request/pipeline.ts'
import { trustedProxiesOf } from '../downstream/network-options.ts'
import { loadPluginCode, loadPluginServices, mentionedPlugins } from '../request/phases/code.ts'
import { PLUGIN_SCOPE } from '../request/phases/plugin-scope.ts'
import { Plugins } from '../request/phases/route-plugins.ts'
import { UsageBook } from '../callers/quotas/usage-book.ts'
import { columnsOf, totalsOf } from '../callers/quotas/usage-columns.ts'
import { RequestHold } from '../request/request-hold.ts'
import { RequestIds } from '../request/request-id.ts'
import { Secrets } from '../callers/secrets/secrets.ts'
import { WorkerPorts } from './worker-ports.ts'
import { Tunnels } from '../request/forward/tunnels.ts'
import { activeChecks } from '../upstream/health/health-checks.ts'
import { Connections } from '../upstream/connections/connections.ts'
import { LiveUpstreams } from '../upstream/live-upstreams.ts'
import { targetProbe } from '../upstream/health/probes.ts'
import { reportUpstreams } from '../upstream/report.ts'
import type { TlsAcceptor } from '../downstream/tls/tls-acceptor.ts'
import type {
  WorkerStart,
  Addresses,
  Change,
  SupervisorCalls,
  WorkerCalls,
} from './worker-protocol.ts'
import type { CompilePlugin, PluginService } from '../request/phases/plugin.ts'
import { Recorder } from '../request/records/recorder.ts'
import { WorkerServices } from '../request/phases/worker-services.ts'
import { connectThread, moved, type Remote } from '../base/rpc.ts'
import { subrequests } from '../request/forward/subrequest.ts'
import type { RequestServices } from '../request/services.ts'
import { RecentTraffic } from '../base/metrics/recent-traffic.ts'
import { changesRoutes, parseChange } from '../base/definition-text.ts'

/** How often a worker reports usage, while there is any. */
export const USAGE_REPORT_MS = 100
/** How often workers check for series of removed names, and for how many consecutive checks a name must be missing. */
const SERIES_LOOK_MS = 60_000

const CLOCKS = { epochMs, steadyMs, sharedClockMs }

/** A worker's start data, and its connection to the supervisor. */
type Host = {
  readonly start: WorkerStart
  readonly supervisor: Remote<SupervisorCalls>
  /** Calls the supervisor without waiting for a result. */
  readonly tell: <Name extends keyof SupervisorCalls>(
    name: Name,
    ...args: Parameters<SupervisorCalls[Name]>
  ) => void
}

type Optional = {
  readonly guard: TargetGuard
  readonly extensions: GatewayExtensions
  readonly metrics: WorkerMetrics
  readonly secrets: Secrets
  readonly acceptor: (metrics: WorkerMetrics) => TlsAcceptor | null
  /** Grows when a config needs more plugins. */
  readonly pluginCode: Map<string, CompilePlugin<PluginDeclaration>>
  readonly pluginServices: ReadonlyMap<string, PluginService>
}

/**
 * Runs a worker in this thread, controlled by the supervisor at the other end of `port`. Resolves with a function that
 * stops it. Throws PLUGIN_UNUSABLE if an operator's plugin cannot be loaded.
 */
export async function startWorker(start: WorkerStart, port: MessagePort): Promise<() => void> {
  const calls = {}
  const loaded = Promise.withResolvers<void>()
  // The port queues the supervisor's calls until it has a listener.
  const supervisor = connectThread<SupervisorCalls>(
    {
      postMessage: port.postMessage.bind(port),
      on: (event, listener) => void loaded.promise.then(() => port.on(event, listener)),
    },
    calls,
  )
  const tell: Host['tell'] = (method, ...args) =>
    void supervisor.$callRaw({ method, args, event: true })
  const host = { start, supervisor, tell }
  const optional = await loadOptional(host)
  const own = runWorker(makeWorker(host, optional), optional.pluginCode)
  Object.assign(calls, own)
  loaded.resolve()
  // Nobody is left to hear of a failure.
  return () =>
    void own.drain({ quietMs: 0, drainMs: start.settings.drainMs }, 'drain').catch(() => {})
}

/** Creates the components of a worker. */
function makeWorker(host: Host, optional: Optional) {
  const { start, supervisor, tell } = host
  const { index, affinityKey, settings } = start
  const { sealKeys } = settings
  const warn = (fields: object, message: string): void => tell('warn', fields, message)
  const log: SupervisorCalls['log'] = (...args) => tell('log', ...args)
  const deadlines = new Deadlines(now)
  const { extensions, guard, metrics, secrets } = optional
  const connections = new Connections(deadlines, guard, secrets)
  const random = new Random(randomInt(2 ** 32))
  const upstreams = liveUpstreams(connections, { guard, secrets, extensions }, random, warn)
  const current = new CurrentTable()
  const adopter = new TableAdopter(current, upstreams)
  const consumers = new Consumers(start.consumerStore)
  const counters = new Counters(start.counters, index)
  const { usage, sharedCounts, events, reportUsage } = usageOf(host, counters.seed)
  const counting = {
    counters,
    sharedCounts,
    limitStore: extensions.services.find('limitStore'),
    usage,
  }
  const tls = optional.acceptor(metrics)
  const shedding = sheddingOf(settings.shedLateMs)
  const shared = { after, current, metrics, now, random, shedding, tls, warn }
  const own = { affinityKey, consumers, secrets, sealKeys, guard, log, ...CLOCKS }
  const services = new WorkerServices(
    optional.pluginServices,
    { ...shared, ...own, ...counting, subrequest: subrequests({ ...shared, upstreams }) },
    {
      worker: index,
      config: extensions.config,
      shared: start.services,
      call: (...args) => supervisor.callService(...args),
    },
  )
  const plugins = new Plugins(services.services, optional.pluginCode)
  const held = heldRequests({ consumers, plugins, current, deadlines }, settings.routeDrainMs)
  const records = recorderOf(host, metrics, random)
  const tracer = extensions.services.find('tracer')
  const live = {
    ...shared,
    plugins,
    upstreams,
    secrets,
    ...held,
    records,
    events,
    tracer,
    reservedPaths: extensions.services.findAll('reservedPaths'),
    requestIds: new RequestIds(),
    hold: new RequestHold(),
    traffic: new RecentTraffic(now()),
  }
  const listeners = listenersOf(new Pipeline(live), live, deadlines, start)
  const ports = new WorkerPorts({
    ...live,
    ...listeners,
    start,
    guard,
    deadlines,
    onApplied: (...args) => tell('applied', ...args),
  })
  const rest = { adopter, extensions, services, connections, listeners, ports, reportUsage }
  return { ...host, ...live, ...own, ...counting, ...rest }
}

type Parts = ReturnType<typeof makeWorker>

/** Creates what gathers quota usage, the counts of shared limits, and events. No timer runs while all are unused. */
function usageOf({ start, tell }: Host, seed: readonly [number, number]) {
  let isDue = false
  const reportSoon = (): void => {
    if (isDue) return
    isDue = true
    // The timer must not belong to the plugin and the request that happen to start it.
    PLUGIN_SCOPE.exit(() => setTimeout(reportUsage, USAGE_REPORT_MS).unref())
  }
  const usage = new UsageBook(seed, reportSoon)
  const sharedCounts = new SharedCounts(seed, reportSoon)
  const events = new RequestEvents(start.events, reportSoon)
  const reportUsage = (): void => {
    isDue = false
    const happened = events.take()
    if (happened !== null) tell('addEvents', happened)
    const counts = sharedCounts.take()
    if (counts !== null) tell('addCounts', counts)
    const taken = usage.take(epochMs())
    if (taken !== null) tell('addUsage', taken.batch, columnsOf(taken.counts))
  }
  return { usage, sharedCounts, events, reportUsage }
}

/** Requests that outlive a config change. */
function heldRequests(
  parts: {
    readonly consumers: Consumers
    readonly plugins: Plugins
    readonly current: CurrentTable
    readonly deadlines: Deadlines
  },
  drainMs: number,
): { readonly routeDrain: RouteDrain; readonly tunnels: Tunnels } {
  const { current, deadlines } = parts
  const callers = new RevocationCheck({ ...parts, epochMs })
  const routeDrain = new RouteDrain(current, { deadlines, drainMs, callers })
  return { routeDrain, tunnels: new Tunnels(deadlines, routeDrain) }
}

/** Creates the Recorder. The supervisor returns the memory of each batch. */
function recorderOf({ start, supervisor }: Host, metrics: WorkerMetrics, random: Random): Recorder {
  const { settings } = start
  const recorder: Recorder = new Recorder({
    ...settings.blocks,
    isOn: start.sendsBlocks,
    metrics,
    random,
    epochMs,
    log: settings.records?.settings ?? null,
    later: after,
    sendLines: ({ bytes, records }) =>
      void supervisor
        .writeRecords(moved(bytes), records)
        .then((back) => recorder.lines.taken(back)),
    sendBlock: ({ bytes, ...counts }) =>
      void supervisor.addBlock(moved(bytes), counts).then((back) => recorder.blocks.taken(back)),
  })
  return recorder
}

/** Starts the timers of a worker, and returns the functions with which the supervisor controls it. */
function runWorker(parts: Parts, code: Optional['pluginCode']): WorkerCalls {
  // A change may wait for the code of plugins. Calls that rely on it wait too.
  let changed = Promise.resolve()
  let drained: Promise<void> | null = null
  const stopLooking = alignedInterval(SERIES_LOOK_MS, () => {
    parts.metrics.look(parts.current)
    parts.ports.lookAtSeries()
  })
  return {
    change(step) {
      // A rejection ends the worker, like any other bug.
      changed = changed.then(async () => {
        const puts = textsOf(step)
        const missing = [...mentionedPlugins(puts).difference(code)]
        for (const [name, compile] of await loadPluginCode(missing)) code.set(name, compile)
        return change(parts, step, puts)
      })
    },
    listen: (addresses, isShared, inherited) =>
      changed.then(() => withInheritedSockets(inherited, () => listen(parts, addresses, isShared))),
    listSockets: listOpenSockets,
    hold: (isHeld) => void changed.then(() => parts.hold.set(isHeld)),
    expire: (isExpired) => void changed.then(() => (parts.current.isExpired = isExpired)),
    recordBlocks: (isOn) => void (parts.records.sendsBlocks = isOn),
    drain: (times, endless) => (drained ??= drain(parts, times, endless).finally(stopLooking)),
    learnUsage: (totals, through) => parts.usage.learn(totalsOf(totals), through),
    learnCounts: (response) => learnCounts(parts, response),
    measure: (step) => changed.then(() => parts.traffic.measure(step, now())),
    resume: (end) => void changed.then(() => parts.traffic.resume(end, now())),
    reportTargets: () => reportUpstreams(parts.upstreams.all(), now()),
    readCounters(counters) {
      const workers = workersOf(parts.start.counters)
      return readCounters(counters, { ...parts, workers, sharedSeed: parts.sharedCounts.seed })
    },
    serviceMessage: (plugin, ...args) => parts.services.onMessage(plugin, ...args),
  }
}

/** The counters are shared by all workers, so only one worker adds these counts. */
function learnCounts(
  { plugins, counters, sharedCounts }: Parts,
  { seed, counts }: CountsResponse,
): void {
  if (seed !== null && sharedCounts.setSeed(seed)) plugins.reset()
  for (const counted of counts) {
    const [a, b, , , , , cost] = counted
    counters.countElsewhere(ruleOf(counted), cost, { a, b }, steadyMs())
  }
}

function change(parts: Parts, message: Change, texts: readonly string[]): void {
  const { adopter, consumers, current, routeDrain, metrics, secrets, ports, tls } = parts
  if (message.consumers !== null) consumers.adopt(message.to.step, message.consumers)
  const parsed = parseChange(texts, message.deletes)
  const closed = secrets.adopt(parsed)
  parts.extensions.config.notify(parsed)
  const unusable = tls?.certificates.adopt(parsed) ?? []
  const refused = adopter.adopt(parsed)
  const quarantined = [
    ...refused,
    ...unusable,
    ...secrets.withoutUnusedDefaults(closed, current.table),
  ]
  current.revision = message.to.revision
  current.rollout = message.to.rollout ?? null
  metrics.configChanged(now(), current)
  const written = parsed.puts.map(({ kind }) => kind)
  if (changesRoutes(written, parsed.deletes)) parts.traffic.routesChanged(now())
  routeDrain.look()
  ports.adopt()
  if (!message.isPartial) ports.applied(message.to, quarantined)
}

async function drain(parts: Parts, times: DrainTimes, endless: EndlessStreams): Promise<void> {
  const { connections, listeners, records, services } = parts
  const { ports, tunnels, upstreams } = parts
  if (endless === 'close') parts.routeDrain.closeEndless()
  await drainTraffic({ ...listeners, ports, tunnels }, times)
  await services.close()
  upstreams.close()
  await connections.close()
  records.flush()
  await parts.extensions.stop()
  parts.reportUsage()
}

function textsOf({ puts }: Change): readonly string[] {
  return puts instanceof Uint8Array ? linesOf(new Uint8Array(puts)) : puts
}

type Listeners = {
  readonly http: Http1Listener
  readonly https: Http1Listener | null
  readonly createListener: (protocol: 'http' | 'https') => Http1Listener
}

function listenersOf(
  { serve }: Pipeline,
  {
    current,
    metrics,
    records,
    requestIds,
    tls,
  }: Pick<RequestServices, 'current' | 'metrics' | 'records' | 'requestIds'> & {
    readonly tls: TlsAcceptor | null
  },
  deadlines: Deadlines,
  start: WorkerStart,
): Listeners {
  const { settings } = start
  const parts: Omit<ListenerDependencies, 'http2'> = {
    serve,
    nextRequestId: () => requestIds.next(),
    onRefused: (refused) => {
      metrics.count('refused')
      if (refused !== null) records.addRefused(refused, current.revision)
    },
    onTooMany: () => metrics.count('clientsRefused'),
    deadlines,
    bounds: settings.clients,
    clients: new ClientCount(start.metrics, start.index),
    trusted: trustedProxiesOf(settings.network),
    proxyProtocol: settings.network.proxyProtocol,
  }
  const http2 = http2DependenciesOf(settings.network.http2, metrics)
  const createListener: Listeners['createListener'] = (protocol) =>
    new Http1Listener({ ...parts, tls: protocol === 'https' ? tls : null, http2: http2[protocol] })
  const https = settings.https === null ? null : createListener('https')
  return { http: createListener('http'), https, createListener }
}

async function listen(
  { listeners, ports, start, tls }: Parts,
  addresses: Addresses,
  isShared: boolean,
): ReturnType<WorkerCalls['listen']> {
  const { http, https } = listeners
  try {
    const httpPort = await http.listen({ ...addresses.http, isShared })
    const httpsPort =
      addresses.https === null
        ? null
        : ((await https?.listen({ ...addresses.https, isShared })) ?? null)
    const own = { http: httpPort, https: httpsPort }
    if (tls !== null) tls.port = httpsPort
    // A ready gateway also has the ports of its Listeners and Streams open, so the gateway that had them before can now be stopped.
    await ports.open(own, isShared)
    setImmediate(() => {
      flushCompileCache()
      // Collect garbage now. Later it would delay requests, so a thread leaves that to V8.
      if (start.settings.workers > 1) settleHeap(Infinity)
    })
    return own
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    return { code, reason: describeError(error) }
  }
}

/** Loads optional modules only if they are used, because they cost memory. */
async function loadOptional({ start, tell }: Host): Promise<Optional> {
  const { settings, tls } = start
  const accepting = tls === null ? null : await import('../downstream/tls/tls-acceptor.ts')
  const guard = new TargetGuard(start.denied, (denial) =>
    tell('log', 'warn', denial, TARGET_DENIED),
  )
  const extensions = new GatewayExtensions((...args) => tell('warn', ...args))
  const metrics = new WorkerMetrics(start.metrics, start.index)
  const secrets = new Secrets(settings.sealKeys)
  const alarms = {
    raise: (name: string, reason: string) => tell('raiseAlarm', name, reason),
    clear: (name: string) => tell('clearAlarm', name),
  }
  await extensions.start('worker', {
    options: settings,
    alarms,
    secrets,
    guard,
    metrics,
    worker: start.index,
  })
  return {
    guard,
    extensions,
    metrics,
    secrets,
    acceptor: (metrics) =>
      tls === null || accepting === null
        ? null
        : new accepting.TlsAcceptor(settings.sealKeys, tls.ticketKeys, metrics, {
            epochMs,
            fallback: settings.httpsCertificate,
            protocols: extensions.services.findAll('tlsProtocol'),
            warn: (fields, message) => tell('warn', fields, message),
          }),
    pluginCode: new Map(await loadPluginCode(OWN_NAMES)),
    pluginServices: await loadPluginServices(),
  }
}

/** Null if load shedding is off. */
function sheddingOf(shedLateMs: number): Shedding | null {
  if (shedLateMs === 0) return null
  const shedding = new Shedding(shedLateMs)
  watchLateness(now, (lateMs) => shedding.looked(lateMs))
  return shedding
}

function epochMs(): number {
  return Date.now()
}

/** Bound, not wrapped: each request calls it seven times. */
const now = performance.now.bind(performance)

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}

function liveUpstreams(
  connections: Connections,
  { guard, secrets, extensions }: Pick<Optional, 'guard' | 'secrets' | 'extensions'>,
  random: Random,
  warn: SupervisorCalls['warn'],
): LiveUpstreams {
  const watchTargets = activeChecks({ probe: targetProbe(guard, secrets), now, random })
  const discover: Discover = (options, onChange) =>
    new Discovery(options, { sources: extensions.services.findAll('targetSources'), now, onChange })
  return new LiveUpstreams(connections, {
    random,
    now,
    watchTargets,
    discover,
    onFailure: (fields) => warn(fields, 'a target failed'),
  })
}
