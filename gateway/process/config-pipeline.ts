import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Alarms } from '#shared/alarms.ts'
import type { Logger } from '#shared/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import {
  changesRoutes,
  configKey,
  kindOfText,
  nameOfText,
  parseLabels,
  type DefinitionName,
} from '../base/definition-text.ts'
import { Canary } from '../config/canary.ts'
import type { ConfigReplica, Delta } from '../config/config-replica.ts'
import { parseScheme } from '../config/definition-source.ts'
import { LastGoodFile } from '../config/last-good/last-good-file.ts'
import type { ServedConfig, WorkerChange } from '../config/served-config.ts'
import type { CheckText } from '../config/served-consumers.ts'
import type { GatewaySettings } from './options.ts'
import { RolloutReporter } from './rollout-reporter.ts'
import type { PoolDependencies, WorkerPool } from './worker-pool.ts'
import { sharedCopy, type AppliedConfig } from './worker-protocol.ts'

/** Definitions to validate before yielding to other work. */
const CHECKS_PER_TURN = 200
/** How long a gateway waits for the first config from its source before it opens its ports. */
const FIRST_CONFIG_MS_MAX = 5_000

type PipelineParts = {
  readonly settings: GatewaySettings
  readonly logger: Logger
  readonly alarms: Alarms
  readonly served: ServedConfig
  readonly pool: WorkerPool
  /** Gets each step of the served config, before the workers do. */
  readonly onChange: (puts: readonly string[], deletes: readonly DefinitionName[]) => void
  /** All workers serve this revision. */
  readonly onApplied: (revision: number) => void
  /** Something has changed that the gateway reports. `later`: it is not urgent. */
  readonly onProgress: (when?: 'later') => void
}

/** `isTrusted`: the node runs this version, so it has validated the definitions with the same schemas. */
type ReceivedStep = { readonly delta: Delta; readonly isTrusted: boolean }

type Labels = Readonly<Record<string, string>>

type Origin = {
  readonly clusterId: string | null
  readonly step: number
  readonly before: string | null
}

/**
 * The way of each config step from its source to the workers: validation, the last good versions of unusable definitions, the changes
 * of a rollout, and the disk. It tracks which step all workers serve.
 */
