import type { TargetGuard } from '#shared/net/target-guard.ts'
import { QUARANTINED_MAX } from '#shared/base/bounds.ts'
import { upstreamOf } from '#shared/routing/table.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { CurrentTable } from '../base/current-table.ts'
import type { Deadlines } from '../base/deadlines.ts'
import { StreamMetrics } from '../base/metrics/stream-metrics.ts'
import { buildTrustedProxies } from '../downstream/network-options.ts'
import type { Recorder } from '../request/records/recorder.ts'
import type { LiveUpstreams } from '../upstream/live-upstreams.ts'
import type { Ports, WorkerStart, SupervisorCalls } from './worker-protocol.ts'
import { splitStreams, StreamPorts } from '../downstream/streams/stream-ports.ts'
import type { DrainTimes } from '../downstream/http1.ts'
import { ListenerPorts, type ListenerPortsDependencies } from '../downstream/listener-ports.ts'
import { computeDrainTimes } from './drain.ts'
import type { AppliedConfig } from '../config/change-queue.ts'
import type { OwnPort } from '#shared/addresses/denied-targets.ts'

/** The dependencies of a worker's Listeners and Streams. */
export type WorkerPortsDependencies = {
  readonly start: WorkerStart
  readonly current: CurrentTable
  readonly upstreams: LiveUpstreams
  readonly guard: TargetGuard
  readonly deadlines: Deadlines
  readonly records: Recorder
  readonly tls: ListenerPortsDependencies['tls']
  readonly createListener: ListenerPortsDependencies['createListener']
  readonly onApplied: SupervisorCalls['applied']
}

/**
 * The Listeners and Streams of a worker thread, and their reports to the supervisor. A config step is reported as applied only when every port was
 * tried. So a client that waits for the step can rely on the ports, or is told why one is closed.
 */
export class WorkerPorts {
  readonly #dependencies: WorkerPortsDependencies
  readonly #metrics: StreamMetrics
  readonly #streams: StreamPorts
  readonly #listeners: ListenerPorts
  /** The ports that the Streams of the current table request. */
  #streamPorts: ReadonlySet<number> = new Set()
  readonly #own: Set<number>
  /** The ports that the gateway's options open. */
  #fixed: readonly OwnPort[] = []
  /** The applied step that is not reported yet. */
  #untold: AppliedConfig | null = null
  #whenTried: (() => void) | null = null
  /** Definitions that are quarantined for other reasons. */
  #quarantined: readonly QuarantinedDefinition[] = []

  constructor(dependencies: WorkerPortsDependencies) {
    const { start, current, upstreams, guard, deadlines, records } = dependencies
    const { metrics, index } = start
    const { network, drainMs } = start.settings
    this.#dependencies = dependencies
    this.#metrics = new StreamMetrics(metrics, index)
    this.#own = new Set(start.ownPorts)
    this.#streams = new StreamPorts({
      deadlines,
      upstreams,
      guard,
      findOwnPorts: (port) => this.#findOwnPorts(port),
      metrics: this.#metrics,
      record: (record, ms) => records.addConnection(record, ms),
      host: network.streamHost,
      rules: { flag: '--stream-ports', allowed: network.streamPorts, own: this.#own },
      trusted: buildTrustedProxies(network)?.networks ?? null,
      drainMs,
      revision: () => current.revision,
      upstreamOf: (key) => upstreamOf(current.table, key),
      onSettled: () => {
        // A Stream that has moved releases its old port only now.
        this.#listeners.adopt(current.table.listeners)
        this.#onPortsTried()
      },
    })
    if (dependencies.tls !== null)
      dependencies.tls.passThrough = (...connection) => this.#streams.acceptHandover(...connection)
    this.#listeners = new ListenerPorts({
      host: network.streamHost,
      rules: { flag: '--listener-ports', allowed: network.listenerPorts, own: this.#own },
      drainTimes: computeDrainTimes(drainMs),
      tls: dependencies.tls,
      createListener: dependencies.createListener,
      isStreamPort: (port) => this.#streamPorts.has(port) || this.#streams.has(port),
      onSettled: () => this.#onPortsTried(),
    })
  }

  /**
   * Call this when the worker listens on its own ports. Opens the ports of the Listeners and Streams, and resolves once each was
   * tried.
   */
  async open({ http, https, others = {} }: Ports, isShared: boolean): Promise<void> {
    const { settings } = this.#dependencies.start
    const addresses = new Map(
      Object.entries({ http: settings.http, https: settings.https, ...settings.extensionPorts }),
    )
    this.#fixed = Object.entries({ http, https, ...others }).flatMap(([name, port]) => {
      const host = addresses.get(name)?.host ?? '::'
      return port === null ? [] : { host, port, name: `the ${name} port of this gateway` }
    })
    for (const { port } of this.#fixed) this.#own.add(port)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#whenTried = resolve
    this.#streams.open(isShared)
    this.#listeners.open(isShared)
    if (!this.#isSettled) await promise
    this.#whenTried = null
  }

  /** The routing table was swapped. */
  adopt(): void {
    const { listeners, streams } = this.#dependencies.current.table
    this.#streamPorts = new Set(splitStreams(streams, listeners).own.map(({ port }) => port))
    // Ports move in both directions: Listeners first release those that Streams need, then take those that Streams released.
    this.#listeners.adopt(listeners)
    this.#streams.adopt(streams, listeners)
    this.#listeners.adopt(listeners)
    this.#metrics.forgetRemovedSeries(this.#dependencies.deadlines.now(), (name) =>
      streams.has(name),
    )
  }

  /** Runs every SERIES_PRUNE_MS. */
  pruneSeries(): void {
    const { streams } = this.#dependencies.current.table
    this.#metrics.prune((name) => streams.has(name))
  }

  /** A config step was adopted. Reports it to the supervisor, immediately or after the ports were tried. */
  applied(step: AppliedConfig, quarantined: readonly QuarantinedDefinition[]): void {
    this.#quarantined = quarantined
    this.#untold = step
    if (this.#isSettled) this.#notify()
  }

  /** Stops accepting, and resolves when every connection is closed. */
  async drain(times: DrainTimes): Promise<void> {
    await Promise.all([this.#listeners.drain(times), this.#streams.drain()])
  }

  get #isSettled(): boolean {
    return this.#streams.isSettled && this.#listeners.isSettled
  }

  #findOwnPorts(port: number): readonly OwnPort[] {
    const fixed = this.#fixed.filter((each) => each.port === port)
    if (!this.#streams.listensOn(port) && !this.#listeners.listensOn(port)) return fixed
    const host = this.#dependencies.start.settings.network.streamHost
    return [...fixed, { host, port, name: 'a Listener or Stream of this gateway' }]
  }

  #onPortsTried(): void {
    if (!this.#isSettled) return
    this.#streams.checkTargets()
    this.#whenTried?.()
    this.#notify()
  }

  #notify(): void {
    const { current, onApplied } = this.#dependencies
    const quarantined = [
      ...this.#quarantined,
      ...this.#listeners.quarantined,
      ...this.#streams.quarantined,
    ].slice(0, QUARANTINED_MAX)
    const details = {
      routes: current.table.routeCount,
      lacksDefaults: current.lacksDefaults,
      quarantined,
    }
    const step = this.#untold
    this.#untold = null
    onApplied(step, details)
  }
}
