// The path of a config change, from its source to the workers. It continues in `swap.ts`, in each worker.
//
// A gateway has three copies of its config:
// - The replica (`config-replica.ts`) has the texts exactly as the source sent them, so that its hash can be compared with the source's.
//   Its Consumers are in shared memory, where workers read them without a copy.
// - Each worker has a compiled routing table (`CurrentTable`), because threads cannot share objects.
// - The last-good file (`last-good/`) lets the gateway start without its source.
//
// `Quarantine`, `CrashGuard` and `Canary` are not copies. They hold only the definitions that are served in another version than the replica's.
import type { Alarms } from '#shared/base/alarms.ts'
import { DEFAULTS_KEY } from '#shared/definitions/changes.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { changesRoutes, kindOfText, type DefinitionName } from '../base/definition-text.ts'
import type { RolloutEnd } from '../base/metrics/recent-traffic.ts'
import { Canary } from './canary.ts'
import type { AppliedConfig, WholePart, WorkerChange } from './change-queue.ts'
import type { ConfigReplica, Delta } from './config-replica.ts'
import { CrashGuard } from './crash-guard.ts'
import { LastGoodFile } from './last-good/last-good-file.ts'
import { toLastGoodChange } from './last-good/last-good-format.ts'
import { Quarantine } from './quarantine.ts'
import { RolloutReporter, type MeasuredWorkers } from './rollout-reporter.ts'
import { ALL_VALID, Validator, type Reasons } from './validator.ts'

/** What the supervisor does with a validated step, in order. All stages run in one tick, so a new worker never gets half a step. */
const STAGES: readonly ((step: Step, pipeline: ConfigPipeline) => void)[] = [
  quarantineStage,
  crashStage,
  canaryStage,
  extensionsStage,
  sendStage,
  saveStage,
]

/** One step on its way through the stages. */
type Step = {
  readonly to: AppliedConfig
  /** What has changed in the replica. Null: nothing, but a canary changes sides, or APIs are closed or reopened. */
  readonly delta: Delta | null
  readonly reasons: Reasons
  /** The step comes from another cluster than the one before it. */
  readonly isNewCluster: boolean
  /** What the workers get. The first three stages set it. */
  change: WorkerChange
  /** Applies if the step ends a rollout. */
  rolloutEnd: RolloutEnd
}

/** All workers of a gateway. Each has a `ChangeQueue`. */
type Workers = MeasuredWorkers & {
  /** The oldest step that any worker may still serve. */
  readonly oldestStep: number
  sendConfig(parts: readonly WholePart[], to: AppliedConfig): void
  sendChange(change: WorkerChange, to: AppliedConfig): void
}

type PipelineParts = {
  readonly settings: {
    readonly dataDir: string
    readonly group: string
    readonly sealKeys: SealKeys
  }
  readonly sourceType: 'nodes' | 'directory' | 'store'
  readonly logger: Logger
  readonly alarms: Alarms
  readonly replica: ConfigReplica
  readonly workers: Workers
  /** Gets each step of the served config, before the workers do. */
  readonly onChange: (puts: readonly string[], deletes: readonly DefinitionName[]) => void
  /** All workers serve this revision. */
  readonly onApplied: (revision: number) => void
  /** Something has changed that the gateway reports. `later`: it is not urgent. */
  readonly onProgress: (when?: 'later') => void
}

type Origin = {
  readonly clusterId: string | null
  readonly step: number
  readonly before: string | null
}

const NO_CHANGE: WorkerChange = { puts: [], deletes: [], consumers: null }
const EMPTY_DEFAULTS = JSON.stringify({ kind: 'Defaults', name: 'default', spec: {} })
/** How long a gateway waits for the first config from its source before it opens its ports. */
const FIRST_CONFIG_MS_MAX = 5_000

/** Runs each step of the config through STAGES, and tracks which step all workers serve. */
export class ConfigPipeline {
  /** The source changes it, and then passes the delta to `receive`. */
  readonly replica: ConfigReplica
  readonly validator: Validator
  readonly quarantine: Quarantine
  readonly crashes: CrashGuard
  readonly canary = new Canary((key) => {
    const text = this.quarantine.textOf(key)
    return text && this.crashes.serve(text)
  })
  readonly rollout: RolloutReporter
  /** Null for a directory. */
  readonly lastGood: LastGoodFile | null
  readonly parts: PipelineParts
  /** Where the served config comes from. */
  source: NonNullable<GatewayReport['source']>
  readonly #firstStep = Promise.withResolvers<void>()
  /** The cluster whose config is served from `step` on, and the one before it. */
  #origin: Origin = { clusterId: null, step: 0, before: null }
  #step = 0
  #swaps = 0
  #applied: AppliedConfig | null = null
  #isStopped = false