export class ConfigPipeline {
  /** The source changes it, and then passes the delta to `receive` or `adopt`. */
  readonly replica: ConfigReplica
  readonly canary = new Canary((key) => this.#served.textOf(key))
  readonly rollout: RolloutReporter
  /** Null for a directory. */
  readonly lastGood: LastGoodFile | null
  /** Where the served config comes from. */
  source: NonNullable<GatewayReport['source']>
  readonly #parts: PipelineParts
  readonly #served: ServedConfig
  readonly #firstStep = Promise.withResolvers<void>()
  readonly #labels = new Map<string, { readonly text: string; readonly labels: Labels }>()
  /** The cluster whose config is served from `step` on, and the one before it. */
  #origin: Origin = { clusterId: null, step: 0, before: null }
  /** Steps that wait for validation, in order. Empty if all nodes and gateways run the same version. */
  readonly #unchecked: ReceivedStep[] = []
  #checking: Promise<void> | null = null
  #check: CheckText | null = null
  #step = 0
  #swaps = 0
  #applied: AppliedConfig | null = null
  #isStopped = false

  constructor(parts: PipelineParts) {
    const { settings, logger, alarms, served, pool, onProgress } = parts
    const { dataDir, definitionSource, group } = settings
    this.#parts = parts
    this.#served = served
    this.replica = served.replica
    this.source = definitionSource === null ? 'control-plane' : 'definitions'
    const isDirectory = definitionSource !== null && !parseScheme(definitionSource)
    const owner = { alarms, group, secrets: served.replica.secrets }
    this.lastGood = isDirectory
      ? null
      : new LastGoodFile(dataDir, logger, () => served.saved(), owner)
    this.rollout = new RolloutReporter({
      canary: this.canary,
      pool,
      onReport: onProgress,
      onSuspension: () => {
        this.#step += 1
        this.#publish({ puts: [], deletes: [], consumers: null }, this.#position())
      },
    })
  }

  /** There has been no config, not even a last good one. */
  get isEmpty(): boolean {
    return this.#step === 0
  }

  /** The newest step that all workers serve, or null. */
  get applied(): AppliedConfig | null {
    return this.#applied
  }

  /** The hash of that step, or of the replica until there is one. */
  get hash(): string {
    return this.#applied?.hash ?? this.#served.hash
  }

  /** The cluster that wrote that step. Null if unknown. */
  get clusterId(): string | null {
    const { clusterId, step, before } = this.#origin
    return (this.#applied?.step ?? 0) >= step ? clusterId : before
  }

  /** How often the workers have changed their config. */
  get swaps(): number {
    return this.#swaps
  }

  get quarantined(): readonly QuarantinedDefinition[] {
    return this.#served.quarantined
  }

  /** Returns the complete config for a new worker. Null without a config. */
  whole(): ReturnType<PoolDependencies['whole']> {
    if (this.isEmpty) return null
    return { parts: [...this.#served.whole(), ...this.canary.whole()], to: this.#position() }
  }

  /** Returns the labels of a served definition, or null. Cheap enough for every access record. */
  findLabels(name: DefinitionName): Labels | null {
    const key = configKey(name)
    const text = this.canary.textOf(key)
    if (text === undefined) return null
    const known = this.#labels.get(key)
    if (known?.text === text) return known.labels
    const labels = parseLabels(text)
    this.#labels.set(key, { text, labels })
    return labels
  }

  /** Resolves when the source has delivered a config, when `attempt` has resolved, or after FIRST_CONFIG_MS_MAX. */
  async waitForFirstStep(attempt: Promise<void>): Promise<void> {
    const timer = setTimeout(this.#firstStep.resolve, FIRST_CONFIG_MS_MAX)
    await Promise.race([this.#firstStep.promise, attempt])
    clearTimeout(timer)
  }

  /** Serves the last good config, if there is one. */
  async restore(): Promise<void> {
    const loaded = (await this.lastGood?.load(this.replica.consumerStore)) ?? null
    if (loaded === null) return
    const { revision, hash, bytes, isTrusted } = loaded
    this.source = 'last-good-file'
    this.#step += 1
    this.#origin = { clusterId: loaded.clusterId ?? null, step: this.#step, before: null }
    const to = { step: this.#step, revision, hash }
    const isPlain = isTrusted && loaded.inForce.size === 0 && loaded.refused.size === 0
    const { consumerStore } = this.replica
    const check = isTrusted ? null : await this.loadCheck()
    this.#served.restoreConsumers(loaded, check, this.#step)
    if (isPlain && bytes !== null) {
      // The workers compile while this thread parses the same texts for its replica.
      this.#parts.pool.sendConfig(
        [{ puts: sharedCopy(bytes), deletes: [], consumers: consumerStore.slots }],
        to,
      )
    }
    this.#served.restore(loaded, check)
    // The replica also has the definitions that were refused.
    const puts = [...this.replica.texts.keys()].flatMap((key) => this.#served.textOf(key) ?? [])
    this.#parts.onChange(puts, [])
    if (!isPlain || bytes === null) this.#parts.pool.sendConfig(this.#served.whole(), to)
    // No rollout has chosen this process yet, so this changes nothing. It takes part in one that is running, on the stable side.
    this.canary.step({ puts, deletes: [], consumers: null }, null)
    this.rollout.around(() => {})
    const definitions = this.replica.texts.size + consumerStore.size
    this.#parts.logger.info({ revision, definitions }, 'serving from the last-good file')
  }

  /** Adopts a step after those before it, and validates it first unless it is trusted. */
  receive(step: ReceivedStep): void {
    if (step.isTrusted && this.#checking === null) {
      this.adopt(step.delta)
      return
    }
    this.#unchecked.push(step)
    this.#checking ??= this.#checkAll().finally(() => {
      this.#checking = null
    })
  }

  /** Loads the schemas, which only texts from another version or an untrusted source need. */
  async loadCheck(): Promise<CheckText> {
    this.#check ??= (await import('../config/check-text.ts')).checkText
    return this.#check
  }

  /** Serves and saves a validated step. `reasons`: key → why a definition cannot be used. */
  adopt(delta: Delta, reasons: ReadonlyMap<string, string> = new Map()): void {
    if (this.#isStopped) return
    this.#step += 1
    const { clusterId } = delta
    const isNewCluster = clusterId !== this.#origin.clusterId
    if (isNewCluster) this.#origin = { clusterId, step: this.#step, before: this.#origin.clusterId }
    const change = this.#served.step(this.#step, delta, reasons)
    this.#publish(change, { step: this.#step, revision: delta.revision, hash: delta.hash })
    const { removed } = delta.consumers
    // Single Consumers come and go too often to rewrite a large file each time. A group loses all, or their secrets, in a snapshot.
    const hasLostConsumers = delta.isSnapshot === true && removed.length > 0
    if (delta.deletes.length > 0 || hasLostConsumers) this.lastGood?.shrunk()
    else
      this.lastGood?.changed(
        reasons.size > 0 || isNewCluster ? null : this.#served.toLastGoodChange(delta),
      )
    this.#firstStep.resolve()
  }

  /** The replica has a later revision with the same config, so neither the workers nor the disk are involved. */
  onSkipped(): void {
    if (this.#applied === null) return
    this.#applied = this.#withSkipped(this.#applied)
    this.#parts.onApplied(this.#applied.revision)
    this.#parts.onProgress('later')
  }

  /** Every listening worker has applied a step. */
  onApplied(adopted: AppliedConfig): void {
    const applied = this.#withSkipped(adopted)
    this.replica.consumerStore.release(this.#parts.pool.oldestStep)
    if (applied.step !== this.#applied?.step) this.#swaps += 1
    this.#applied = applied
    this.#parts.onApplied(applied.revision)
    if (applied.step === this.#step) {
      const isChanged = this.#served.acknowledged(this.#parts.pool.details.quarantined)
      if (isChanged) this.lastGood?.changed(null)
    }
    this.#parts.onProgress()
  }

  /** Ignores all further steps. */
  stop(): void {
    this.#isStopped = true
    this.rollout.close()
  }

  /** Never rejects: a check returns the problem. */
  async #checkAll(): Promise<void> {
    const check = await this.loadCheck()
    for (let next = this.#unchecked.shift(); next !== undefined; next = this.#unchecked.shift()) {
      const reasons = new Map<string, string>()
      let checked = 0
      for (const text of next.isTrusted ? [] : this.#served.listChangedTexts(next.delta)) {
        const name = nameOfText(text)
        const reason = check(text)
        if (reason !== null && name !== null) reasons.set(configKey(name), reason)
        checked += 1
        if (checked % CHECKS_PER_TURN === 0) await nextTurn()
      }
      this.adopt(next.delta, reasons)
    }
  }

  /** Sends a step of the stable config to everything that serves it. */
  #publish(stable: WorkerChange, to: AppliedConfig): void {
    const promoted = this.canary.served === null ? 'adopted' : 'kept'
    const end = changesRoutes(stable.puts.map(kindOfText), stable.deletes) ? promoted : 'withdrawn'
    const change = this.canary.step(stable, this.#check)
    for (const name of change.deletes) this.#labels.delete(configKey(name))
    this.#parts.onChange(change.puts, change.deletes)
    this.rollout.around(
      () => this.#parts.pool.sendChange(change, { ...to, rollout: this.canary.served }),
      end,
    )
  }

  #position(): AppliedConfig {
    const { revision, hash } = this.#served
    return { step: this.#step, revision, hash, rollout: this.canary.served }
  }

  /** Workers with the latest step also serve the revisions that were skipped after it. */
  #withSkipped(applied: AppliedConfig): AppliedConfig {
    const isLatest = applied.step === this.#step && this.#checking === null
    return isLatest ? { ...applied, revision: this.#served.revision } : applied
  }
}
