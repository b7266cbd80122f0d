import { catalog } from '#shared/registry/catalog.ts'
import { randomInt } from 'node:crypto'
import { flushCompileCache } from 'node:module'
import { performance } from 'node:perf_hooks'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { describeError } from '#shared/base/errors.ts'
import { TargetGuard, TARGET_DENIED } from '#shared/net/target-guard.ts'
import { settleHeap } from '#shared/process/settle-heap.ts'
import { sharedClockMs, steadyMs } from '../base/steady-clock.ts'
import { Random } from '#shared/base/random.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import { CurrentTable } from '../base/current-table.ts'
import { Deadlines } from '../base/deadlines.ts'
import { alignedInterval } from '../base/metrics/aligned-interval.ts'
import { RecentTraffic } from '../base/metrics/recent-traffic.ts'
import { WorkerMetrics } from '../base/metrics/worker-metrics.ts'
import { Consumers } from '../callers/consumers/consumers.ts'
import type { LimitStore } from '../callers/limits/limit-store.ts'
import type { LoadShedder } from '../callers/limits/load-shedder.ts'
import { unpackTotals } from '../callers/quotas/usage-columns.ts'
import { Secrets } from '../callers/secrets/secrets.ts'
import type { Change } from '../config/change-queue.ts'
import { applyChange, swap } from '../config/swap.ts'
import { TableAdopter } from '../config/table-adopter.ts'
import type { DrainTimes } from '../downstream/http1.ts'
import { listOpenSockets } from '../downstream/listening-port.ts'
import { withInheritedSockets } from '../downstream/listening-sockets.ts'
import { innerSender } from '../request/forward/inner-request.ts'
import { Tunnels } from '../request/forward/tunnels.ts'
import { loadPluginCode, loadPluginServices, type PluginCode } from '../request/phases/code.ts'
import type { PluginService } from '../request/phases/plugin.ts'
import { Plugins } from '../request/phases/route-plugins.ts'
import { WorkerServices } from '../request/phases/worker-services.ts'
import { Pipeline } from '../request/pipeline.ts'
import { RequestHold } from '../request/request-hold.ts'
import { RequestIds } from '../request/request-id.ts'
import { RevocationCheck } from '../request/revocation-check.ts'
import { RouteDrain } from '../request/route-drain.ts'
import { openUpstreams } from '../upstream/open-upstreams.ts'
import { reportUpstreams } from '../upstream/report.ts'
import { saveEndpoints, saveHealth } from '../upstream/saved-targets.ts'
import { drainPorts, drainTraffic, type EndlessStreams } from './drain.ts'
import { GatewayExtensions, listLocalPorts } from './extensions.ts'
import { startShedding } from './lateness.ts'
import { SupervisorLink, type Supervisor } from './supervisor-link.ts'
import { WorkerCounts } from './worker-counts.ts'
import { WorkerListeners } from './worker-listeners.ts'
import { WorkerPorts } from './worker-ports.ts'
import type { Addresses, WorkerCalls, WorkerStart } from './worker-protocol.ts'
import { connectRecorder } from './worker-records.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import { TeamConsumers } from '../callers/consumers/team-consumers.ts'

/** How often workers check for series of removed names, and for how many consecutive checks a name must be missing. */
const SERIES_PRUNE_MS = 60_000

const CLOCKS = {
  /** Bound, not wrapped: each request calls it seven times. */
  now: performance.now.bind(performance),
  epochMs: (): number => Date.now(),
  sharedClockMs,
  steadyMs,
}

/** What a test may use in place of the parts that a worker creates. */
export type Replacements = {
  readonly clocks?: Partial<typeof CLOCKS>
  readonly guard?: TargetGuard
  readonly limitStore?: LimitStore
  /** Default: the code of a plugin loads when a definition mentions it. */
  readonly pluginCode?: PluginCode
  readonly pluginServices?: ReadonlyMap<string, PluginService>
  readonly random?: Random
  readonly shedding?: LoadShedder
  /** Schedules the sending of a partial batch of access records. */
  readonly delayRecords?: (ms: number, send: () => void) => void
  /** Usage, events and shared counts stay in the worker. */
  readonly keepsCounts?: boolean
}

/** A worker that does not listen yet. */
export type AssembledWorker = {
  readonly parts: Parts
  readonly calls: WorkerCalls
  /** Like `calls.change`, but at once: the code of the plugins must be loaded. Returns the definitions that cannot be used. */
  readonly changeNow: (
    step: Change & { readonly puts: readonly string[] },
  ) => readonly QuarantinedDefinition[]
}

/**
 * Runs a worker in this thread, controlled by the supervisor at the other end of `port`. Resolves with a function that
 * stops it. Throws PLUGIN_UNUSABLE if an operator's plugin cannot be loaded.
 */