  constructor(parts: PipelineParts) {
    const { settings, sourceType, logger, alarms, replica, workers, onProgress } = parts
    this.parts = parts
    this.replica = replica
    this.validator = new Validator(replica.consumerStore, (...step) => this.#adopt(...step))
    this.quarantine = new Quarantine(replica, settings.sealKeys)
    this.crashes = new CrashGuard({ hasRevisions: sourceType === 'nodes' })
    this.source = sourceType === 'nodes' ? 'control-plane' : 'definitions'
    const owner = { alarms, group: settings.group, secrets: replica.secrets }
    this.lastGood =
      sourceType === 'directory'
        ? null
        : new LastGoodFile(settings.dataDir, logger, () => this.quarantine.saved(), owner)
    this.rollout = new RolloutReporter({
      canary: this.canary,
      workers,
      onReport: onProgress,
      onSuspension: () => this.resend([]),
    })
  }

  /** The entry for all sources, after they have changed the replica. `reasons` is null if the step must still be validated. */
  receive(delta: Delta, reasons: Reasons | null): void {
    this.validator.add(delta, reasons)
  }

  #adopt(delta: Delta, reasons: Reasons): void {
    if (this.#isStopped) return
    const step = (this.#step += 1)
    const { clusterId, revision, hash } = delta
    const isNewCluster = clusterId !== this.#origin.clusterId
    if (isNewCluster) this.#origin = { clusterId, step, before: this.#origin.clusterId }
    this.#run({ to: { step, revision, hash }, delta, reasons, isNewCluster })
    this.#firstStep.resolve()
  }

  /** Runs a step that does not change the replica. `puts` are some of `listTexts`. */
  resend(puts: readonly string[]): void {
    this.#step += 1
    const given = { to: this.#position(), delta: null, reasons: ALL_VALID, isNewCluster: false }
    this.#run(given, { ...NO_CHANGE, puts })
  }

  /** Lists the definitions that have passed the quarantine, except for Consumers. */
  listTexts(): readonly string[] {
    return [...this.replica.texts.keys()].flatMap((key) => this.quarantine.textOf(key) ?? [])
  }

  /** Everything that is not served as it was written, with the reason. */
  get quarantined(): readonly QuarantinedDefinition[] {
    return [...this.crashes.quarantined, ...this.quarantine.quarantined]
  }

  #run(given: Omit<Step, 'change' | 'rolloutEnd'>, change = NO_CHANGE): void {
    const step: Step = { ...given, change, rolloutEnd: 'withdrawn' }
    for (const stage of STAGES) stage(step, this)
  }

  /** Every listening worker has applied a step. */
  onApplied(adopted: AppliedConfig): void {
    const applied = this.#withSkipped(adopted)
    this.replica.consumerStore.release(this.parts.workers.oldestStep)
    if (applied.step !== this.#applied?.step) this.#swaps += 1
    this.#applied = applied
    this.parts.onApplied(applied.revision)
    if (applied.step === this.#step) {
      const isChanged = this.quarantine.acknowledged(this.parts.workers.details.quarantined)
      if (isChanged) this.lastGood?.changed(null)
    }
    this.parts.onProgress()
  }

  /** The replica has a later revision with the same config, so neither the workers nor the disk are involved. */
  onSkipped(): void {
    if (this.#applied === null) return
    this.#applied = this.#withSkipped(this.#applied)
    this.parts.onApplied(this.#applied.revision)
    this.parts.onProgress('later')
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
    return this.#applied?.hash ?? this.replica.hash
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

  /** Returns the complete config for a new worker. Null without a config. */
  whole(): { readonly parts: readonly WorkerChange[]; readonly to: AppliedConfig } | null {
    if (this.isEmpty) return null
    return { parts: [...this.#wholeStable(), ...this.canary.whole()], to: this.#position() }
  }

  /** Resolves when the source has delivered a config, when `attempt` has resolved, or after FIRST_CONFIG_MS_MAX. */
  async waitForFirstStep(attempt: Promise<void>): Promise<void> {
    const timer = setTimeout(this.#firstStep.resolve, FIRST_CONFIG_MS_MAX)
    await Promise.race([this.#firstStep.promise, attempt])
    clearTimeout(timer)
  }

  /** Serves the last good config, if there is one. It skips the stages, so that workers get the bytes of the file before they are parsed. */
  async restore(): Promise<void> {
    const loaded = (await this.lastGood?.load(this.replica.consumerStore)) ?? null
    if (loaded === null) return
    const { revision, hash, bytes, isTrusted } = loaded
    this.source = 'last-good-file'
    this.#step += 1
    this.#origin = { clusterId: loaded.clusterId ?? null, step: this.#step, before: null }
    const to = { step: this.#step, revision, hash }
    const isPlain =
      isTrusted && !this.crashes.isActive && loaded.inForce.size === 0 && loaded.refused.size === 0
    const { consumerStore } = this.replica
    const check = isTrusted ? null : await this.validator.loadCheck()
    this.quarantine.restoreConsumers(loaded, check, this.#step)
    if (isPlain && bytes !== null) {
      // The workers compile while this thread parses the same texts for its replica.
      this.parts.workers.sendConfig(
        [{ puts: sharedCopy(bytes), deletes: [], consumers: consumerStore.slots }],
        to,
      )
    }
    this.quarantine.restore(loaded, check)
    const texts = this.listTexts()
    const { clusterId } = this.replica
    this.crashes.noteChange({ clusterId, revision, puts: texts, isFirst: true }, loaded.savedAtMs)
    const puts = this.crashes.step(texts, [])
    this.parts.onChange(puts, [])
    if (!isPlain || bytes === null) this.parts.workers.sendConfig(this.#wholeStable(), to)
    // No rollout has chosen this process yet, so this changes nothing. It takes part in one that is running, on the stable side.
    this.canary.step({ puts, deletes: [], consumers: null }, null)
    this.rollout.around(() => {})
    const definitions = this.replica.texts.size + consumerStore.size
    this.parts.logger.info({ revision, definitions }, 'serving from the last-good file')
  }

  /** Ignores all further steps. */
  stop(): void {
    this.#isStopped = true
    this.rollout.close()
  }

  #wholeStable(): readonly WorkerChange[] {
    const serve = (text: string): string => this.crashes.serve(text)
    return this.quarantine.whole().map((part) => ({ ...part, puts: part.puts.map(serve) }))
  }

  #position(): AppliedConfig {
    const { revision, hash } = this.replica
    return { step: this.#step, revision: revision ?? 0, hash, rollout: this.canary.served }
  }

  /** Workers with the latest step also serve the revisions that were skipped after it. */
  #withSkipped(applied: AppliedConfig): AppliedConfig {
    const isLatest = applied.step === this.#step && this.validator.isIdle
    return isLatest ? { ...applied, revision: this.replica.revision ?? 0 } : applied
  }
}

/** Replaces the definitions that failed validation with their fallbacks. */
function quarantineStage(step: Step, { quarantine, validator }: ConfigPipeline): void {
  if (step.delta !== null)
    step.change = quarantine.step(step.to.step, step.delta, step.reasons, validator.check)
}

/** Records which APIs have changed, and closes those that are suspected of crashing workers. */
function crashStage(step: Step, { crashes, validator }: ConfigPipeline): void {
  const { change, delta, to } = step
  if (delta !== null) {
    const isFirst = to.step === 1
    const before = delta.before.get(DEFAULTS_KEY)
    const isUsable = before === undefined ? !isFirst : !validator.check?.(before)
    const previousDefaults = isUsable ? (before ?? EMPTY_DEFAULTS) : undefined
    crashes.noteChange({ ...delta, puts: change.puts, isFirst, previousDefaults }, Date.now())
  }
  step.change = { ...change, puts: crashes.step(change.puts, change.deletes) }
}

/** Lays the staged changes of a rollout over the step, if the rollout has chosen this process. */
function canaryStage(step: Step, { canary, validator }: ConfigPipeline): void {
  const { puts, deletes } = step.change
  if (changesRoutes(puts.map(kindOfText), deletes))
    step.rolloutEnd = canary.served === null ? 'adopted' : 'kept'
  step.change = canary.step(step.change, validator.check)
}

/** Notifies the parts of extensions that run in the supervisor. */
function extensionsStage({ change }: Step, { parts }: ConfigPipeline): void {
  parts.onChange(change.puts, change.deletes)
}

/** Puts the change into the queue of each worker. */
function sendStage(
  { change, rolloutEnd, to }: Step,
  { canary, parts, rollout }: ConfigPipeline,
): void {
  rollout.around(
    () => parts.workers.sendChange(change, { ...to, rollout: canary.served }),
    rolloutEnd,
  )
}

/** Schedules a write of the last-good file. The workers do not wait for it. */
function saveStage(
  { delta, isNewCluster, reasons }: Step,
  { lastGood, replica }: ConfigPipeline,
): void {
  if (delta === null || lastGood === null) return
  // A rewrite erases deleted definitions from the disk. Single Consumers are deleted too often for that. Only a snapshot can remove all
  // Consumers of a group, or their secrets.
  const hasLostConsumers = delta.isSnapshot === true && delta.consumers.removed.length > 0
  if (delta.deletes.length > 0 || hasLostConsumers || reasons.size > 0 || isNewCluster)
    lastGood.changed(null)
  else lastGood.changed(toLastGoodChange(delta, replica.consumerStore))
}

/** Copies bytes into memory that all workers can read. */
function sharedCopy(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(new SharedArrayBuffer(bytes.length))
  copy.set(bytes)
  return copy
}
