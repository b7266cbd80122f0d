import { randomBytes, randomInt } from 'node:crypto'
import { flushCompileCache } from 'node:module'
import { performance } from 'node:perf_hooks'
import { parentPort, workerData } from 'node:worker_threads'
import { TargetGuard } from '../../shared/net/target-guard.ts'
import { steadyMs } from '../base/steady-clock.ts'
import { assert, unreachable } from '../../shared/assert.ts'
import { describeError } from '../../shared/errors.ts'
import type { CountsResponse } from '../../shared/protocols/count-protocol.ts'
import type { EndedSession } from '../../shared/callers/ended-sessions.ts'
import { settleHeap } from '../../shared/process/settle-heap.ts'
import { Random } from '../../shared/random.ts'
import { WorkerCache } from '../../plugins/cache/store/worker-cache.ts'
import { CurrentTable } from '../base/current-table.ts'
import { linesOf } from '../config/last-good/last-good-format.ts'
import { TableAdopter } from '../config/table-adopter.ts'
import { Consumers } from '../callers/consumers/consumers.ts'
import { Deadlines } from '../base/deadlines.ts'
import { Discovery, type Discover } from '../upstream/discovery/discovery.ts'
import { drainTraffic } from './drain.ts'
import { RequestEvents } from '../request/request-events.ts'
import { RevocationCheck } from '../request/revocation-check.ts'
import { RouteDrain } from '../request/route-drain.ts'
import { watchLateness } from './lateness.ts'
import { workersOf } from '../callers/limits/counter-memory.ts'
import { Counters } from '../callers/limits/counters.ts'
import type { LimitStore } from '../callers/limits/limit-store.ts'
import { readCounters } from '../callers/limits/readings.ts'
import { ruleOf, SharedCounts } from '../callers/limits/shared-counts.ts'
import { Shedding } from '../callers/limits/shedding.ts'
import { Http1Listener, type ListenerParts } from '../downstream/http1.ts'
import { http2PartsOf } from '../downstream/http2-parts.ts'
import type { CounterSink } from '../base/metrics/counters.ts'
import { ClientCount } from '../base/metrics/client-count.ts'
import { lookTogether } from '../base/metrics/looks.ts'
import { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import { Pipeline } from '../request/pipeline.ts'
import { trustedProxiesOf } from '../downstream/network-options.ts'
import { loadPluginCode, type PluginCode } from '../request/phases/code.ts'
import type { PluginServices } from '../request/phases/plugin.ts'
import { containStrayErrors } from '../request/phases/plugin-scope.ts'
import { Plugins } from '../request/phases/route-plugins.ts'
import { renewalsOf } from '../../plugins/auth/oidc/renewals.ts'
import { Adoptions } from '../../plugins/auth/key-auth/adoptions.ts'
import { UsageBook } from '../callers/quotas/usage-book.ts'
import { columnsOf, totalsOf } from '../callers/quotas/usage-columns.ts'
import { Passwords } from '../../plugins/auth/basic-auth/passwords.ts'
import { RequestHold } from '../request/request-hold.ts'
import { RequestIds } from '../request/request-id.ts'
import type { RedisSettings } from '../callers/redis/redis-settings.ts'
import { Scripts, type ScriptServices } from '../../plugins/script/sandbox/scripts.ts'
import { Secrets } from '../callers/secrets/secrets.ts'
import { EndedTable } from '../../plugins/auth/oidc/ended-table.ts'
import { Nonces } from '../../plugins/auth/hmac/nonces.ts'
import { WorkerStreams } from '../downstream/streams/worker-streams.ts'
import { McpSessions } from '../../plugins/mcp/sessions.ts'
import { Tunnels } from '../request/forward/tunnels.ts'
import { activeChecks } from '../upstream/health/health-checks.ts'
import { Connections } from '../upstream/connections/connections.ts'
import { LiveUpstreams } from '../upstream/live-upstreams.ts'
import { targetProbe } from '../upstream/health/probes.ts'
import { reportUpstreams } from '../upstream/report.ts'
import type { TlsAcceptor } from '../downstream/tls/tls-acceptor.ts'
import type { Tracer } from '../request/tracing/tracer.ts'
import { workerRecorder } from './worker-records.ts'
import type { FromWorker, ToWorker, WorkerStart } from './worker-protocol.ts'
import type { WorkerThreadData } from './worker-thread.ts'

/** How often a worker reports usage. */
export const USAGE_REPORT_MS = 100
/**
 * How often workers otherwise look for series of removed names, and in how many looks in a row a name must be missing.
 */
const SERIES_LOOK_MS = 60_000

const { startPort } = workerData as WorkerThreadData // Only `startWorkerThread` starts this file.
/** Arrives while the code loads or later: see `prepareWorkerThread`. */
const start = await new Promise<WorkerStart>((resolve) => startPort.once('message', resolve))
startPort.close()

type Tell = (message: FromWorker) => void

type Optional = {
  readonly tracer: (metrics: WorkerMetrics) => Tracer | null
  readonly acceptor: (metrics: WorkerMetrics) => TlsAcceptor | null
  readonly limitStore: (LimitStore & { close(): void }) | null
  readonly pluginCode: PluginCode
}

/** Creates the parts of a worker thread. */
function makeWorker(tell: Tell, optional: Optional) {
  const { index, metrics: memory } = start
  const deadlines = new Deadlines(now)
  const guard = new TargetGuard(start.denied, (denial) => tell({ type: 'denied', ...denial }))
  const connections = new Connections(deadlines, guard)
  const random = new Random(randomInt(2 ** 32))
  const upstreams = liveUpstreams(connections, { guard, random, tell })
  const current = new CurrentTable()
  const adopter = new TableAdopter(current, upstreams)
  const consumers = new Consumers(start.consumerStore)
  const secrets = new Secrets(start.sealKeys)
  const passwords = new Passwords()
  const { sealKeys } = start
  const metrics = new WorkerMetrics(memory, index)
  const counters = new Counters(start.counters, index)
  const attemptCounters = new Counters(start.attempts, index)
  const tellEnded = (ended: readonly EndedSession[]): void => tell({ type: 'sessions', ended })
  const endedSessions = new EndedTable(start.endedSessions, index, tellEnded)
  const usage = new UsageBook(counters.seed)
  const sharedCounts = new SharedCounts(counters.seed)
  const { limitStore } = optional
  const cache = new WorkerCache(start.cache, index, tell)
  const counting = { counters, attemptCounters, sharedCounts, limitStore, usage }
  const nonces = new Nonces(start.nonces, index)
  const keys = { adoptions: new Adoptions(tell), sealKeys, passwords, nonces, endedSessions }
  const warn: PluginServices['warn'] = (fields, message) =>
    tell({ type: 'warning', fields, message })
  const log: ScriptServices['log'] = (level, fields, message) =>
    tell({ type: 'log', level, fields, message })
  const scripts = new Scripts({ upstreams, current, secrets, after, now, warn, log })
  const tls = optional.acceptor(metrics)
  const shared = { after, current, metrics, random, shedding: sheddingOf(), tls, warn }
  const own = { consumers, secrets, scripts, guard, cache, epochMs, steadyMs }
  const services = { ...shared, ...own, ...keys, ...counting, renewals: renewalsOf(tell) }
  const plugins = new Plugins(services, optional.pluginCode)
  const held = heldRequests({ consumers, plugins, current, deadlines })
  const requestIds = new RequestIds()
  const hold = new RequestHold()
  const records = workerRecorder(start, { metrics, random, tell, epochMs })
  const events = new RequestEvents(start.events)
  const tracer = optional.tracer(metrics)
  const live = {
    ...shared,
    plugins,
    upstreams,
    ...held,
    records,
    events,
    tracer,
    requestIds,
    mcpSessions: new McpSessions(start.affinityKey),
    hold,
    now,
  }
  const pipeline = new Pipeline(live)
  const listeners = listenersOf(tls, metrics, {
    serve: pipeline.serve,
    nextRequestId: () => requestIds.next(),
    onRefused: (refused) => {
      metrics.count('refused')
      if (refused !== null) records.addRefused(refused)
    },
    onTooMany: () => metrics.count('clientsRefused'),
    deadlines,
    ...aboutClients(),
  })
  const streams = new WorkerStreams({ ...live, start, guard, deadlines, tell })
  return { ...live, adopter, ...own, connections, listeners, streams, ...counting }
}

type Parts = ReturnType<typeof makeWorker>

/** Requests that last longer than a config change. */
function heldRequests(parts: {
  readonly consumers: Consumers
  readonly plugins: Plugins
  readonly current: CurrentTable
  readonly deadlines: Deadlines
}): { readonly routeDrain: RouteDrain; readonly tunnels: Tunnels } {
  const { current, deadlines } = parts
  const callers = new RevocationCheck({ ...parts, epochMs })
  const routeDrain = new RouteDrain(current, { deadlines, drainMs: start.routeDrainMs, callers })
  return { routeDrain, tunnels: new Tunnels(deadlines, routeDrain) }
}

/** Runs a worker thread: its listeners, its routing table, its connections. The supervisor controls it by messages. */
function runWorker(tell: Tell, optional: Optional): (message: ToWorker) => void {
  const parts = makeWorker(tell, optional)
  const telling = setInterval(() => tellUsage(parts, tell), USAGE_REPORT_MS)
  lookTogether(SERIES_LOOK_MS, () => {
    parts.metrics.look(parts.current)
    parts.streams.lookAtSeries()
  })
  return (message) => {
    switch (message.type) {
      case 'change':
        change(parts, message)
        return
      case 'listen':
        // `listen` and `drain` handle their own failures, or end the thread, which the supervisor notices.
        void listen({ ...parts.listeners, streams: parts.streams }, message, tell)
        return
      case 'hold':
        parts.hold.set(message.isHeld)
        return
      case 'records-taken':
        parts.records.lines.taken(message.lines)
        return
      case 'record-blocks':
        parts.records.sendsBlocks = message.isOn
        return
      case 'block-taken':
        parts.records.blocks.taken(message.bytes)
        return
      case 'join-fetch':
        parts.cache.joined(message.key, message.port)
        return
      case 'drain':
        void drain(parts, { quietMs: message.quietMs, telling }, tell)
        return
      case 'learn-usage':
        parts.usage.learn(totalsOf(message.totals), message.through)
        return
      case 'learn-counts':
        learnCounts(parts, message.response)
        return
      case 'report-targets':
        tell(respondTo(message, parts.upstreams, now()))
        return
      case 'read-counters':
        // Never rejects.
        void tellReadings(parts, message, tell)
        return
      default:
        unreachable(message)
    }
  }
}

/** Reports the use of quotas, the counts of shared limits, and events. */
function tellUsage({ events, sharedCounts, usage }: Parts, tell: Tell): void {
  const happened = events.take()
  if (happened !== null) tell({ type: 'events', ...happened })
  const counts = sharedCounts.take()
  if (counts !== null) tell({ type: 'counts', counts })
  const taken = usage.take(epochMs())
  if (taken === null) return
  tell({ type: 'usage', batch: taken.batch, counts: columnsOf(taken.counts) })
}

async function tellReadings(
  parts: Parts,
  { ask, counters }: Extract<ToWorker, { type: 'read-counters' }>,
  tell: Tell,
): Promise<void> {
  const workers = workersOf(start.counters)
  const { seed: sharedSeed } = parts.sharedCounts
  const readings = await readCounters(counters, { ...parts, workers, sharedSeed, steadyMs })
  tell({ type: 'readings', ask, readings })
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

function change(parts: Parts, message: Extract<ToWorker, { type: 'change' }>): void {
  const { adopter, consumers, current, routeDrain, metrics, scripts, secrets, streams, tls } = parts
  const puts = textsOf(message)
  parts.cache.purges.adopt(puts)
  if (message.consumers !== null) consumers.adopt(message.to.step, message.consumers)
  const closed = secrets.adopt(puts, message.deletes)
  scripts.expect(puts)
  const unusable = tls?.certificates.adopt(puts, message.deletes) ?? []
  const quarantined = [...adopter.adopt(puts, message.deletes), ...unusable, ...closed]
  metrics.configChanged(now(), current)
  routeDrain.look()
  streams.adopt()
  if (!message.isPartial) streams.applied(message.to, quarantined)
}

async function drain(
  parts: Parts,
  { quietMs, telling }: { readonly quietMs: number; readonly telling: NodeJS.Timeout },
  tell: Tell,
): Promise<void> {
  const { connections, limitStore, listeners, records, scripts } = parts
  const { streams, tracer, tunnels, upstreams } = parts
  const times = { quietMs, drainMs: start.drainMs }
  await Promise.all([drainTraffic({ ...listeners, tunnels }, times), streams.drain()])
  await scripts.close()
  parts.cache.onClose()
  upstreams.close()
  await connections.close()
  limitStore?.close()
  records.flush()
  await tracer?.close()
  clearInterval(telling)
  tellUsage(parts, tell)
  tell({ type: 'drained' })
}

function textsOf({ puts }: Extract<ToWorker, { type: 'change' }>): readonly string[] {
  return puts instanceof Uint8Array ? linesOf(new Uint8Array(puts)) : puts
}

type Listeners = { readonly http: Http1Listener; readonly https: Http1Listener | null }

/** The options that concern clients: trusted proxies and limits. */
function aboutClients(): Pick<ListenerParts, 'bounds' | 'clients' | 'trusted' | 'proxyProtocol'> {
  const { network, metrics, index } = start
  return {
    bounds: start.clients,
    clients: new ClientCount(metrics, index),
    trusted: trustedProxiesOf(network),
    proxyProtocol: network.proxyProtocol,
  }
}

function listenersOf(
  tls: TlsAcceptor | null,
  counts: CounterSink,
  parts: Omit<ListenerParts, 'http2'>,
): Listeners {
  const http2 = http2PartsOf(start.network.http2, counts)
  const https = tls === null ? null : new Http1Listener({ ...parts, tls, http2: http2.https })
  return { http: new Http1Listener({ ...parts, http2: http2.http }), https }
}

async function listen(
  { http, https, streams }: Listeners & { readonly streams: WorkerStreams },
  { addresses, isShared }: Extract<ToWorker, { type: 'listen' }>,
  tell: Tell,
): Promise<void> {
  try {
    const httpPort = await http.listen({ ...addresses.http, isShared })
    const httpsPort =
      addresses.https === null
        ? null
        : ((await https?.listen({ ...addresses.https, isShared })) ?? null)
    const ports = { http: httpPort, https: httpsPort }
    // A ready gateway has the ports of its Streams too. So the gateway that had them before may now be stopped.
    await streams.open(ports, isShared)
    tell({ type: 'listening', ports })
    flushCompileCache()
    // Collect garbage now, once. Later it would delay requests.
    settleHeap(Infinity)
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    tell({ type: 'listen-failed', code, reason: describeError(error) })
  }
}

/** Loads optional modules only if they are used, because they cost memory. */
async function loadOptional(tell: Tell): Promise<Optional> {
  const { traces, tls, redis } = start
  const tracing = traces === null ? null : await import('../request/tracing/tracer.ts')
  const accepting = tls === null ? null : await import('../downstream/tls/tls-acceptor.ts')
  const limitStore = redis === null ? null : await limitStoreOf(redis, tell)
  return {
    tracer: (metrics) =>
      traces === null || tracing === null ? null : new tracing.Tracer(traces, metrics),
    acceptor: (metrics) =>
      tls === null || accepting === null
        ? null
        : new accepting.TlsAcceptor(start.sealKeys, tls.ticketKeys, metrics, epochMs),
    limitStore,
    pluginCode: await loadPluginCode(),
  }
}

async function limitStoreOf(redis: RedisSettings, tell: Tell): Promise<Optional['limitStore']> {
  const { openRedisLimits } = await import('../callers/redis/redis-limits.ts')
  return openRedisLimits(redis, {
    random: new Random(randomInt(2 ** 32)),
    owner: randomBytes(8).toString('base64url'),
    onTrouble: (trouble) => tell({ type: 'redis', trouble }),
  })
}

/** Null if load shedding is off. */
function sheddingOf(): Shedding | null {
  if (start.shedLateMs === 0) return null
  const shedding = new Shedding(start.shedLateMs)
  watchLateness(now, (lateMs) => shedding.looked(lateMs))
  return shedding
}

function epochMs(): number {
  return Date.now()
}

/** Bound, not wrapped: each request asks seven times. */
const now = performance.now.bind(performance)

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}

function liveUpstreams(
  connections: Connections,
  parts: { readonly guard: TargetGuard; readonly random: Random; readonly tell: Tell },
): LiveUpstreams {
  const { guard, random, tell } = parts
  const watchTargets = activeChecks({ probe: targetProbe(guard), now, random })
  const discover: Discover = (options, onChange) => new Discovery(options, { guard, now, onChange })
  return new LiveUpstreams(connections, {
    random,
    now,
    watchTargets,
    discover,
    onBadResponse: (fields) =>
      tell({ type: 'warning', fields, message: 'a target sent a malformed response' }),
  })
}

function respondTo(
  { ask }: Extract<ToWorker, { type: 'report-targets' }>,
  upstreams: LiveUpstreams,
  nowMs: number,
): FromWorker {
  return { type: 'targets', ask, upstreams: reportUpstreams(upstreams.all(), nowMs) }
}

const port = parentPort
assert(port !== null, 'this file runs as a worker thread')
// Messages that arrive before this listener are queued.
const tell: Tell = (message) => {
  if (message.type === 'records') port.postMessage(message, [message.lines.buffer])
  else if (message.type === 'block') port.postMessage(message, [message.block.bytes.buffer])
  else if ('port' in message) port.postMessage(message, [message.port])
  else port.postMessage(message)
}
containStrayErrors()
port.on('message', runWorker(tell, await loadOptional(tell)))