export async function startWorker(start: WorkerStart, port: MessagePort): Promise<() => void> {
  const supervisor = new SupervisorLink(port)
  const { calls } = await assembleWorker(start, supervisor)
  supervisor.serve(calls)
  // Nobody is left to hear of a failure.
  return () =>
    void calls.drain({ quietMs: 0, drainMs: start.settings.drainMs }, 'drain').catch(() => {})
}

/** Creates a worker, for `startWorker` and for `raftway/testing`. Throws like `startWorker`. */
export async function assembleWorker(
  start: WorkerStart,
  supervisor: Supervisor,
  replacements: Replacements = {},
): Promise<AssembledWorker> {
  const parts = createParts(await loadModules(start, supervisor, replacements), replacements)
  return { parts, calls: handleCalls(parts), changeNow: (step) => swap(step, parts) }
}

/** Starts what loads code on demand: operators' plugins, extensions and TLS. */
async function loadModules(start: WorkerStart, supervisor: Supervisor, given: Replacements) {
  const { index: worker, settings: options } = start
  const { alarms, log, warn } = supervisor
  const clocks = { ...CLOCKS, ...given.clocks }
  const guard =
    given.guard ?? new TargetGuard(start.denied, (denial) => log('warn', denial, TARGET_DENIED))
  const metrics = new WorkerMetrics(start.metrics, worker)
  const secrets = new Secrets(options.sealKeys)
  const pluginCode = new Map(given.pluginCode ?? (await loadPluginCode(catalog().custom)))
  const pluginServices = given.pluginServices ?? (await loadPluginServices())
  const extensions = new GatewayExtensions(warn)
  const openChannel = (extension: string): MessagePort => {
    const { port1, port2 } = new MessageChannel()
    supervisor.send('openChannel', extension, port2)
    return port1
  }
  await extensions.start('worker', {
    options,
    alarms,
    guard,
    metrics,
    openChannel,
    secrets,
    worker,
  })
  const protocols = extensions.services.findAll('tlsProtocol')
  const host = { epochMs: clocks.epochMs, fallback: options.httpsCertificate, protocols, warn }
  const tls =
    start.tls &&
    new (await import('../downstream/tls/tls-acceptor.ts')).TlsAcceptor(
      options.sealKeys,
      start.tls.ticketKeys,
      metrics,
      host,
    )
  const code = { pluginCode, pluginServices }
  const progress = { hasWholeConfig: false }
  return { ...code, progress, start, supervisor, clocks, extensions, guard, metrics, secrets, tls }
}

function reportTargetsTo(supervisor: Supervisor) {
  return {
    onFailure: (fields: object): void => supervisor.warn(fields, 'a target failed'),
    onDiscoveryChange: (): void => supervisor.send('discoveryChanged'),
  }
}

/** Creates the components of a worker, each after those that it uses. */
function createParts(loaded: Awaited<ReturnType<typeof loadModules>>, given: Replacements) {
  const { start, supervisor, clocks, extensions, guard, metrics, secrets, tls } = loaded
  const { affinityKey, settings } = start
  const { epochMs, now } = clocks
  const { warn } = supervisor
  const deadlines = new Deadlines(now)
  const random = given.random ?? new Random(randomInt(2 ** 32))
  const current = new CurrentTable()
  const consumers = new Consumers(start.consumerStore)
  const shedding = given.shedding ?? startShedding(settings.shedLateMs, now)
  const shared = { after, current, metrics, now, random, secrets, shedding, tls, warn }

  const sources = extensions.services.findAll('targetSources')
  const dialing = { ...shared, ...reportTargetsTo(supervisor), deadlines, guard, sources }
  const { connections, upstreams } = openUpstreams({ ...dialing, zone: settings.zone })
  const adopter = new TableAdopter(current, upstreams, settings.app)

  const counts = new WorkerCounts(start, supervisor, {
    ...clocks,
    limitStore: extensions.services.find('limitStore'),
    ...given,
  })
  const { counters, events, limitStore, sharedCounts, usage } = counts
  const callers = {
    affinityKey,
    consumers: new TeamConsumers(consumers, DEFAULT_TEAM),
    counters,
    limitStore,
    sharedCounts,
    usage,
  }
  const send = innerSender({ ...shared, guard, upstreams })
  const services = createServices(loaded, { ...shared, ...callers, send })
  const plugins = new Plugins(services.services, loaded.pluginCode)

  const revocations = new RevocationCheck({ consumers: callers.consumers, plugins, epochMs })
  const later = given.delayRecords ?? after
  const drainMs = settings.routeDrainMs
  const routeDrain = new RouteDrain(current, { deadlines, drainMs, callers: revocations })
  const live = {
    ...shared,
    deadlines,
    plugins,
    upstreams,
    routeDrain,
    events,
    tunnels: new Tunnels(deadlines, routeDrain),
    records: connectRecorder(start, supervisor, { epochMs, later, metrics, random }),
    tracer: extensions.services.find('tracer'),
    reservedPaths: extensions.services.findAll('reservedPaths'),
    requestIds: new RequestIds(),
    hold: new RequestHold(),
    traffic: new RecentTraffic(now()),
  }

  const listeners = new WorkerListeners(start, new Pipeline(live).serve, live, extensions.services)
  const ports = new WorkerPorts({
    ...loaded,
    ...live,
    createListener: listeners.create,
    onApplied: (...args) => supervisor.send('applied', ...args),
  })
  return { ...loaded, ...live, adopter, connections, consumers, counts, listeners, ports, services }
}

