import { setImmediate } from 'node:timers/promises'
import { backoffMs } from '#shared/backoff.ts'
import { definitionKey, type DefinitionChange } from '#shared/changes.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../../base/stored-definition.ts'
import { RaftwayError } from '#shared/errors.ts'
import { Alarms } from '#shared/alarms.ts'
import { describeError } from '#shared/errors.ts'
import type { Logger } from '#shared/logger.ts'
import type { ControlPlane, SnapshotView, FreeSpace } from '../../ports.ts'
import {
  changedFiles,
  CHANGES_A_TURN,
  compareDirectory,
  collectContents,
  writeFiles,
  writeRevision,
} from './definition-directory.ts'
import { yieldToEventLoop } from './definition-bundles.ts'
import { assertRoom } from '../disk-space.ts'

/** Definitions of one kind with a file each. For a larger kind, many share a file. */
const DEFINITION_FILES_OF_A_KIND_MAX = 10_000
/** Pause between two rounds of definition files. Each sync delays those of the log on the same disk. */
const DEFINITION_FILES_PAUSE_MS = 250
/** While changes are arriving, the pause after each file is this multiple of the time that writing it took. */
const DEFINITION_FILES_REST = 100
/** Maximum total of these pauses in one round. */
const DEFINITION_FILES_REST_MS_MAX = 600_000
/** How long a stopping node may write files. */
const DEFINITION_FILES_CLOSE_MS = 2_000
const DEFINITION_FILES_RETRY_MS_MIN = 100
const DEFINITION_FILES_RETRY_MS_MAX = 10_000

/** The source of the definitions. */
export type DefinitionFeed = Pick<ControlPlane, 'onApplied' | 'onReset'> & {
  readonly state: { readonly revision: number; view(kind: Kind): SnapshotView }
}

/** Limits for the number of files, and for the time on shutdown. Tests use lower ones. */
type FilesBounds = { readonly ownFilesMax?: number; readonly closeMs?: number }

type PendingFlush = { readonly revision: number; readonly resolve: () => void }

/**
 * Writes the applied definitions to files, for operators, git, and gateways without a control plane:
 *
 *   <dir>/api/petstore.json   one per definition, kind in lower case, canonical
 *   <dir>/REVISION            written last: every file matches this revision
 *
 * The files follow the state without delaying it. Only the latest change of each definition is kept, so there are never more pending
 * changes than definitions. Failed writes are retried with backoff, and never stop the node.
 */
export class DefinitionFiles {
  readonly #dir: string
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #space: FreeSpace
  /** The changes from `#shown` to `#wanted`: the latest per definition. */
  #pending = new Map<string, DefinitionChange<StoredDefinition>>()
  /** Changes that were not sorted yet. A large change has already blocked the event loop long enough. */
  readonly #applied: DefinitionChange<StoredDefinition>[] = []
  #state: DefinitionFeed['state'] | null = null
  /** Up to this number, the definitions of a kind get separate files. */
  readonly #ownFilesMax: number
  readonly #closeMs: number
  /** Kinds whose definitions currently share files. */
  #shared = ''
  /** Whether the whole directory must be compared with the state. */
  #mustCompare = false
  #wanted = -1
  /** When the latest change was applied. */
  #changedMs = 0
  /** The revision that the files show; -1 if unknown. */
  #shown = -1
  #running: Promise<void> | null = null
  #isClosed = false
  /** Closed, and out of time for pending changes. */
  #isLate = false
  #stops: readonly (() => void)[] = []
  #waiting: PendingFlush[] = []
  /** Functions that end a pause early. */
  readonly #pauses = new Set<() => void>()

  constructor(
    dir: string,
    logger: Logger,
    space: FreeSpace,
    options: FilesBounds & { readonly alarms?: Alarms } = {},
  ) {
    this.#alarms = options.alarms ?? new Alarms(logger, Date.now)
    this.#ownFilesMax = options.ownFilesMax ?? DEFINITION_FILES_OF_A_KIND_MAX
    this.#closeMs = options.closeMs ?? DEFINITION_FILES_CLOSE_MS
    this.#dir = dir
    this.#logger = logger
    this.#space = space
  }

