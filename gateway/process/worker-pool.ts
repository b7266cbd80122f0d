import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'
import { backoffMs } from '#shared/base/backoff.ts'
import type { AffinityMemory } from '../base/affinity-key.ts'
import type { DenyList } from '#shared/addresses/denied-targets.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import type {
  AppliedConfig,
  WholePart,
  WorkerChange,
  WorkerDetails,
} from '../config/change-queue.ts'
import type { ConsumerMemory } from '../callers/consumers/consumer-memory.ts'
import type { GatewayEvents } from '../observe/events/gateway-events.ts'
import { makeCounterMemory, type CounterMemory } from '../callers/limits/counter-memory.ts'
import { releaseWorker } from '../callers/limits/counters.ts'
import type { MetricsMemory } from '../base/metrics/slots.ts'
import { makeMetrics } from '../base/metrics/worker-metrics.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import type { CountReporter } from '../control/count-reporter.ts'
import type { UsageReporter } from '../callers/quotas/usage-reporter.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { RecordFile } from '../observe/record-file.ts'
import { TicketKeyMaker } from '../downstream/tls/ticket-keys.ts'
import { mergeReports, type UpstreamReport } from '../upstream/report.ts'
import { moved } from '../base/rpc.ts'
import { WorkerAlarms } from './worker-alarms.ts'
import { WorkerLink, type LinkHandler } from './worker-link.ts'
import type { Ports, SupervisorCalls } from './worker-protocol.ts'
import type { TargetStore } from './target-store.ts'
import type { SupervisorServices } from './supervisor-services.ts'
import type { Address, GatewaySettings } from './options.ts'
import { serviceFailure } from '../request/phases/service.ts'
import { type MeasuredTraffic, sumTraffic } from '#shared/protocols/rollout-protocol.ts'
import type { MeasuredStep, RolloutEnd } from '../base/metrics/recent-traffic.ts'
import type { DrainTimes } from '../downstream/http1.ts'
import type { EndlessStreams } from './drain.ts'
import type { ListeningSocket } from '../downstream/listening-sockets.ts'

/** How long the supervisor waits for a worker's report, such as that on its targets. */
const QUERY_MS_MAX = 1_000
/** How often the key for TLS session tickets changes. The previous key stays valid for the same time. */
export const TICKET_KEY_MS = 12 * 3_600_000
/** How long a worker may take beyond the drain time before it is terminated. */
const DRAIN_GRACE_MS = 3_000
const WORKER_RESTART_MS_MIN = 50
const WORKER_RESTART_MS_MAX = 5_000

/** How long a reload waits for a worker's list of sockets. */
const SOCKETS_QUERY_MS_MAX = 10_000

/** A listening socket, with the index of its worker. */
export type WorkerSocket = ListeningSocket & { readonly worker: number }

/** What the workers of the previous process had. */
type InheritedState = {
  readonly ports: Ports
  readonly sockets: readonly WorkerSocket[]
  readonly hasConfig: boolean
}

export type PoolDependencies = {
  readonly settings: GatewaySettings
  readonly logger: Logger
  readonly alarms: Alarms
  /** Memory of the consumer store. */
  readonly consumerStore: ConsumerMemory
  /** How to write access records. Null: not at all. */
  readonly records: RecordFile | null
  readonly deliveries: Pick<Deliveries, 'add'>
  readonly usage: Pick<UsageReporter, 'add' | 'forget'>
  readonly counts: Pick<CountReporter, 'add'>
  readonly services: Pick<SupervisorServices, 'shared' | 'call' | 'onWorkerExit'>
  readonly warn: (fields: object, message: string) => void
  readonly affinityKey: AffinityMemory
  readonly events: Pick<GatewayEvents, 'publish' | 'wanted'>
  readonly denied: DenyList
  readonly ownPorts: readonly number[]
  readonly targets: Pick<TargetStore, 'claim' | 'onChange'>
  readonly onChannel: SupervisorCalls['openChannel']
  /** Returns the complete config for a replacement of a dead worker. Null without a config. */
  readonly whole: () => {
    readonly parts: readonly WorkerChange[]
    readonly to: AppliedConfig
  } | null
  /** Called when every listening worker has applied a step. */
  readonly onApplied: (applied: AppliedConfig, details: WorkerDetails) => void
  /** A worker that was started at this time has crashed, or hangs. */
  readonly onFault: (startedAtMs: number) => void
}

