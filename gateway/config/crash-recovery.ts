import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { SILENT } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import type { CrashHistory } from './crash-guard.ts'
import type { ConfigPipeline } from './pipeline.ts'

/** A start without a source has succeeded when it has served for this long. */
const SERVED_MS_MIN = 60_000

/**
 * Passes faults to the `CrashGuard`, and keeps two files for the next process. A signal such as SIGKILL can fail a start, but is never a fault.
 *
 *   starting   exists until a start has caught up with its source, has served for a minute, or was stopped
 *   crashes    the history of the guard
 *
 * Failed writes are not logged, because the last-good file raises an alarm for the same disk.
 */
export class CrashRecovery {
  /** If so, the stored config may be the cause, and the source is asked first. */
  hasLastStartFailed = false
  readonly #pipeline: ConfigPipeline
  readonly #startingPath: string
  readonly #file: KeptList<CrashHistory>
  readonly #startedAtMs = Date.now()
  #savedJson = ''
  #saved = Promise.resolve()
  #startEnded: Promise<void> | null = null
  #serving: NodeJS.Timeout | undefined
  #caughtUpRevision = Infinity
  #needsReview = false
  /** False before the start, and while another process owns the files. */
  #ownsFiles = false

  constructor(pipeline: ConfigPipeline) {
    const { settings } = pipeline.parts
    this.#pipeline = pipeline
    this.#startingPath = join(settings.dataDir, 'starting')
    this.#file = new KeptList(join(settings.dataDir, 'crashes'), 'crash history', SILENT)
  }

  /** Call it before any config is loaded. */
  async open(occasion: 'start' | 'reload'): Promise<void> {
    const { crashes, lastGood, parts } = this.#pipeline
    crashes.history = (await this.#file.read())[0] ?? crashes.history
    this.#savedJson = JSON.stringify(crashes.history)
    crashes.expire(Date.now())
    this.#ownsFiles = true
    process.on('exit', this.#onExit)
    if (lastGood === null || occasion === 'reload') return
    this.hasLastStartFailed = existsSync(this.#startingPath)
    if (this.hasLastStartFailed)
      parts.logger.info({}, 'the last start failed: asking for the current config first')
    await writeFile(this.#startingPath, '').catch(() => {})
  }

  /** The replica has the config of the source. */
  onCaughtUp(): void {
    this.#caughtUpRevision = this.#pipeline.replica.revision ?? 0
    this.onApplied()
  }

  /** All workers serve a step. */
  onApplied(): void {
    const { applied } = this.#pipeline
    if (applied === null) return
    this.#serving ??= setTimeout(() => void this.#endStart(), SERVED_MS_MIN).unref()
    if (applied.revision >= this.#caughtUpRevision) void this.#endStart()
  }

  /** A worker has crashed, or hangs. */
  onFault(startedAtMs: number): void {
    this.#noteFault(startedAtMs)
    this.poll()
  }

  /** Call it regularly. Closes and reopens APIs, and saves the history. */
  poll(): void {
    const pipeline = this.#pipeline
    const { crashes, parts, validator } = pipeline
    if (crashes.expire(Date.now())) this.#needsReview = true
    this.#save()
    // While the validator is busy, the replica has texts that may be invalid.
    if (!this.#needsReview || !validator.isIdle || pipeline.isEmpty) return
    this.#needsReview = false
    pipeline.resend(crashes.review(pipeline.listTexts()))
    const closed = Array.from(crashes.quarantined, ({ kind, name }) => `${kind}/${name}`)
    parts.logger.warn({ closed: closed.slice(0, 20) }, 'the quarantine after crashes has changed')
  }

  /** Leaves the files to another process. */
  async suspend(): Promise<void> {
    this.#save()
    this.#ownsFiles = false
    await this.#saved
  }

  resume(): void {
    this.#ownsFiles = true
  }

  /** From now on, an exit is not a fault. */
  expectExit(): void {
    process.off('exit', this.#onExit)
  }

  async close(): Promise<void> {
    this.expectExit()
    clearTimeout(this.#serving)
    if (this.#pipeline.applied !== null) await this.#endStart()
    await this.suspend()
  }

  readonly #onExit = (): void => {
    this.#noteFault(this.#startedAtMs)
    if (this.#ownsFiles) this.#file.writeBeforeExit([this.#pipeline.crashes.history])
  }

  #noteFault(startedAtMs: number): void {
    const pipeline = this.#pipeline
    // A fault of a canary halts its rollout instead.
    if (pipeline.isEmpty || pipeline.canary.served !== null) return
    if (pipeline.crashes.noteFault(pipeline.listTexts(), startedAtMs, Date.now()))
      this.#needsReview = true
  }

  #save(): void {
    const { history, isActive } = this.#pipeline.crashes
    // A healthy gateway that serves a directory writes no files.
    if (this.#pipeline.lastGood === null && !isActive) return
    const json = JSON.stringify(history)
    if (json === this.#savedJson || !this.#ownsFiles) return
    this.#savedJson = json
    this.#saved = this.#file.write([history])
  }

  /** Never rejects. */
  async #endStart(): Promise<void> {
    const { lastGood } = this.#pipeline
    if (lastGood === null || !this.#ownsFiles) return
    // Until the config is saved, the file may still have the one that failed.
    this.#startEnded ??= lastGood.whenSaved().then(() => rm(this.#startingPath).catch(() => {}))
    await this.#startEnded
  }
}
