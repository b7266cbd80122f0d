import { hostname, networkInterfaces } from 'node:os'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { TargetGuard, TARGET_DENIED } from '#shared/net/target-guard.ts'
import type { OwnPort } from '#shared/addresses/denied-targets.ts'
import { OwnHosts } from '#shared/addresses/own-hosts.ts'
import { Alarms } from '#shared/alarms.ts'
import type { Logger } from '#shared/logger.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import { QUARANTINED_MAX, REPORT_MS } from '#shared/limits.ts'
import { VERSION } from '#shared/version.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { DefinitionsDirectory } from '../config/definitions-dir.ts'
import { openSource, schemeOf, type DefinitionSource } from '../config/definition-source.ts'
import { keyOf, nameOfText, changesRoutes } from '../base/definition-text.ts'
import { ControlAccess } from '../control/control-access.ts'
import { ClusterGuard } from '../config/cluster-guard.ts'
import { ConfigFollower } from '../config/follower.ts'
import { FullCounters } from '../observe/events/full-counters.ts'
import { Webhooks } from '../observe/events/webhooks.ts'
import { LastGoodFile, type LoadedConfig } from '../config/last-good/last-good-file.ts'
import type { Delta } from '../config/config-replica.ts'
import { ServedConfig, type WorkerChange } from '../config/served-config.ts'
import type { CheckText } from '../config/served-consumers.ts'
import { PluginLoadMeter } from '../base/metrics/plugin-load.ts'
import { processLines } from '../base/metrics/process-lines.ts'
import { prometheusText } from '../base/metrics/prometheus.ts'
import { targetSeries } from '../observe/target-series.ts'
import { applicationCheck } from './application-check.ts'
import { checkDisk } from './disk-alarm.ts'
import type { GatewaySettings } from './options.ts'
import { CountReporter } from '../config/count-reporter.ts'
import { drainTimesAfterReload, drainTimesOf, type EndlessStreams } from './drain.ts'
import { Handover, usageFileIn, type Inheritance } from './handover.ts'
import { UsageReporter } from '../callers/quotas/usage-reporter.ts'
import { Deliveries } from '../observe/delivery/deliveries.ts'
import { Sinks } from '../observe/sinks/sinks.ts'
import { RecordFile } from '../observe/record-file.ts'
import { StatusServer, type StatusSource } from './status-server.ts'
import { FailingTargetWatch } from '../upstream/failing-targets.ts'
import { summarize } from '../upstream/report.ts'
import { WorkerPool } from './worker-pool.ts'
import { sharedCopy, type Applied } from './worker-protocol.ts'
import { AffinityKey } from '../base/affinity-key.ts'
import { NodeCalls } from '../control/node-calls.ts'
import { SupervisorServices } from './supervisor-services.ts'
import { GatewayExtensions } from './extensions.ts'
import { Warnings } from '../base/warnings.ts'
import { loadPluginServices } from '../request/phases/code.ts'
import type { LocalSecrets } from '../config/local-secrets.ts'
import { Canary } from '../config/canary.ts'
import { TestRequests } from './test-requests.ts'
import { RolloutReporter } from './rollout-reporter.ts'

/** How long a stopping gateway may take to send its last usage report. */
const USAGE_FLUSH_MS_MAX = 3_000
/** Definitions to validate before yielding to other work. */
const CHECKS_PER_TURN = 200
/** How long a gateway that never had a config waits for one before it opens its ports. */
const FIRST_CONFIG_MS_MAX = 5_000
/** How much longer it waits to learn whether the nodes store analytics. */
const FIRST_ASK_MS_MAX = 1_000
/** Connections of one plugin's service to the node. */
const SERVICE_SOCKETS_MAX = 16

/** The ports in use, for options with port 0. */
export type GatewayPorts = {
  readonly httpPort: number
  /** Null without TLS. */
  readonly httpsPort: number | null
  readonly statusPort: number
}

type Origin = {
  readonly clusterId: string | null
  readonly step: number
  readonly before: string | null
}

type ConfigSource = NonNullable<GatewayReport['source']>

/**
 * The part of a gateway that handles no requests. It keeps the config, sends it to the workers, saves it,
 * serves the status port, and reports to nodes.
 */