type Parts = ReturnType<typeof createParts>

/** Starts the timers of a worker, and returns the functions with which the supervisor controls it. */
function handleCalls(parts: Parts): WorkerCalls {
  const { counts, now } = parts
  // A change may wait for the code of plugins. Calls that rely on it wait too.
  let changed = Promise.resolve()
  let drained: Promise<void> | null = null
  const stopPolling = alignedInterval(SERIES_PRUNE_MS, () => {
    const { current, upstreams } = parts
    parts.metrics.prune({
      apiOf: (name) => current.apiOf(name),
      hasRoute: (name) => current.hasRoute(name),
      hasUpstream: (key) => current.hasUpstream(key) || upstreams.has(key),
    })
    parts.ports.pruneSeries()
  })
  return {
    change(step) {
      // A rejection ends the worker, like any other bug.
      changed = changed.then(() => applyChange(step, parts))
    },
    listen: (addresses, isShared, inherited) =>
      changed.then(() => withInheritedSockets(inherited, () => listen(parts, addresses, isShared))),
    ping() {},
    listSockets: listOpenSockets,
    hold: (isHeld) => void changed.then(() => parts.hold.set(isHeld)),
    expire: (isExpired) => void changed.then(() => (parts.current.isExpired = isExpired)),
    recordBlocks: (isOn) => void (parts.records.sendsBlocks = isOn),
    drainClients: (times) => drainClients(parts, times),
    drain: (times, endless) => (drained ??= drain(parts, times, endless).finally(stopPolling)),
    applyUsage: (totals, through) => counts.usage.applyTotals(unpackTotals(totals), through),
    applyCounts: (response) => counts.apply(response, () => parts.plugins.reset()),
    measure: (step) => changed.then(() => parts.traffic.measure(step, now())),
    resume: (end) => void changed.then(() => parts.traffic.resume(end, now())),
    reportTargets: () => reportUpstreams(parts.upstreams.all(), now()),
    saveEndpoints: () => (parts.progress.hasWholeConfig ? saveEndpoints(parts.upstreams) : null),
    saveHealth: () => saveHealth(parts.upstreams, now()),
    serviceMessage: (plugin, ...args) => parts.services.onMessage(plugin, ...args),
  }
}

async function listen(
  parts: Parts,
  addresses: Addresses,
  isShared: boolean,
): ReturnType<WorkerCalls['listen']> {
  try {
    const own = await parts.listeners.listen(addresses, isShared)
    parts.guard.denyPorts(listLocalPorts(parts.start.settings, own))
    // A ready gateway also has the ports of its Listeners and Streams open, so the gateway that had them before can now be stopped.
    await parts.ports.open(own, isShared)
    setImmediate(() => {
      flushCompileCache()
      // Collect garbage now. Later it would delay requests, so a thread leaves that to V8.
      if (parts.start.settings.workers > 1) settleHeap(Infinity)
    })
    return own
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : ''
    return { code, reason: describeError(error) }
  }
}

function drainClients({ listeners, ports, routeDrain }: Parts, times: DrainTimes): Promise<void> {
  const { http, https, others } = listeners
  routeDrain.closeEndless()
  return drainPorts({ http, https, ports, others: others.filter(({ isLocal }) => !isLocal) }, times)
}

async function drain(parts: Parts, times: DrainTimes, endless: EndlessStreams): Promise<void> {
  const { ports, tunnels } = parts
  const { http, https, others } = parts.listeners
  if (endless === 'close') parts.routeDrain.closeEndless()
  await drainTraffic({ http, https, others, ports, tunnels }, times)
  await parts.services.close()
  parts.upstreams.close()
  await parts.connections.close()
  parts.records.flush()
  await parts.extensions.stop()
  parts.counts.report()
}

function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}

/** Creates the services that plugins use, from the worker's own parts and those of the extensions. */
function createServices(
  {
    start,
    supervisor,
    clocks,
    extensions,
    metrics,
    pluginServices,
  }: Awaited<ReturnType<typeof loadModules>>,
  parts: Omit<
    ConstructorParameters<typeof WorkerServices>[1],
    'workerMetrics' | 'findService' | 'log' | keyof typeof clocks
  >,
): WorkerServices {
  const { calls, log } = supervisor
  return new WorkerServices(
    pluginServices,
    {
      workerMetrics: metrics,
      ...parts,
      ...clocks,
      log,
      findService: (name) => extensions.services.find(name),
    },
    {
      worker: start.index,
      config: extensions.config,
      shared: start.services,
      call: (...args) => calls.callService(...args),
    },
  )
}
