import { setTimeout as sleep } from 'node:timers/promises'
import { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import { TargetGuard, TARGET_DENIED } from '#shared/net/target-guard.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import { AffinityKey } from '../base/affinity-key.ts'
import { Warnings } from '../base/warnings.ts'
import { ConfigReplica } from '../config/config-replica.ts'
import { ApiOwners } from '../config/api-owners.ts'
import { CrashRecovery } from '../config/crash-recovery.ts'
import { LabelCache } from '../config/label-cache.ts'
import type { LocalSecrets } from '../config/local-secrets.ts'
import { ConfigPipeline } from '../config/pipeline.ts'
import {
  parseScheme,
  type ConfigSource,
  type SourceParts,
} from '../config/sources/config-source.ts'
import { createDirectorySource } from '../config/sources/directory-source.ts'
import { NodeSource } from '../config/sources/node-source.ts'
import { createStoreSource } from '../config/sources/store-source.ts'
import { Deliveries } from '../observe/delivery/deliveries.ts'
import { GatewayEvents } from '../observe/events/gateway-events.ts'
import { RecordFile } from '../observe/record-file.ts'
import { loadPluginServices } from '../request/phases/code.ts'
import { applicationCheck } from './application-check.ts'
import { ServedCertificates } from './certificate-metrics.ts'
import { drainTimesAfterReload, computeDrainTimes, type EndlessStreams } from './drain.ts'
import { LocalPorts } from '../base/local-ports.ts'
import { GatewayExtensions, listLocalPorts } from './extensions.ts'
import { GatewayMonitor } from './gateway-monitor.ts'
import { createStatusSource } from './gateway-status.ts'
import { checkFixedOptions, Handover, type Inheritance } from './handover.ts'
import type { GatewaySettings } from './options.ts'
import { StatusServer, type StatusSource } from './status-server.ts'
import { SupervisorServices } from './supervisor-services.ts'
import { TargetStore } from './target-store.ts'
import { TestRequests, type GatewayPorts } from './test-requests.ts'
import { Uplink } from './uplink.ts'
import { WorkerPool } from './worker-pool.ts'

/** Connections of one plugin's service to the node. */
const SERVICE_SOCKETS_MAX = 16

/** The ports of a gateway. `otherPorts`: those of extensions, by name. */
export type OpenPorts = GatewayPorts & { readonly otherPorts: Readonly<Record<string, number>> }

type Parts = ReturnType<typeof createParts>

/** The part of a gateway that handles no requests. It starts and stops all others. */
export class Supervisor {
  readonly handover: Handover
  readonly #parts: Parts
  readonly #statusSource: StatusSource
  readonly #status: StatusServer
  readonly #localPorts = new LocalPorts()
  /** Load balancers should send requests elsewhere. */
  #isStopping = false
  #announced: Promise<void> | null = null

  constructor(settings: GatewaySettings, logger: Logger, secrets: LocalSecrets | null) {
    const parts = createParts(settings, logger, secrets)
    this.#parts = parts
    const isStopping = (): boolean => this.#isStopping
    this.#statusSource = createStatusSource({ ...parts, isStopping })
    this.#status = new StatusServer(this.#statusSource)
    const files = { usage: parts.uplink.usage, lastGood: parts.pipeline.lastGood }
    this.handover = new Handover(settings.dataDir, logger, {
      ...parts,
      ...files,
      status: this.#status,
    })
  }

  /** Resolves when all ports listen. After a failure nothing keeps running. */
  async start(inherited?: Inheritance): Promise<OpenPorts> {
    const { settings, logger, ownPorts, records, affinityKey, pool, pipeline, source } = this.#parts
    try {
      if (inherited !== undefined) checkFixedOptions(settings, inherited)
      this.#parts.monitor.isReloaded = inherited !== undefined
      const statusPort = inherited?.status.port ?? (await this.#status.listen(settings.status))
      // Before the workers start, because they receive this list at startup.
      ownPorts.push({
        ...settings.status,
        port: statusPort,
        name: 'the status port of this gateway',
      })
      await this.#localPorts.add([
        { port: statusPort },
        ...listLocalPorts(settings, inherited?.ports),
      ])
      await records?.open()
      if (pipeline.lastGood !== null) await makeOwnDirectory(settings.dataDir, logger)
      await this.#parts.recovery.open(inherited === undefined ? 'start' : 'reload')
      await affinityKey.open()
      await startExtensions(this.#parts, this.handover)
      await startServices(this.#parts)
      await this.#parts.targets.open(settings.workers, inherited?.targets)
      await pool.start(inherited)
      // Workers start while the config is read. Each one adopts it before it listens.
      await source.open(inherited)
      await this.handover.collect()
      this.#parts.monitor.start()
      await source.start?.()
      const open = await pool.listen()
      const { http: httpPort, https: httpsPort, others: otherPorts = {} } = open
      this.#parts.guard.denyPorts(listLocalPorts(settings, open))
      await this.#localPorts.add(listLocalPorts(settings, open))
      for (const hooks of this.#parts.extensions.hooks) hooks.onListening?.(otherPorts)
      // Until now the previous process has responded, because this one was not ready.
      if (inherited !== undefined) await this.#status.listen({ fd: inherited.status.fd })
      const ports = { httpPort: httpPort ?? 0, httpsPort, statusPort }
      this.#parts.tests.ports = ports
      source.listening?.()
      logger.info({ ...ports, httpPort, ...otherPorts, workers: pool.listening }, 'gateway is up')
      return { ...ports, otherPorts }
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /** Reports that the gateway is not ready, and keeps serving until load balancers have noticed. */
  announceStop(): Promise<void> {
    return (this.#announced ??= this.#announceStop())
  }

  async #announceStop(): Promise<void> {
    this.#isStopping = true
    this.#parts.recovery.expectExit()
    const { extensions, logger, settings } = this.#parts
    const { stopDelayMs } = settings
    if (stopDelayMs > 0) logger.info({ stopDelayMs }, 'no longer ready, but still serving')
    const announced = extensions.hooks.map(async (hooks) => hooks.beforeDrain?.())
    await Promise.all([...announced, stopDelayMs > 0 ? sleep(stopDelayMs) : null])
  }

  /** Returns why the application cannot make calls yet, or null. */
  findUnready(): string | null {
    return this.#statusSource.unready() === null
      ? (this.#statusSource.checkExtensions?.() ?? null)
      : 'the gateway has no config'
  }

  /** Announces the stop, and finishes the requests of clients. The application can still make calls. */
  async drainClients(): Promise<void> {
    await this.announceStop()
    await this.#parts.pool.drainClients(computeDrainTimes(this.#parts.settings.drainMs))
  }

  async stop(endless: EndlessStreams = 'drain'): Promise<void> {
    const { settings, logger, monitor, pool, pipeline, source, uplink } = this.#parts
    const { services, extensions, deliveries, records } = this.#parts
    monitor.stop()
    await this.#parts.recovery.close()
    this.#isStopping = !this.handover.isComplete
    // Open connections are served until they close. Config changes apply until then, since one may revoke a key.
    const times = this.handover.isComplete ? drainTimesAfterReload : computeDrainTimes
    await this.#parts.targets.suspend()
    await pool.stop(times(settings.drainMs), endless)
    this.#localPorts.close()
    pipeline.stop()
    await source.stop()
    // Both may wait for servers that do not respond.
    await Promise.all([uplink.close(), services.close().then(() => extensions.stop())])
    await deliveries.close()
    await records?.close()
    await pipeline.lastGood?.flush()
    await this.#status.close()
    logger.info({}, 'gateway has stopped')
  }

  /** See `WorkerPool.isStuck`. */
  get isStuck(): boolean {
    return this.#parts.pool.isStuck
  }

  /** Reopens the access log. */
  reopenRecords(): void {
    this.#parts.records?.reopen()
  }
}

/** Creates and connects the components. None of them runs yet. */
function createParts(settings: GatewaySettings, logger: Logger, secrets: LocalSecrets | null) {
  const alarms = new Alarms(logger, Date.now)
  const warnings = new Warnings(logger)
  const warn = (fields: object, message: string): void => warnings.log(fields, message)
  const ownPorts = listLocalPorts(settings)
  const denied = { ...settings.denied, ownPorts }
  const guard = new TargetGuard(denied, (denial) => logger.warn(denial, TARGET_DENIED))
  const affinityKey = new AffinityKey(settings.dataDir, logger)
  const extensions = new GatewayExtensions(warn)
  const replica = new ConfigReplica(secrets)
  const labels = new LabelCache((key): string | undefined => pipeline.canary.textOf(key))
  const owners = new ApiOwners()
  const services = new SupervisorServices(settings.workers)
  const records = settings.records && new RecordFile(settings.records.destination, logger, alarms)
  const deliveries: Deliveries = new Deliveries({
    ...settings,
    diskBytes: settings.recordsDiskBytes,
    alarms,
    logger,
    onWanted: (isWanted) => pool.recordBlocks(isWanted),
  })
  const events = new GatewayEvents()
  const targets = new TargetStore(settings.dataDir, logger, (): WorkerPool => pool)
  const common = { settings, logger, alarms, warn, services, records, deliveries, events, targets }
  const uplink: Uplink = new Uplink({ ...common, pool: () => pool })
  const pool: WorkerPool = new WorkerPool({
    ...common,
    consumerStore: replica.consumerStore.memory,
    usage: uplink.usage,
    counts: uplink.counts,
    affinityKey: affinityKey.memory,
    denied,
    ownPorts: [settings.http?.port ?? 0, settings.https?.port ?? 0, settings.status.port],
    onChannel: (extension, port) => extensions.findHooks(extension)?.onChannel?.(port),
    whole: () => pipeline.whole(),
    onApplied: (applied) => pipeline.onApplied(applied),
    onFault: (startedAtMs) => recovery.onFault(startedAtMs),
  })
  const report = (when?: 'later'): void => monitor.report(when)
  const pipeline: ConfigPipeline = new ConfigPipeline({
    ...common,
    sourceType: sourceTypeOf(settings),
    replica,
    workers: pool,
    onChange(puts, deletes) {
      labels.forget(deletes)
      owners.adopt(puts, deletes, Date.now())
      extensions.config.parseAndNotify(puts, deletes)
      deliveries.onConfigured()
    },
    onApplied: (revision) => {
      services.onApplied(revision)
      recovery.onApplied()
    },
    onProgress: report,
  })
  const recovery: CrashRecovery = new CrashRecovery(pipeline)
  const parts = { ...common, ownPorts, guard, affinityKey, extensions, uplink, pool, pipeline }
  const tests = new TestRequests(settings, uplink.createCalls())
  const source = createSource({ ...parts, recovery, tests }, report)
  const certificates = new ServedCertificates({ pipeline, guard, sealKeys: settings.sealKeys })
  const monitor: GatewayMonitor = new GatewayMonitor({ ...parts, recovery, source })
  const { readyCheck } = settings
  const checkApplication =
    readyCheck === null ? null : applicationCheck(readyCheck, () => pool.queryTargets())
  const rest = { certificates, checkApplication, labels, owners, monitor, recovery, source, tests }
  return { ...parts, ...rest }
}

type SourceWiring = SourceParts & {
  readonly settings: GatewaySettings
  readonly affinityKey: AffinityKey
  readonly deliveries: Deliveries
  readonly extensions: GatewayExtensions
  readonly pool: WorkerPool
  readonly tests: TestRequests
  readonly uplink: Uplink
}

function sourceTypeOf({ definitionSource }: GatewaySettings): 'nodes' | 'directory' | 'store' {
  if (definitionSource === null) return 'nodes'
  return parseScheme(definitionSource) === null ? 'directory' : 'store'
}

function createSource(parts: SourceWiring, onCluster: () => void): ConfigSource {
  const { settings, affinityKey, extensions, pool, tests } = parts
  const { definitionSource: location } = settings
  if (location !== null) {
    return sourceTypeOf(settings) === 'directory'
      ? createDirectorySource(location, parts)
      : createStoreSource(location, { ...parts, services: extensions.services })
  }
  return new NodeSource({
    ...parts,
    onCluster,
    handlers: {
      onHold: (isHeld) => pool.hold(isHeld),
      onExpired: (isExpired) => pool.expire(isExpired),
      // It handles its own failures.
      onAffinityKey: (key) => void affinityKey.adopt(key),
      onTestRequest: (line) => tests.start(line),
      onExtensionLine: ({ name, body }) => extensions.findHooks(name)?.onNodeMessage?.(body),
    },
  })
}

function startExtensions(parts: Parts, handover: Handover): Promise<void> {
  const { settings, logger, alarms, guard, deliveries, events, labels, pool } = parts
  return parts.extensions.start('supervisor', {
    options: settings,
    logger,
    alarms,
    guard,
    deliveries,
    events,
    readTargets: () => pool.queryAllTargets(),
    findLabels: (name) => labels.find(name),
    covers: (team, api, atMs) => parts.owners.covers(team, api, atMs),
    node: settings.definitionSource === null ? parts.uplink.createCalls() : null,
    sendReport: (when) => parts.monitor.report(when),
    checkApplication: parts.checkApplication,
    noteChange: (change) => parts.pipeline.replica.noteChange(change),
    isReplaced: () => handover.isComplete,
  })
}

async function startServices(parts: Parts): Promise<void> {
  const { settings, logger, warn, guard, uplink, pool } = parts
  await parts.services.start(await loadPluginServices(), guard, (plugin, provided) => ({
    ...provided,
    workers: settings.workers,
    dataDir: settings.dataDir,
    options: settings.pluginOptions,
    logger,
    warn,
    node: settings.definitionSource === null ? uplink.createCalls(SERVICE_SOCKETS_MAX) : null,
    now: () => performance.now(),
    exchangeCounts: (source) => uplink.counts.addSource(source),
    sendToWorker: (worker, ...args) => pool.sendToService(worker, plugin, ...args),
  }))
}
