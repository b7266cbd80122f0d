import { backoffMs } from '#shared/base/backoff.ts'
import { definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import type { AppliedChange, FreeSpace, StateReader } from '../ports.ts'
import { assertRoom } from '../storage/disk-space.ts'
import { DefinitionDirectory } from './definition-directory.ts'
import {
  CHANGES_A_TURN,
  listAllFiles,
  listChangedFiles,
  README_FILE,
  REVISION_FILE,
  type Files,
} from './file-contents.ts'

const ALARM = 'definition-files'
/** Definitions of one kind with a file each. For a larger kind, many share a file. */
const DEFINITION_FILES_OF_A_KIND_MAX = 10_000
/** Pause between two rounds of files. Most writes to the log then have the disk to themselves (test/bench/definition-files.ts). */
const PAUSE_MS = 250
/** Above this many revisions per second, the node pauses after each file, so that the files do not slow the writes down. */
const BURST_PER_SECOND = 100
const BURST_PAUSE_MS = 20
/** How far the files of a node may be behind before it raises an alarm. @limit Cluster and admin API */
const DEFINITION_FILES_LAG_MS_MAX = 5_000
/** Delay before touched files are read, so that an editor or a copy can finish. */
const INSPECT_AFTER_MS = 1_000
/** How often all files are compared if the system cannot watch them. */
const COMPARE_MS = 30_000
/** How long a stopping node may write files. */
const CLOSE_MS = 2_000
const RETRY_MS_MIN = 100
const RETRY_MS_MAX = 10_000
const LOGGED_FILES_MAX = 20

/** The applied definitions. */
export type DefinitionSource = Pick<StateReader, 'revision' | 'countOf' | 'view'>

/** Limits for the number of files, for their lag, and for the time on shutdown. Tests use lower ones. */
type FilesBounds = {
  readonly ownFilesMax?: number
  readonly lagMsMax?: number
  readonly closeMs?: number
}

type PendingFlush = { readonly revision: number; readonly resolve: () => void }

/**
 * Writes the applied definitions to files, for operators, git, and gateways without a control plane:
 *
 *   <dir>/api/petstore.json   one per definition, kind in lower case, canonical
 *   <dir>/REVISION            written last: every file has this revision or a later one
 *
 * The files follow the state without delaying it. Only the latest change of each definition is kept, so there are never more pending
 * changes than definitions. Changes by others are undone. Failed writes are retried with backoff, and never stop the node.
 */
export class DefinitionFiles {
  readonly #dir: string
  readonly #directory: DefinitionDirectory
  readonly #logger: Logger
  readonly #alarms: Alarms
  readonly #space: FreeSpace
  readonly #bounds: Required<FilesBounds>
  /** The changes from `#shown` to `#wanted`: the latest per definition. */
  #pending = new Map<string, DefinitionChange<StoredDefinition>>()
  /** Changes that were not sorted yet. A large change has already blocked the event loop long enough. */
  readonly #applied: DefinitionChange<StoredDefinition>[] = []
  #state: DefinitionSource | null = null
  /** Kinds whose definitions currently share files. */
  #shared = ''
  /** Whether the whole directory must be compared with the state. */
  #mustCompare = false
  #mustInspect = false
  #wanted = -1
  /** The revision that the files show; -1 if unknown. */
  #shown = -1
  /** Revisions per second, as a moving average at a moment. */
  #rate = { perSecond: 0, atMs: 0 }
  #running: Promise<void> | null = null
  #inspection: NodeJS.Timeout | null = null
  #isClosed = false
  /** Closed, and out of time for pending changes. */
  #isLate = false
  #waiting: PendingFlush[] = []
  /** Functions that end a pause early. */
  readonly #pauses = new Set<() => void>()

  constructor(
    dir: string,
    logger: Logger,
    space: FreeSpace,
    { alarms, ...bounds }: FilesBounds & { readonly alarms?: Alarms } = {},
  ) {
    this.#alarms = alarms ?? new Alarms(logger, Date.now)
    this.#bounds = {
      ownFilesMax: DEFINITION_FILES_OF_A_KIND_MAX,
      lagMsMax: DEFINITION_FILES_LAG_MS_MAX,
      closeMs: CLOSE_MS,
      ...bounds,
    }
    this.#dir = dir
    this.#directory = new DefinitionDirectory(dir, () => this.#inspectIn(INSPECT_AFTER_MS))
    this.#logger = logger
    this.#space = space
  }

  /** Brings the whole directory up to date with a state: at the start, and after a snapshot. Does not rewrite identical files. */
  reset(state: DefinitionSource): void {
    this.#state = state
    this.#mustCompare = true
    this.#advance(state.revision)
  }

  /** Queues the files of an applied revision. Call it for each one, in order. */
  update({ revision, changes }: AppliedChange): void {
    for (const change of changes) this.#applied.push(change)
    this.#advance(revision)
  }

  /** Resolves when the files show `revision` or a later one, or when this object is closed. */
  flushed(revision: number): Promise<void> {
    if (this.#shown >= revision || this.#isClosed) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push({ revision, resolve }))
  }

  /** Ignores further changes, and writes the ones. Gives up if the disk fails or time runs out: the next start completes them. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const end of this.#pauses) end()
    clearTimeout(this.#inspection ?? undefined)
    const timer = setTimeout(() => (this.#isLate = true), this.#bounds.closeMs)
    await this.#running
    clearTimeout(timer)
    this.#directory.close()
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  #advance(revision: number): void {
    if (this.#isClosed) return
    this.#wanted = revision
    this.#rate = { perSecond: this.#revisionsPerSecond() + 1, atMs: performance.now() }
    // Handles its own errors and never rejects.
    this.#running ??= this.#work()
  }

  #inspectIn(ms: number): void {
    if (this.#isClosed) return
    this.#inspection ??= setTimeout(() => {
      this.#inspection = null
      this.#mustInspect = true
      this.#mustCompare ||= ms === COMPARE_MS
      this.#running ??= this.#work()
    }, ms).unref()
  }

  async #work(): Promise<void> {
    let failures = 0
    // Starts one turn later, so that simultaneous changes are written together.
    await yieldToEventLoop()
    while (this.#state !== null && (this.#isBehind || this.#mustInspect)) {
      try {
        if (this.#mustInspect) await this.#inspect()
        if (this.#isBehind) await this.#catchUp(this.#state)
        failures = 0
      } catch (error) {
        if (this.#isLate) {
          const text = 'the definition files are not complete; the next start completes them'
          this.#logger.info({ dir: this.#dir, revision: this.#shown }, text)
          break
        }
        this.#mustCompare = true
        // The first failure may come from a change by hand, which the comparison undoes.
        if (failures > 0) this.#raise(describeError(error))
        if (this.#isClosed) break
        await this.#pause(backoffMs(failures++, RETRY_MS_MIN, RETRY_MS_MAX))
      }
    }
    if (!this.#directory.isWatched) this.#inspectIn(COMPARE_MS)
    this.#running = null
  }

  get #isBehind(): boolean {
    return this.#mustCompare || this.#shown !== this.#wanted
  }

  async #inspect(): Promise<void> {
    this.#mustInspect = false
    if (await this.#directory.inspect()) this.#mustCompare = true
  }

  /** One round of files, and the pause after it. */
  async #catchUp(state: DefinitionSource): Promise<void> {
    const beganMs = performance.now()
    const { lagMsMax } = this.#bounds
    const onLag = (): void => this.#raise(`writing them takes more than ${lagMsMax / 1_000} s`)
    const timer = setTimeout(onLag, lagMsMax).unref()
    await this.#writeOnce(state).finally(() => clearTimeout(timer))
    // The changes that have arrived during a slow round are late too.
    if (!this.#isBehind || performance.now() - beganMs < lagMsMax) this.#alarms.clear(ALARM)
    await this.#pause(PAUSE_MS)
  }

  async #writeOnce(state: DefinitionSource): Promise<void> {
    while (this.#sortSome()) await yieldToEventLoop()
    // State and revision are read in the same turn, and include all pending changes.
    const { revision } = state
    const pending = this.#pending
    const shared = kindNames().filter((kind) => state.countOf(kind) > this.#bounds.ownFilesMax)
    const isWhole = this.#mustCompare || shared.join() !== this.#shared
    this.#pending = new Map()
    this.#mustCompare = false
    assertRoom(this.#space)
    const views = isWhole && new Map(kindNames().map((kind) => [kind, state.view(kind)]))
    const changes = views
      ? await this.#directory.compare(await listAllFiles(views, shared), this.#rest)
      : await listChangedFiles(pending.values(), shared, this.#directory.readOwn)
    await this.#directory.write(changes, this.#rest)
    await this.#directory.write(new Map([[REVISION_FILE, () => `${revision}\n`]]), async () => {})
    if (isWhole) this.#logRepairs(changes)
    this.#shared = shared.join()
    this.#shown = revision
    for (const waiter of this.#waiting.splice(0)) {
      if (waiter.revision <= revision) waiter.resolve()
      else this.#waiting.push(waiter)
    }
  }

  /** Keeps only the latest change of each definition. Processes as many as fit into a turn, and returns whether any remain. */
  #sortSome(): boolean {
    for (const change of this.#applied.splice(0, CHANGES_A_TURN)) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      this.#pending.set(definitionKey(kind, name), change)
    }
    return this.#applied.length > 0
  }

  /** At a start, a change by hand looks like one that the last process did not get to write. */
  #logRepairs(changes: Files): void {
    const foreign = this.#directory.takeForeign()
    const isStart = this.#shown === -1
    const paths = isStart
      ? [...new Set([...foreign, ...changes.keys()])].filter((path) => path !== README_FILE)
      : foreign
    if (paths.length === 0) return
    const fields = { dir: this.#dir, count: paths.length, files: paths.slice(0, LOGGED_FILES_MAX) }
    if (isStart)
      this.#logger.info(fields, 'definition files differed from the config, and were repaired')
    else
      this.#logger.warn(
        fields,
        'definition files were changed by another program, and were repaired: to change a definition, use "raftway apply"',
      )
  }

  #raise(reason: string): void {
    const shown = this.#shown === -1 ? '' : `, at revision ${this.#shown}`
    this.#alarms.raise(ALARM, `the files in ${this.#dir} are out of date${shown}: ${reason}`)
  }

  /** Runs after each file. Throws STOPPING when the shutdown deadline has passed. */
  readonly #rest = async (): Promise<void> => {
    if (this.#isLate) throw new RaftwayError('STOPPING', 'this node is stopping')
    if (this.#revisionsPerSecond() > BURST_PER_SECOND) await this.#pause(BURST_PAUSE_MS)
  }

  #revisionsPerSecond(): number {
    return this.#rate.perSecond * Math.exp((this.#rate.atMs - performance.now()) / 1_000)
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
      if (this.#isClosed) end()
    })
  }
}
