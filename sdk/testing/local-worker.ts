// The real worker, with a stand-in for its supervisor in the same thread. Calls between the two are direct, so a change applies at once,
// and a test sees a warning before the response.
import { randomUUID } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { makeAffinityMemory, type AffinityMemory } from '#gateway/base/affinity-key.ts'
import { configKey, type DefinitionName } from '#gateway/base/definition-text.ts'
import { slotsOf } from '#gateway/base/metrics/slots.ts'
import { makeMetrics } from '#gateway/base/metrics/worker-metrics.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import { makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import type { DrainTimes } from '#gateway/downstream/http1.ts'
import { TicketKeyMaker, type TicketMemory } from '#gateway/downstream/tls/ticket-keys.ts'
import {
  gatewayOptions,
  readGatewayOptions,
  type GatewayOptions,
  type GatewaySettings,
} from '#gateway/process/options.ts'
import type { Supervisor } from '#gateway/process/supervisor-link.ts'
import { SupervisorServices } from '#gateway/process/supervisor-services.ts'
import { TICKET_KEY_MS } from '#gateway/process/worker-pool.ts'
import type { WorkerStart } from '#gateway/process/worker-protocol.ts'
import { assembleWorker, type AssembledWorker, type Replacements } from '#gateway/process/worker.ts'
import { loadPluginCode, loadPluginServices } from '#gateway/request/phases/code.ts'
import { makeWantedEvents } from '#gateway/request/request-events.ts'
import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { withRevision } from '#shared/definitions/parse.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { SILENT } from '#shared/base/logger.ts'
import { TargetGuard } from '#shared/net/target-guard.ts'
import { listBuiltInPlugins } from '#shared/registry/catalog.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { Random } from '#shared/base/random.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { decodeBlocks, columnsToRecords } from '#shared/records/codec.ts'
import { publishConsumers } from './consumers.ts'

const DATA_DIR_PREFIX = join(tmpdir(), 'raftway-test-gateway-')

/** What a worker may use in place of its own parts, and of those that it gets from its supervisor. */
export type LocalReplacements = Pick<
  Replacements,
  'guard' | 'limitStore' | 'pluginCode' | 'pluginServices' | 'shedding'
> & {
  /** The clock for plugins, in milliseconds since 1970. */
  readonly epochMs?: () => number
  /** The clock for durations, in milliseconds. */
  readonly now?: () => number
  /** The key of the cluster for sessions of clients. */
  readonly affinityKey?: AffinityMemory
  readonly ticketKeys?: TicketMemory
}

/** A worker in this thread, with real sockets. Tests can reach all parts. */
export type LocalWorker = Awaited<ReturnType<typeof startLocalWorker>>

/** Returns the settings of a gateway that is cheap to start: free ports, a data directory of its own, and little memory. */
export async function readTestOptions(options: GatewayOptions = {}): Promise<GatewaySettings> {
  await gatewayOptions.load()
  const sizes = listBuiltInPlugins()
    .flatMap(({ flags = {} }) => Object.entries(flags))
    .flatMap(([name, flag]) =>
      name.endsWith('-mib') && flag.type === 'integer' ? [[name, flag.min ?? 0]] : [],
    )
  return readGatewayOptions({
    name: 'gw1',
    controlUrls: ['http://127.0.0.1:7400'],
    http: '127.0.0.1:0',
    dataDir: DATA_DIR_PREFIX + randomUUID(),
    limitCounters: 1_024,
    ...options,
    workers: 1,
    pluginOptions: { ...Object.fromEntries(sizes), ...options.pluginOptions },
  })
}

/** Starts a worker without a config. It does not validate definitions. */
export async function startLocalWorker(settings: GatewaySettings, given: LocalReplacements = {}) {
  await using starting = new AsyncDisposableStack()
  const supervisor = new LocalSupervisor(settings)
  starting.defer(() => supervisor.stop())
  const { calls, parts } = await supervisor.start(given)
  const ports = await calls.listen(settings, false, [])
  if (!('http' in ports)) throw new RaftwayError('INTERNAL', ports.reason)
  if (ports.http === null) throw new RaftwayError('INVALID_REQUEST', 'a test needs an HTTP port')
  starting.move()
  return {
    port: ports.http,
    httpsPort: ports.https,
    url: `http://127.0.0.1:${ports.http}`,
    slots: slotsOf(parts.start.metrics, 0),
    metricsMemory: parts.start.metrics,
    /** The lines of the access log. */
    records: supervisor.lines as readonly string[],
    /** Returns the records for analytics and Sinks, so far. */
    allRecords(): readonly AccessRecord[] {
      parts.records.blocks.flush()
      return columnsToRecords(decodeBlocks(Buffer.concat(supervisor.blocks)))
    },
    /** Warnings for the operator. */
    warnings: supervisor.warnings,
    /** Log lines that are written on every occurrence. */
    logged: supervisor.logged,
    /** What the services of plugins share, by the name of the plugin. */
    shared: parts.start.services,
    connections: parts.connections,
    upstreams: parts.upstreams,
    usage: parts.counts.usage,
    /** Request events. The worker collects all of them. */
    events: parts.counts.events,
    /** Throws if the worker cannot use a definition. */
    adopt(...definitions: readonly DefinitionInput[]): void {
      const quarantined = supervisor.change(definitions, [])
      if (quarantined.length > 0) throw new Error(JSON.stringify(quarantined))
    },
    remove: (kind: Kind, name: string): void => void supervisor.change([], [{ kind, name }]),
    /** Default: short limits for silent clients, and normal ones for requests. */
    stop: (times?: Partial<DrainTimes>) => supervisor.stop(times),
  }
}