  /**
   * Updates the directory to the current state, and keeps it up to date. Does not rewrite identical files. Call once.
   */
  follow(plane: DefinitionFeed): void {
    const startOver = () => {
      this.#state = plane.state
      this.#mustCompare = true
      this.#advance(plane.state.revision)
    }
    this.#stops = [
      plane.onApplied(({ revision, changes }) => {
        for (const change of changes) this.#applied.push(change)
        this.#advance(revision)
      }),
      plane.onReset(startOver),
    ]
    startOver()
  }

  /** Resolves when the files show `revision` or a later one, or when this object is closed. */
  flushed(revision: number): Promise<void> {
    if (this.#shown >= revision || this.#isClosed) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push({ revision, resolve }))
  }

  /**
   * Stops following, and writes pending changes. Gives up if the disk fails or time runs out: syncing thousands of
   * files takes a minute, and the next start completes them.
   */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const stop of this.#stops) stop()
    for (const end of this.#pauses) end()
    const timer = setTimeout(() => {
      this.#isLate = true
    }, this.#closeMs)
    await this.#running
    clearTimeout(timer)
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  /** Keeps only the latest change of each definition. Processes as many as fit into a turn, and returns whether any remain. */
  #sortSome(): boolean {
    for (const change of this.#applied.splice(0, CHANGES_A_TURN)) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      this.#pending.set(definitionKey(kind, name), change)
    }
    return this.#applied.length > 0
  }

  #advance(revision: number): void {
    this.#wanted = revision
    this.#changedMs = performance.now()
    // Handles its own errors and never rejects.
    this.#running ??= this.#work()
  }

  async #work(): Promise<void> {
    let failures = 0
    // Starts one turn later, so that simultaneous changes are written together. A large change has already blocked the
    // event loop.
    await setImmediate()
    while (this.#state !== null && (this.#mustCompare || this.#shown !== this.#wanted)) {
      while (this.#sortSome()) await yieldToEventLoop()
      try {
        assertRoom(this.#space)
        const syncedMs = await this.#writeOnce(this.#state)
        this.#alarms.clear('definition-files')
        failures = 0
        await this.#rest(syncedMs, DEFINITION_FILES_PAUSE_MS, DEFINITION_FILES_REST_MS_MAX)
      } catch (error) {
        if (this.#isLate) {
          const fields = { dir: this.#dir, revision: this.#shown }
          this.#logger.info(
            fields,
            'the definition files are not complete; the next start completes them',
          )
          break
        }
        this.#alarms.raise(
          'definition-files',
          `${this.#dir} is out of date: ${describeError(error)}`,
        )
        if (this.#isClosed) break
        await this.#pause(
          backoffMs(failures++, DEFINITION_FILES_RETRY_MS_MIN, DEFINITION_FILES_RETRY_MS_MAX),
        )
      }
    }
    this.#running = null
  }

  /** Writes all pending changes. Returns the time for the final sync. */
  async #writeOnce(state: DefinitionFeed['state']): Promise<number> {
    const pending = this.#pending
    // State and revision are read in the same turn, and include all pending changes.
    const { revision } = state
    const contents = collectContents(state, this.#ownFilesMax)
    const shared = contents.shared.join()
    const isWhole = this.#mustCompare || shared !== this.#shared
    this.#pending = new Map()
    this.#mustCompare = false
    let writtenMs = 0
    try {
      const changes = isWhole
        ? await compareDirectory(this.#dir, contents, () => {
            this.#assertTime()
            return yieldToEventLoop()
          })
        : await changedFiles(this.#dir, pending.values(), contents.shared)
      const restMsMax = DEFINITION_FILES_REST_MS_MAX / Math.max(1, changes.size)
      await writeFiles(this.#dir, changes, (tookMs) => {
        this.#assertTime()
        return this.#rest(tookMs, 0, restMsMax)
      })
      writtenMs = performance.now()
      await writeRevision(this.#dir, revision)
    } catch (error) {
      this.#mustCompare ||= isWhole
      for (const [key, change] of pending) {
        if (!this.#pending.has(key)) this.#pending.set(key, change)
      }
      throw error
    }
    this.#shared = shared
    this.#shown = revision
    for (const waiter of this.#waiting.splice(0)) {
      if (waiter.revision <= revision) waiter.resolve()
      else this.#waiting.push(waiter)
    }
    return performance.now() - writtenMs
  }

  /**
   * Pauses after work of `lastedMs`. A single change is written immediately. During a stream of changes, files are
   * written slowly, and only their latest state.
   */
  async #rest(lastedMs: number, restMsMin: number, restMsMax: number): Promise<void> {
    const work = { endedMs: performance.now(), lastedMs, restMsMin, restMsMax }
    while (!this.#isClosed) {
      const nowMs = performance.now()
      const leftMs = restMs(work, { nowMs, changedMs: this.#changedMs })
      if (leftMs <= 0) return
      await this.#pause(leftMs)
    }
  }

  /** Throws STOPPING when the shutdown deadline has passed. */
  #assertTime(): void {
    if (this.#isLate) throw new RaftwayError('STOPPING', 'this node is stopping')
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer)
        this.#pauses.delete(end)
        resolve()
      }
      const timer = setTimeout(end, delayMs).unref()
      this.#pauses.add(end)
    })
  }
}

type Work = {
  readonly endedMs: number
  readonly lastedMs: number
  readonly restMsMin: number
  readonly restMsMax: number
}

/**
 * How long to pause after some work; 0 means no pause. Syncing files competes with the log on the same disk. While
 * changes keep coming, the files get a small, even share of the time. After a quiet moment, they get all of it.
 */
export function restMs(
  { endedMs, lastedMs, restMsMin, restMsMax }: Work,
  { nowMs, changedMs }: { readonly nowMs: number; readonly changedMs: number },
): number {
  const fullMs = Math.min(lastedMs * DEFINITION_FILES_REST, restMsMax)
  const restedMs = nowMs - endedMs
  const quietMs = nowMs - changedMs
  const leftMs = Math.min(fullMs - restedMs, DEFINITION_FILES_PAUSE_MS - quietMs)
  return Math.max(leftMs, restMsMin - restedMs, 0)
}