export class Supervisor {
  readonly handover: Handover
  readonly #settings: GatewaySettings
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #served: ServedConfig
  readonly #canary = new Canary((key) => this.#served.textOf(key))
  readonly #rollout: RolloutReporter
  readonly #pool: WorkerPool
  readonly #status: StatusServer
  readonly #lastGood: LastGoodFile | null
  readonly #records: RecordFile | null
  readonly #deliveries: Deliveries
  readonly #sinks: Sinks
  readonly #usage: UsageReporter
  readonly #counts: CountReporter
  readonly #services: SupervisorServices
  /** One for each service, and one for test requests. */
  readonly #serviceCalls: NodeCalls[] = []
  readonly #affinityKey: AffinityKey
  readonly #targetGuard: TargetGuard
  readonly #warnings: Warnings
  readonly #extensions = new GatewayExtensions((...args) => this.#warnings.say(...args))
  readonly #webhooks: Webhooks
  readonly #failing = new FailingTargetWatch(
    () => this.#pool.askTargets(),
    () => this.#reportAgain(),
  )
  readonly #pluginLoad = new PluginLoadMeter()
  readonly #ownPorts: OwnPort[] = []
  #ports: GatewayPorts | null = null
  #checks: NodeJS.Timeout | undefined
  #access: ControlAccess | null = null
  #follower: ConfigFollower | null = null
  /** The cluster whose config is served from `step` on, and the one before it. */
  #origin: Origin = { clusterId: null, step: 0, before: null }
  #watchedCluster: string | null = null
  #directory: DefinitionsDirectory | null = null
  #outside: DefinitionSource | null = null
  /** Steps that wait for validation, in order. Empty if all nodes and gateways run the same version. */
  #unchecked: { readonly delta: Delta; readonly isTrusted: boolean }[] = []
  #checking: Promise<void> | null = null
  #check: CheckText | null = null
  #step = 0
  #swaps = 0
  #applied: Applied | null = null
  /** Resolves when there is a config, or no node can provide one. */
  readonly #begun = Promise.withResolvers<void>()
  #source: ConfigSource
  /** Load balancers should send requests elsewhere. */
  #isStopping = false
  /** Nothing is served any more. */
  #isStopped = false

  constructor(settings: GatewaySettings, logger: Logger, secrets: LocalSecrets | null) {
    this.#settings = settings
    this.#logger = logger
    this.#alarms = new Alarms(logger, Date.now)
    this.#alarms.onChange(() => this.#reportAgain())
    this.#served = new ServedConfig(settings.sealKeys, secrets)
    this.#source = settings.definitionsDir === null ? 'control-plane' : 'definitions'
    const { name, records, sealKeys } = settings
    this.#records =
      records === null ? null : new RecordFile(records.destination, logger, this.#alarms)
    const file = usageFileIn(settings.dataDir, logger)
    const access = () => this.#access
    this.#usage = new UsageReporter({ name, access, file, logger })
    this.#services = new SupervisorServices(settings.workers)
    this.#affinityKey = new AffinityKey(settings.dataDir, logger)
    this.#warnings = new Warnings(logger)
    this.#counts = new CountReporter({
      name,
      access,
      onResponse: (response) => this.#pool.learnCounts(response),
      read: (counters) => this.#pool.readCounters(counters),
      logger,
    })
    const denied = { ...settings.denied, ownPorts: this.#ownPorts }
    const guard = new TargetGuard(denied, (denial) => logger.warn(denial, TARGET_DENIED))
    this.#targetGuard = guard
    const askTargets = () => this.#pool.askAllTargets()
    this.#webhooks = new Webhooks({ gateway: name, askTargets, sealKeys, guard, logger })
    this.#deliveries = new Deliveries({
      ...settings,
      diskBytes: settings.recordsDiskBytes,
      alarms: this.#alarms,
      logger,
      onWanted: (isWanted) => this.#pool.recordBlocks(isWanted),
    })
    this.#sinks = this.#makeSinks(guard)
    this.#pool = new WorkerPool({
      settings,
      deliveries: this.#deliveries,
      logger,
      alarms: this.#alarms,
      consumerStore: this.#served.replica.consumerStore.memory,
      usage: this.#usage,
      counts: this.#counts,
      services: this.#services,
      affinityKey: this.#affinityKey.memory,
      events: this.#webhooks,
      denied,
      warn: (fields, message) => this.#warnings.say(fields, message),
      ownPorts: [settings.http.port, settings.https?.port ?? 0, settings.status.port],
      records: this.#records,
      whole: () => this.#whole(),
      onApplied: (applied) => this.#onApplied(applied),
    })
    this.#rollout = this.#makeRolloutReporter()
    this.#status = new StatusServer(this.#statusSource())
    const isDirectory = settings.definitionsDir !== null && !schemeOf(settings.definitionsDir)
    this.#lastGood = isDirectory ? null : this.#makeLastGood()
    this.handover = this.#makeHandover()
  }

  #makeHandover(): Handover {
    const files = { usage: this.#usage, deliveries: this.#deliveries, lastGood: this.#lastGood }
    const parts = { ...files, pool: this.#pool, status: this.#status, services: this.#services }
    return new Handover(this.#settings.dataDir, this.#logger, parts, () => this.#follower)
  }

  #whole() {
    if (this.#step === 0) return null
    return { parts: [...this.#served.whole(), ...this.#canary.whole()], to: this.#position() }
  }

  #makeRolloutReporter(): RolloutReporter {
    return new RolloutReporter({
      canary: this.#canary,
      pool: this.#pool,
      onReport: () => this.#reportAgain(),
      onSuspension: () => {
        this.#step += 1
        this.#give({ puts: [], deletes: [], consumers: null }, this.#position())
      },
    })
  }

  #makeLastGood(): LastGoodFile {
    const saved = () => this.#served.saved()
    const { dataDir, group } = this.#settings
    const owner = { alarms: this.#alarms, group, secrets: this.#served.replica.secrets }
    return new LastGoodFile(dataDir, this.#logger, saved, owner)
  }

  #makeSinks(guard: TargetGuard): Sinks {
    const { name: gateway, sealKeys } = this.#settings
    const textOf = (key: string): string | undefined => this.#canary.textOf(key)
    return new Sinks({ gateway, deliveries: this.#deliveries, sealKeys, guard, textOf })
  }

  /** Resolves when all ports listen. After a failure nothing keeps running. */
  async start(inherited?: Inheritance): Promise<GatewayPorts> {
    try {
      const { status, dataDir } = this.#settings
      const statusPort = inherited?.status.port ?? (await this.#status.listen(status))
      // Before the workers start, because they receive this list at startup.
      this.#ownPorts.push({ ...status, port: statusPort, name: 'the status port of this gateway' })
      await this.#records?.open()
      if (this.#lastGood !== null) await makeOwnDirectory(dataDir, this.#logger)
      await this.#affinityKey.open()
      await this.#extensions.start('supervisor', {
        options: this.#settings,
        logger: this.#logger,
        alarms: this.#alarms,
        guard: this.#targetGuard,
      })
      await this.#startServices()
      await this.#pool.start(inherited)
      // Workers start while the config is read. Each one adopts it before it listens.
      await this.#firstConfig(inherited)
      await this.handover.collect()
      this.#startChecks()
      // The follower may hold the first requests back. Its first message comes later, so the workers can load their
      // code meanwhile.
      this.#follower?.start()
      // A gateway that never had a config opens its ports when it has one, so that its first requests find their routes.
      if (this.#follower !== null && this.#step === 0) await this.#awaitConfig()
      const { http: httpPort, https: httpsPort } = await this.#pool.listen()
      // Until now the previous process has responded, because this one was not ready.
      if (inherited !== undefined) await this.#status.listen({ fd: inherited.status.fd })
      this.#follower?.listening()
      const ports = { httpPort, httpsPort, statusPort }
      this.#ports = ports
      this.#logger.info({ ...ports, workers: this.#pool.listening }, 'gateway is up')
      return ports
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  /** One timer runs all regular checks. It starts in the same turn as the heartbeat to the node, so both share a wake-up. */
  #startChecks(): void {
    const counters = new FullCounters(this.#pool.metrics, this.#logger, (event) =>
      this.#webhooks.tell(event),
    )
    let disk: Promise<void> | null = null
    this.#checks = setInterval(() => {
      counters.look()
      if (this.#pluginLoad.sample(this.#pool.metrics)) this.#reportAgain('later')
      // Neither rejects. A disk that hangs must not collect calls.
      void this.#failing.look()
      disk ??= checkDisk(this.#settings.dataDir, this.#alarms).finally(() => (disk = null))
    }, REPORT_MS).unref()
  }

  async #startServices(): Promise<void> {
    const { dataDir, definitionsDir, name, workers } = this.#settings
    await this.#services.start(await loadPluginServices(), (plugin, provided) => {
      const calls = new NodeCalls(name, () => this.#access, SERVICE_SOCKETS_MAX)
      this.#serviceCalls.push(calls)
      return {
        ...provided,
        workers,
        dataDir,
        options: this.#settings.pluginOptions,
        logger: this.#logger,
        warn: (fields, message) => this.#warnings.say(fields, message),
        guard: this.#targetGuard,
        node: definitionsDir === null ? calls : null,
        now: () => performance.now(),
        exchangeCounts: (source) => this.#counts.addSource(source),
        sendToWorker: (worker, ...args) => this.#pool.sendToService(worker, plugin, ...args),
      }
    })
  }

  /** Resolves when there is a config, when no node responds, or after FIRST_CONFIG_MS_MAX. */
  async #awaitConfig(): Promise<void> {
    const timer = setTimeout(this.#begun.resolve, FIRST_CONFIG_MS_MAX)
    await this.#begun.promise
    clearTimeout(timer)
    // Otherwise the first requests would have no records.
    await Promise.race([this.#deliveries.asked(), sleep(FIRST_ASK_MS_MAX, null, { ref: false })])
  }

  /** Reports that the gateway is not ready, and keeps serving until load balancers have noticed. */
  async announceStop(): Promise<void> {
    this.#isStopping = true
    const { stopDelayMs } = this.#settings
    if (stopDelayMs === 0) return
    this.#logger.info({ stopDelayMs }, 'no longer ready, but still serving')
    await sleep(stopDelayMs)
  }

  async stop(endless: EndlessStreams = 'drain'): Promise<void> {
    clearInterval(this.#checks)
    this.#isStopping = !this.handover.isComplete
    this.#begun.resolve()
    // Open connections are served until they close. Config changes apply until then, since one may revoke a key.
    const times = this.handover.isComplete ? drainTimesAfterReload : drainTimesOf
    await this.#pool.stop(times(this.#settings.drainMs), endless)
    this.#isStopped = true
    this.#rollout.close()
    await this.#follower?.leave()
    await (this.#directory ?? this.#outside)?.stop()
    this.#counts.close()
    for (const calls of this.#serviceCalls) calls.follow(null)
    await Promise.all([this.#usage.close(USAGE_FLUSH_MS_MAX), this.#webhooks.close()])
    await this.#services.close()
    await this.#extensions.stop()
    await this.#deliveries.close()
    await this.#records?.close()
    await this.#lastGood?.flush()
    await this.#status.close()
    this.#logger.info({}, 'gateway has stopped')
  }

  /** Reopens the access log. */
  reopenRecords(): void {
    this.#records?.reopen()
  }

  async #firstConfig(inherited?: Inheritance): Promise<void> {
    const { definitionsDir, dataDir, name } = this.#settings
    if (definitionsDir !== null && !schemeOf(definitionsDir))
      return await this.#followDirectory(definitionsDir)
    const loaded = (await this.#lastGood?.load(this.#served.replica.consumerStore)) ?? null
    if (loaded !== null) await this.#restore(loaded)
    if (definitionsDir !== null) return await this.#followSource(definitionsDir)
    const logger = this.#logger
    const access = new ControlAccess({ ...this.#settings, logger, alarms: this.#alarms })
    this.#access = access
    await this.#usage.open()
    await this.#deliveries.open(access)
    const { replica } = this.#served
    const guard = new ClusterGuard({ name, dataDir, replica, alarms: this.#alarms, logger })
    const ageMaxMs = this.#settings.storedConfigAgeMaxMs
    const inheritedExpiryMs = inherited?.configExpiresAtMs
    const storedConfig = { dataDir, ageMaxMs, inheritedExpiryMs, alarms: this.#alarms }
    const tests = new TestRequests(this.#settings, access, () => this.#ports)
    this.#serviceCalls.push(tests.calls)
    const options = { ...this.#settings, access, guard, storedConfig, logger }
    this.#follower = new ConfigFollower(options, replica, {
      onDelta: (delta, isTrusted) => this.#onDelta(delta, isTrusted),
      onSkipped: () => this.#onSkipped(),
      onConnection: ({ isConnected, clusterId, needsConfirmation, url }, link) => {
        // An unconfirmed cluster gets no usage, counts, keys or records: they belong to the config that is served.
        const node = isConnected && !needsConfirmation ? url : null
        if (node !== null) this.#source = 'control-plane'
        this.#rollout.connectionChanged(node !== null)
        for (const each of [...this.#serviceCalls, this.#deliveries]) each.follow(node)
        for (const each of [this.#usage, this.#counts])
          each.follow(node, node === null ? null : link)
        if (clusterId === this.#watchedCluster) return
        this.#watchedCluster = clusterId
        this.#reportAgain()
      },
      onHold: (isHeld) => this.#pool.hold(isHeld),
      onExpired: (isExpired) => this.#pool.expire(isExpired),
      onAlone: this.#begun.resolve,
      // It handles its own failures.
      onAffinityKey: (key) => void this.#affinityKey.learn(key),
      // It handles its own failures.
      onAsked: (request) => void this.#counts.respond(request),
      onTestRequest: (line) => tests.start(line),
    })
    await this.#follower.open()
  }

  async #followDirectory(path: string): Promise<void> {
    const { DefinitionsDirectory: Directory } = await import('../config/definitions-dir.ts')
    this.#directory = new Directory(
      path,
      this.#logger,
      (config) => {
        const stepped = this.#served.replica.snapshot(config)
        // The hash was just computed from the same texts.
        if (stepped.ok) this.#adopt(stepped.delta, new Map())
      },
      this.#settings.group,
    )
    await this.#directory.start()
  }

  /** Waits for the first read even with a last good config, which may still accept a revoked key. */
  async #followSource(url: string): Promise<void> {
    const { dataDir, group, sealKeys } = this.#settings
    const host = { url, dataDir, group, sealKeys, logger: this.#logger, alarms: this.#alarms }
    this.#outside = await openSource(
      host,
      {
        replica: this.#served.replica,
        loadCheck: () => this.#loadCheck(),
        onDelta: (delta, reasons) => {
          this.#source = 'definitions'
          this.#adopt(delta, reasons)
        },
      },
      this.#extensions.services,
    )
    // It never rejects.
    void this.#outside.start().then(() => this.#begun.resolve())
    await this.#awaitConfig()
  }

  async #restore(loaded: LoadedConfig): Promise<void> {
    const { revision, hash, bytes, isTrusted } = loaded
    this.#source = 'last-good-file'
    this.#step += 1
    this.#origin = { clusterId: loaded.clusterId ?? null, step: this.#step, before: null }
    const to = { step: this.#step, revision, hash }
    const isPlain = isTrusted && loaded.inForce.size === 0 && loaded.refused.size === 0
    const { consumerStore } = this.#served.replica
    const check = isTrusted ? null : await this.#loadCheck()
    this.#served.restoreConsumers(loaded, check, this.#step)
    if (isPlain && bytes !== null) {
      // The workers compile while this thread parses the same texts for its replica.
      this.#pool.giveAll(
        [{ puts: sharedCopy(bytes), deletes: [], consumers: consumerStore.slots }],
        to,
      )
    }
    this.#served.restore(loaded, check)
    // The replica also has the definitions that were refused.
    const puts = [...this.#served.replica.texts.keys()].flatMap(
      (key) => this.#served.textOf(key) ?? [],
    )
    this.#webhooks.adopt(puts, [])
    this.#sinks.adopt(puts, [])
    this.#extensions.config.notify(puts, [])
    if (!isPlain || bytes === null) this.#pool.giveAll(this.#served.whole(), to)
    // No rollout has chosen this process yet, so this changes nothing. It takes part in one that is running, on the stable side.
    this.#canary.step({ puts, deletes: [], consumers: null }, null)
    this.#rollout.around(() => {})
    const definitions = this.#served.replica.texts.size + consumerStore.size
    this.#logger.info({ revision, definitions }, 'serving from the last-good file')
  }

  #onDelta(delta: Delta, isTrusted: boolean): void {
    if (isTrusted && this.#checking === null) {
      this.#adopt(delta, new Map())
      return
    }
    this.#unchecked.push({ delta, isTrusted })
    this.#checking ??= this.#checkAll().finally(() => {
      this.#checking = null
    })
  }

  /** Never rejects: a check returns the problem. */
  async #checkAll(): Promise<void> {
    const check = await this.#loadCheck()
    for (let next = this.#unchecked.shift(); next !== undefined; next = this.#unchecked.shift()) {
      const reasons = new Map<string, string>()
      let checked = 0
      for (const text of next.isTrusted ? [] : this.#served.textsOf(next.delta)) {
        const name = nameOfText(text)
        const reason = check(text)
        if (reason !== null && name !== null) reasons.set(keyOf(name), reason)
        checked += 1
        if (checked % CHECKS_PER_TURN === 0) await nextTurn()
      }
      this.#adopt(next.delta, reasons)
    }
  }

  async #loadCheck(): Promise<CheckText> {
    this.#check ??= (await import('../config/check-text.ts')).checkText
    return this.#check
  }

  #adopt(delta: Delta, reasons: ReadonlyMap<string, string>): void {
    if (this.#isStopped) return
    this.#step += 1
    const { clusterId } = delta
    const isNewCluster = clusterId !== this.#origin.clusterId
    if (isNewCluster) this.#origin = { clusterId, step: this.#step, before: this.#origin.clusterId }
    const change = this.#served.step(this.#step, delta, reasons)
    this.#give(change, { step: this.#step, revision: delta.revision, hash: delta.hash })
    const { removed } = delta.consumers
    // Single Consumers come and go too often to rewrite a large file each time. A group loses all, or their secrets, in a snapshot.
    const hasLostConsumers = delta.isSnapshot === true && removed.length > 0
    if (delta.deletes.length > 0 || hasLostConsumers) this.#lastGood?.shrunk()
    else
      this.#lastGood?.changed(
        reasons.size > 0 || isNewCluster ? null : this.#served.changeOf(delta),
      )
    this.#begun.resolve()
  }

  /** Sends a step of the stable config to everything that serves it. */
  #give(stable: WorkerChange, to: Applied): void {
    const promoted = this.#canary.served === null ? 'adopted' : 'kept'
    const end = changesRoutes(stable.puts, stable.deletes) ? promoted : 'withdrawn'
    const change = this.#canary.step(stable, this.#check)
    this.#webhooks.adopt(change.puts, change.deletes)
    this.#sinks.adopt(change.puts, change.deletes)
    this.#extensions.config.notify(change.puts, change.deletes)
    this.#rollout.around(
      () => this.#pool.give(change, { ...to, rollout: this.#canary.served }),
      end,
    )
  }

  #statusSource(): StatusSource {
    const { statusHosts } = this.#settings.network
    const { readyCheck } = this.#settings
    return {
      ...(readyCheck !== null && {
        checkApplication: applicationCheck(readyCheck, () => this.#pool.askTargets()),
      }),
      unready: () => (this.#isStopping ? 'GATEWAY_STOPPING' : this.#hasConfig ? null : 'NO_CONFIG'),
      status: () => this.#statusDocument(),
      metrics: () => this.#metricsText(),
      targets: async () => ({
        workers: this.#pool.listening,
        upstreams: await this.#pool.askTargets(),
      }),
      hosts: new OwnHosts({ hostname, networkInterfaces }, statusHosts),
    }
  }

  get #hasConfig(): boolean {
    return this.#applied !== null && !this.#pool.isExpired
  }

  #position(): Applied {
    const { revision, hash } = this.#served
    return { step: this.#step, revision, hash, rollout: this.#canary.served }
  }

  /** The config is unchanged, so neither the workers nor the disk are involved. */
  #onSkipped(): void {
    if (this.#applied === null) return
    this.#applied = this.#withSkipped(this.#applied)
    this.#services.onApplied(this.#applied.revision)
    this.#follower?.report(this.#report(this.#applied), 'later')
  }

  /** Workers with the latest step also serve the revisions that were skipped after it. */
  #withSkipped(applied: Applied): Applied {
    const isLatest = applied.step === this.#step && this.#checking === null
    return isLatest ? { ...applied, revision: this.#served.revision } : applied
  }

  #onApplied(adopted: Applied): void {
    const applied = this.#withSkipped(adopted)
    this.#served.replica.consumerStore.release(this.#pool.oldestStep)
    if (applied.step !== this.#applied?.step) this.#swaps += 1
    this.#applied = applied
    this.#services.onApplied(applied.revision)
    if (applied.step === this.#step) {
      const isChanged = this.#served.acknowledged(this.#pool.details.quarantined)
      if (isChanged) this.#lastGood?.changed(null)
    }
    this.#follower?.report(this.#report(applied))
  }

  #reportAgain(when?: 'later'): void {
    if (this.#applied !== null) this.#follower?.report(this.#report(this.#applied), when)
  }

  #report(applied: Applied): GatewayReport {
    const { labels, http, forgetAfterMs } = this.#settings
    const { clusterId, step, before } = this.#origin
    const served = applied.step >= step ? clusterId : before
    const watched = this.#watchedCluster ?? served
    return {
      revision: applied.revision,
      hash: applied.hash,
      ...(served === null || served === watched ? {} : { otherCluster: served }),
      version: VERSION,
      workers: this.#pool.listening,
      routes: this.#pool.details.routes,
      source: this.#source,
      status: 'serving',
      ...(forgetAfterMs !== null && { forgetAfterMs }),
      ...(Object.keys(labels).length === 0 ? {} : { labels: { ...labels } }),
      http: `${http.host.includes(':') ? `[${http.host}]` : http.host}:${http.port}`,
      ...this.#failing.latest,
      ...(this.#pluginLoad.latest.length > 0 && { pluginLoads: this.#pluginLoad.latest }),
      alarms: this.#alarms.list,
      instance: this.#canary.instance,
      ...(this.#rollout.report && { rollout: this.#rollout.report }),
      quarantined: this.#served.quarantined.slice(0, QUARANTINED_MAX),
    }
  }

  async #statusDocument(): Promise<object> {
    const upstreams = await this.#pool.askTargets()
    const connection = (this.#follower ?? this.#outside)?.status ?? null
    const isAway = connection !== null && !connection.isConnected
    const since = connection?.lastConnectedAtMs ?? null
    return {
      name: this.#settings.name,
      group: this.#settings.group,
      version: VERSION,
      revision: this.#applied?.revision ?? 0,
      hash: this.#applied?.hash ?? this.#served.hash,
      source: this.#source,
      rollout: this.#canary.status,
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
      workers: this.#pool.listening,
      routes: this.#pool.details.routes,
      quarantined: this.#served.quarantined.slice(0, QUARANTINED_MAX),
      alarms: this.#alarms.list,
      targets: summarize(upstreams),
      labels: this.#settings.labels,
      records: this.#deliveries.status,
      lastGood: { notices: this.#lastGood?.notices ?? [] },
    }
  }

  async #metricsText(): Promise<string> {
    const upstreams = await this.#pool.askTargets()
    const counters = prometheusText(this.#pool.metrics, {
      version: VERSION,
      revision: this.#applied?.revision ?? 0,
      swaps: this.#swaps,
      workers: this.#pool.listening,
      workerRestarts: this.#pool.restarts,
      routes: this.#pool.details.routes,
      quarantined: this.#served.quarantined.length,
      alarms: this.#alarms.list.length,
      isConnected: (this.#follower ?? this.#outside)?.status.isConnected ?? false,
      recordsLost: this.#records?.dropped ?? 0,
    })
    return counters + this.#deliveries.metrics() + targetSeries(upstreams) + processLines()
  }
}