/** Starts the services of plugins and one worker, and keeps what the worker reports. */
export class LocalSupervisor implements Supervisor {
  readonly lines: string[] = []
  readonly blocks: Uint8Array[] = []
  readonly warnings: Readonly<Record<string, unknown>>[] = []
  readonly logged: Readonly<Record<string, unknown>>[] = []
  readonly warn: Supervisor['warn'] = (fields, message) =>
    void this.warnings.push({ ...fields, message })
  readonly log: Supervisor['log'] = (level, fields, message) =>
    void this.logged.push({ level, ...fields, message })
  readonly alarms = { raise() {}, clear() {} }
  readonly calls: Supervisor['calls']
  readonly #settings: GatewaySettings
  readonly #services = new SupervisorServices(1)
  readonly #consumers = new ConsumerStore()
  #ticketKeys: TicketKeyMaker | null = null
  #worker: AssembledWorker | null = null
  readonly #createdRevisions = new Map<string, number>()
  #revision = 0
  #stopped: Promise<void> | null = null

  constructor(settings: GatewaySettings) {
    this.#settings = settings
    this.calls = {
      writeRecords: async (bytes, count) => {
        this.lines.push(...Buffer.from(bytes).toString().split('\n').slice(0, count))
        return bytes
      },
      addBlock: async (bytes) => {
        this.blocks.push(bytes.slice())
        return bytes
      },
      callService: (...args) => this.#services.call(...args),
    }
  }

  /** Confirmations are not needed, and counts stay in the worker. */
  send(): void {}

  async start(given: LocalReplacements): Promise<AssembledWorker> {
    const settings = this.#settings
    const { epochMs = Date.now, now, pluginServices = await loadPluginServices() } = given
    const denied = { ...settings.denied, ownPorts: [] }
    const guard = given.guard ?? new TargetGuard(denied, () => {})
    await this.#services.start(pluginServices, guard, (plugin, provided) => ({
      ...provided,
      counters: (size) => provided.counters(Math.min(size, settings.limitCounters)),
      workers: 1,
      dataDir: settings.dataDir,
      options: settings.pluginOptions,
      logger: SILENT,
      warn: this.warn,
      node: null,
      now: epochMs,
      exchangeCounts: () => () => {},
      sendToWorker: (index, ...args) => {
        const worker = index === 0 ? this.#worker : null
        queueMicrotask(() => worker?.calls.serviceMessage(plugin, ...args))
        return worker !== null
      },
    }))
    if (settings.https !== null) this.#ticketKeys = new TicketKeyMaker(TICKET_KEY_MS)
    const start: WorkerStart = {
      index: 0,
      settings,
      metrics: makeMetrics(1, settings.metrics),
      counters: makeCounterMemory(settings.limitCounters, 1, [1, 2]),
      services: structuredClone(this.#services.shared),
      affinityKey: given.affinityKey ?? makeAffinityMemory(),
      consumerStore: this.#consumers.memory,
      sendsBlocks: true,
      events: makeWantedEvents().fill(-1),
      denied,
      tls: this.#ticketKeys && { ticketKeys: given.ticketKeys ?? this.#ticketKeys.memory },
      ownPorts: [],
    }
    return (this.#worker = await assembleWorker(start, this, {
      ...given,
      clocks: { epochMs, sharedClockMs: epochMs, steadyMs: epochMs, ...(now && { now }) },
      pluginCode: given.pluginCode ?? (await loadPluginCode()),
      pluginServices,
      random: new Random(1),
      delayRecords: (_ms, send) => void setTimeout(send, 1),
      keepsCounts: true,
    }))
  }

  /** Applies one revision. Returns the definitions that the worker cannot use. */
  change(
    definitions: readonly DefinitionInput[],
    deletes: readonly DefinitionName[],
  ): readonly object[] {
    const revision = (this.#revision += 1)
    for (const name of deletes) this.#createdRevisions.delete(configKey(name))
    const puts = definitions.map((definition) => {
      const createdRevision = getOrCreate(
        this.#createdRevisions,
        configKey(definition),
        () => revision,
      )
      // `GroupIndex` may have closed routes of an API.
      const closed = 'closed' in definition ? definition.closed : undefined
      return JSON.stringify({ ...withRevision(definition, { revision, createdRevision }), closed })
    })
    const to = { step: revision, revision, hash: '' }
    const consumers = publishConsumers(this.#consumers, revision, { puts, deletes })
    const quarantined = this.#worker?.changeNow({ to, puts, deletes, consumers, isPartial: false })
    this.#consumers.release(revision)
    this.#services.onApplied(revision)
    return quarantined ?? []
  }

  stop(times: Partial<DrainTimes> = {}): Promise<void> {
    return (this.#stopped ??= this.#stop({ quietMs: 0, drainMs: this.#settings.drainMs, ...times }))
  }

  async #stop(times: DrainTimes): Promise<void> {
    const { dataDir } = this.#settings
    this.#ticketKeys?.stop()
    await this.#worker?.calls.drain(times, 'drain')
    await this.#services.close()
    // A directory that the test has chosen stays.
    if (dataDir.startsWith(DATA_DIR_PREFIX)) await rm(dataDir, { recursive: true, force: true })
  }
}