/**
 * The workers of a gateway. They share one port, one set of counters and one config. A single worker runs in this
 * thread. Otherwise each has its own thread, which is replaced if it dies or hangs.
 */
export class WorkerPool {
  readonly metrics: MetricsMemory
  readonly #counters: CounterMemory
  readonly #parts: PoolDependencies
  #workers: number
  readonly #links = new Map<number, WorkerLink>()
  readonly #timers = new Set<NodeJS.Timeout>()
  /** 0 until the first worker has taken a free port. */
  #ports: Ports = { http: 0, https: null }
  /** Shared by all workers, so that any of them accepts a ticket. Null if no port can use TLS. */
  readonly #ticketKeys: TicketKeyMaker | null
  readonly #alarms: WorkerAlarms
  /** Its sockets are removed as workers receive them. */
  #inherited: InheritedState | undefined
  #hasConfig = false
  /** The workers listen when they get their first config. */
  #isWaitingForConfig = false
  #isShared = true
  #isStopping = false
  #isHeld = false
  #isExpired = false
  #recordsBlocks = false
  #restarts = 0
  /** Consecutive worker deaths without a successful start. */
  #failures = 0
  #details: WorkerDetails = { routes: 0, quarantined: [] }
  #appliedStep = 0
  #whenListening: {
    resolve: (ports: Ports) => void
    reject: (error: Error) => void
  } | null = null
  #whenGone: (() => void) | null = null

  constructor(parts: PoolDependencies) {
    this.#parts = parts
    this.#workers = parts.settings.workers
    const hasTls = parts.settings.https !== null || parts.settings.network.listenerPorts.length > 0
    this.#ticketKeys = hasTls ? new TicketKeyMaker(TICKET_KEY_MS) : null
    this.#alarms = new WorkerAlarms(parts.alarms)
    this.metrics = makeMetrics(parts.settings.workers, parts.settings.metrics)
    const seed = [randomInt(2 ** 32), randomInt(2 ** 32)] as const
    this.#counters = makeCounterMemory(parts.settings.limitCounters, parts.settings.workers, seed)
  }

  /** Whether all ports are known. */
  get #hasPorts(): boolean {
    const { http, https, others = {} } = this.#ports
    return ![http, https, ...Object.values(others)].includes(0)
  }

  /** Number of workers that accept connections. */
  get listening(): number {
    return [...this.#links.values()].filter((link) => link.isListening).length
  }

  /** The oldest step that any worker may still serve. */
  get oldestStep(): number {
    return Math.min(...[...this.#links.values()].map(({ changes }) => changes.oldestStep))
  }

  get ports(): Ports {
    return this.#ports
  }

  get hasConfig(): boolean {
    return this.#hasConfig
  }

  /** Returns the sockets of all ports. Rejects if a worker cannot list them in time. */
  async listSockets(): Promise<readonly WorkerSocket[]> {
    const lists = [...this.#links.values()].map(async ({ calls, index: worker }) => {
      const sockets = await within(calls.listSockets(), SOCKETS_QUERY_MS_MAX)
      if (sockets === null) throw new Error(`worker ${worker} did not list its sockets`)
      return sockets.map(({ port, fd }) => ({ port, fd, worker }))
    })
    return (await Promise.all(lists)).flat()
  }

  get restarts(): number {
    return this.#restarts
  }

  /** Whether a worker hangs and cannot be replaced. Only a restart helps. */
  get isStuck(): boolean {
    return this.#links.values().some((link) => link.isStuck)
  }

  /** Whether any listening worker responds in time. Applying a config may take longer, because the whole fleet does that at once. */
  async isResponding(): Promise<boolean> {
    const links = [...this.#links.values()].filter((link) => link.isListening)
    if (this.#parts.settings.workers === 1) return links.length > 0
    const response = await within(Promise.any(links.map((link) => link.ping())), QUERY_MS_MAX)
    return response ?? links.some((link) => link.isApplying && !link.isLate)
  }

  /** Call it regularly. Replaces the workers that hang. A single worker would block this thread too. */
  poll(): void {
    if (this.#parts.settings.workers === 1) return
    for (const link of this.#links.values()) if (link.poll()) this.#onLost(link)
  }

  #onLost(link: WorkerLink): void {
    this.#restarts += 1
    if (link.endedFor !== 'port') this.#parts.onFault(link.startedAtMs)
  }

  /** Details of the newest config that all workers serve. */
  get details(): WorkerDetails {
    return this.#details
  }

  /** Returns the state of all upstreams, from the workers that respond in time. */
  async queryTargets(): Promise<readonly UpstreamReport[]> {
    const responses = await this.askAll((worker) => worker.reportTargets())
    return mergeReports(responses.filter((response) => response !== null))
  }

  /** Returns the state of all upstreams. Null if any worker does not respond in time. */
  async queryAllTargets(): Promise<readonly UpstreamReport[] | null> {
    const responses = await this.askAll((worker) => worker.reportTargets())
    const all = responses.filter((response) => response !== null)
    return all.length < responses.length ? null : mergeReports(all)
  }

  /** Calls every worker. The result of one that does not respond in time is null. */
  askAll<T>(ask: (worker: WorkerLink['calls']) => Promise<T>): Promise<readonly (T | null)[]> {
    return Promise.all(
      [...this.#links.values()].map(({ calls }) => within(ask(calls), QUERY_MS_MAX)),
    )
  }

  /** Returns the traffic of a rollout's step, and starts the step if it is new. Null if a worker does not respond in time. */
  async measure(step: MeasuredStep): Promise<MeasuredTraffic | null> {
    const responses = await this.askAll((worker) => worker.measure(step))
    const all = responses.filter((response) => response !== null)
    if (all.length < responses.length) return null
    return {
      now: sumTraffic(all.map(({ now }) => now)),
      past: sumTraffic(all.map(({ past }) => past)),
    }
  }

  /** Tells the workers that the rollout has ended. */
  resume(end: RolloutEnd): void {
    for (const link of this.#links.values()) link.send('resume', end)
  }

  /** Starts the threads, which do not listen yet. Throws if a port is in use. */
  async start(inherited?: InheritedState): Promise<void> {
    const { settings, logger } = this.#parts
    const { extensionPorts, http, https } = settings
    const others = Object.fromEntries(
      Object.entries(extensionPorts).map(([name, { port }]) => [name, port]),
    )
    this.#inherited = inherited
    this.#ports = {
      http: http?.port ?? null,
      https: https?.port ?? null,
      others,
      ...inherited?.ports,
    }
    const all = [http ?? [], https ?? [], Object.values(extensionPorts)].flat()
    if (!(await canSharePorts(all[0]?.host ?? settings.network.streamHost))) {
      this.#isShared = false
      if (this.#workers > 1) {
        logger.warn({ workers: 1 }, 'this platform cannot share a port between threads: one worker')
      }
      this.#workers = 1
    }
    const addresses = all.filter(({ port }) => port !== 0)
    checkPortsDiffer(addresses)
    if (inherited === undefined && !settings.sharesPort)
      for (const address of addresses) await checkPortIsFree(address)
    for (let index = 0; index < this.#workers; index++) this.#spawn(index)
  }

  /**
   * Makes every worker listen, after the messages sent before. Resolves with the ports when all listen. Without a config, it takes no
   * connections from a process that can serve them: with `--share-port` it resolves at once and listens later, and a reload fails.
   */
  async listen(): Promise<Ports> {
    if (!this.#hasConfig && this.#inherited?.hasConfig === true)
      throw new Error('it has no config, neither from its data directory nor from its source')
    this.#isWaitingForConfig = !this.#hasConfig && this.#parts.settings.sharesPort && this.#hasPorts
    if (this.#isWaitingForConfig) {
      this.#parts.logger.info({}, 'the shared ports open when this gateway has a config')
      return this.#ports
    }
    const { promise, resolve, reject } = Promise.withResolvers<Ports>()
    this.#whenListening = { resolve, reject }
    // With port 0, the first worker takes a free port, and the others share it.
    for (const link of this.#links.values()) {
      if (this.#hasPorts || link.index === 0) void this.#listen(link)
    }
    return promise
  }

  /** Sends the complete config to workers without one. */
  sendConfig(parts: readonly WholePart[], to: AppliedConfig): void {
    for (const link of this.#links.values()) link.changes.sendConfig(parts, to)
    this.#onConfig()
  }

  /** Sends the changes of one step. */
  sendChange(change: WorkerChange, to: AppliedConfig): void {
    for (const link of this.#links.values()) link.changes.sendChange(change, to)
    this.#onConfig()
  }

  #onConfig(): void {
    this.#hasConfig = true
    if (!this.#isWaitingForConfig || this.#isStopping) return
    this.#isWaitingForConfig = false
    for (const link of this.#links.values()) void this.#listen(link)
  }

  /** Holds new requests back, or releases them. Also applies to workers that start later. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld
    for (const link of this.#links.values()) link.send('hold', isHeld)
  }

  /** Whether workers refuse requests because the config is too old. */
  get isExpired(): boolean {
    return this.#isExpired
  }

  /** Makes workers refuse requests, or serve them again. Also applies to workers that start later. */
  expire(isExpired: boolean): void {
    this.#isExpired = isExpired
    for (const link of this.#links.values()) link.send('expire', isExpired)
  }

  /** Starts or stops records for delivery. */
  recordBlocks(isOn: boolean): void {
    this.#recordsBlocks = isOn
    for (const link of this.#links.values()) link.send('recordBlocks', isOn)
  }

  /** Stops accepting, waits at most `drainMs` for requests, and ends the threads. */
  async stop(times: DrainTimes, endless: EndlessStreams): Promise<void> {
    const { drainMs } = times
    this.#isStopping = true
    this.#ticketKeys?.stop()
    for (const timer of this.#timers) clearTimeout(timer)
    this.#whenListening?.reject(new RaftwayError('STOPPING', 'the gateway was stopped'))
    this.#whenListening = null
    if (this.#links.size === 0) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#whenGone = resolve
    for (const link of this.#links.values()) void this.#drain(link, times, endless)
    const telling = setTimeout(() => {
      this.#parts.logger.warn({ drainMs }, 'aborting requests in flight')
    }, drainMs)
    // Workers abort their requests themselves, so that no partial response looks complete. This is for a worker that
    // hangs.
    const ending = setTimeout(() => {
      for (const link of this.#links.values()) void link.terminate()
    }, drainMs + DRAIN_GRACE_MS)
    await promise
    clearTimeout(telling)
    clearTimeout(ending)
  }

  /** See `WorkerCalls.drainClients`. Never rejects. */
  async drainClients(times: DrainTimes): Promise<void> {
    const calls = [...this.#links.values()].map((link) => link.calls.drainClients(times))
    await within(Promise.allSettled(calls), times.drainMs + DRAIN_GRACE_MS)
  }

  /** Only one worker adds the counts, because all share the counters. */
  applyCounts({ seed, counts }: CountsResponse): void {
    let left: CountsResponse['counts'] = counts
    for (const link of this.#links.values()) {
      link.send('applyCounts', { seed, counts: left })
      left = []
    }
  }

  /** Passes a message to a plugin's service in one worker. Returns false if that worker is not running. */
  sendToService(worker: number, plugin: string, ...args: readonly unknown[]): boolean {
    const link = this.#links.get(worker)
    link?.calls
      .$callEvent('serviceMessage', plugin, ...args)
      .catch((error: unknown) =>
        this.#parts.warn(serviceFailure(plugin, error), 'a plugin threw an error'),
      )
    return link !== undefined
  }

  #createHandler(link: () => WorkerLink): LinkHandler {
    const { counts, deliveries, events, logger, records, services, usage, warn } = this.#parts
    return {
      writeRecords: (lines, count) =>
        new Promise((resolve) => records?.write(lines, count, () => resolve(moved(lines)))),
      addBlock(bytes, counted) {
        deliveries.add({ bytes, ...counted })
        return moved(bytes)
      },
      addCounts: (counted) => counts.add(counted),
      addUsage: (batch, columns) => usage.add(link(), batch, columns),
      addEvents: (gathered) => events.publish(gathered.events, gathered.dropped),
      raiseAlarm: (name, reason) => this.#alarms.raise(link().index, name, reason),
      clearAlarm: (name) => this.#alarms.clear(link().index, name),
      discoveryChanged: () => this.#parts.targets.onChange(),
      warn,
      log: (level, fields, message) => logger[level](fields, message),
      openChannel: this.#parts.onChannel,
      callService: (plugin, name, ...args) => services.call(plugin, name, ...args),
      onApplied: (details, isNewStep) => this.#onApplied(link(), details, isNewStep),
      onGone: (reason) => this.#onGone(link(), reason),
    }
  }

  #onApplied(link: WorkerLink, details: WorkerDetails, isNewStep: boolean): void {
    const isFirst = link.index === Math.min(...this.#links.keys())
    if (isFirst) this.#details = details
    if (isNewStep) {
      this.#failures = 0
      this.#settle()
    } else if (isFirst && link.changes.applied?.step === this.#appliedStep) {
      // Otherwise a later step includes these details.
      this.#parts.onApplied(link.changes.applied, details)
    }
  }

  /** Never rejects. */
  async #listen(link: WorkerLink): Promise<void> {
    const { extensionPorts, http, https } = this.#parts.settings
    const others = Object.entries(extensionPorts).map(
      ([name, { host, port }]) =>
        [name, { host, port: this.#ports.others?.[name] ?? port }] as const,
    )
    const addresses = {
      others: Object.fromEntries(others),
      http: http === null ? null : { host: http.host, port: this.#ports.http ?? 0 },
      https: https === null ? null : { host: https.host, port: this.#ports.https ?? 0 },
    }
    const inherited = this.#claimInherited(link.index)
    // The call fails only if the thread ends, which `#onGone` handles.
    const result = await link.calls.listen(addresses, this.#isShared, inherited).catch(() => null)
    if (result === null) return
    if ('http' in result) return this.#onListening(link, result)
    this.#parts.logger.error({ worker: link.index, ...result }, 'a worker cannot listen')
    this.#whenListening?.reject(new RaftwayError('INTERNAL', result.reason, { extra: result }))
    this.#whenListening = null
    link.endedFor = 'port'
    // It is replaced, with growing delays.
    await link.terminate()
  }

  /** A worker's sockets close with its thread, so its replacement gets none. The number of workers may have changed. */
  #claimInherited(index: number): readonly WorkerSocket[] {
    if (this.#inherited === undefined) return []
    const { sockets } = this.#inherited
    const isOwn = ({ worker }: WorkerSocket): boolean => worker % this.#workers === index
    this.#inherited = { ...this.#inherited, sockets: sockets.filter((socket) => !isOwn(socket)) }
    return sockets.filter(isOwn)
  }

  #onListening(link: WorkerLink, ports: Ports): void {
    link.isListening = true
    this.#failures = 0
    const isFirst = !this.#hasPorts
    this.#ports = ports
    if (isFirst) {
      for (const other of this.#links.values()) if (other !== link) void this.#listen(other)
    }
    if (this.listening === this.#workers) {
      this.#whenListening?.resolve(ports)
      this.#whenListening = null
    }
    this.#settle()
  }

  /** Never rejects. */
  async #drain(link: WorkerLink, times: DrainTimes, endless: EndlessStreams): Promise<void> {
    await link.calls.drain(times, endless).catch(() => {})
    link.isListening = false
    await link.terminate()
  }

  #onGone(link: WorkerLink, reason: string): void {
    this.#links.delete(link.index)
    this.#alarms.clearAll(link.index)
    this.#parts.usage.forget(link)
    releaseWorker(this.#counters, link.index, this.#parts.settings.workers)
    this.#parts.services.onWorkerExit(link.index)
    if (this.#isStopping) {
      if (this.#links.size === 0) this.#whenGone?.()
      // The dead worker may have been the last one that had not applied a change.
      else this.#settle()
      return
    }
    // A single worker ends only if it cannot start. This process would not load its code again.
    if (this.#parts.settings.workers === 1)
      this.#whenListening?.reject(new RaftwayError('INTERNAL', reason))
    if (link.endedFor !== 'hang') this.#onLost(link)
    this.#failures += 1
    const delayMs = backoffMs(this.#failures - 1, WORKER_RESTART_MS_MIN, WORKER_RESTART_MS_MAX)
    this.#parts.logger.error({ worker: link.index, reason, delayMs }, 'a worker died')
    this.#settle()
    const timer = setTimeout(() => {
      this.#timers.delete(timer)
      this.#replace(link.index)
    }, delayMs)
    this.#timers.add(timer)
  }

  #spawn(index: number): WorkerLink {
    const ticketKeys = this.#ticketKeys?.memory ?? null
    const link: WorkerLink = new WorkerLink(
      {
        index,
        settings: this.#parts.settings,
        metrics: this.metrics,
        counters: this.#counters,
        services: this.#parts.services.shared,
        affinityKey: this.#parts.affinityKey,
        consumerStore: this.#parts.consumerStore,
        sendsBlocks: this.#recordsBlocks,
        events: this.#parts.events.wanted,
        denied: this.#parts.denied,
        tls: ticketKeys === null ? null : { ticketKeys },
        ownPorts: this.#parts.ownPorts,
        savedTargets: this.#parts.targets.claim(index),
      },
      this.#createHandler(() => link),
    )
    this.#links.set(index, link)
    if (this.#isHeld) link.send('hold', true)
    if (this.#isExpired) link.send('expire', true)
    return link
  }

  /**
   * Replaces a dead worker. The new one gets the complete config before it listens, so it never responds with
   * NO_CONFIG.
   */
  #replace(index: number): void {
    const link = this.#spawn(index)
    const whole = this.#parts.whole()
    if (whole !== null) link.changes.sendConfig(whole.parts, whole.to)
    if (this.#isWaitingForConfig) return
    if (this.#hasPorts || this.#links.size === 1) void this.#listen(link)
  }

  /** A step is applied when every listening worker serves it. At start, all workers must listen first. */
  #settle(): void {
    if (this.#whenListening !== null) return
    let least: AppliedConfig | null = null
    for (const { isListening, changes } of this.#links.values()) {
      const { applied } = changes
      if (!isListening) continue
      if (applied === null) return
      if (least === null || applied.step < least.step) least = applied
    }
    if (least === null || least.step <= this.#appliedStep) return
    this.#appliedStep = least.step
    this.#parts.onApplied(least, this.#details)
  }
}

/** Resolves with the result of a call to a worker. Null: the worker has ended, or did not respond in time. */
function within<T>(call: Promise<T>, timeoutMs: number): Promise<T | null> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, timeoutMs, null)
    void call.then(resolve, () => resolve(null)).finally(() => clearTimeout(timer))
  })
}

/** Whether several threads can listen on one port. Linux and some BSDs support this, macOS and Windows do not. */
async function canSharePorts(host: string): Promise<boolean> {
  return tryListen({ host, port: 0, reusePort: true }).then(
    () => true,
    () => false,
  )
}

/**
 * Throws the system's error if another process uses the port. Workers could not detect that: a shared port can also be
 * shared with other processes of the same user, such as a second gateway.
 */
export async function checkPortIsFree(address: Address): Promise<void> {
  try {
    await tryListen({ ...address, reusePort: false })
  } catch (error) {
    const { host, port } = address
    throw new RaftwayError('INTERNAL', `cannot listen on ${host}:${port}`, { cause: error })
  }
}

/** Workers share their ports, so the system would let two listeners have one, and give each some of its connections. */
function checkPortsDiffer(
  addresses: readonly { readonly host: string; readonly port: number }[],
): void {
  const isAny = (host: string): boolean => host === '0.0.0.0' || host === '::'
  for (const [at, { host, port }] of addresses.entries()) {
    const others = addresses.slice(0, at).filter((other) => other.port === port)
    if (others.some((other) => other.host === host || isAny(other.host) || isAny(host)))
      throw new RaftwayError(
        'INVALID_REQUEST',
        `two options specify the port ${port}: give each its own`,
      )
  }
}

async function tryListen(options: {
  readonly host: string
  readonly port: number
  readonly reusePort: boolean
}): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const server = createServer()
  server.once('error', reject)
  server.listen(options, () => server.close(() => resolve()))
  await promise
}
