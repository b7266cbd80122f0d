import { sleep, type Clock } from '../base/clock.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { AppliedBatch, AppliedRecord, FreeSpace, RestoredState } from '../ports.ts'
import type { ConfState } from '../raft/messages.ts'
import type { Disk, Write } from './disk.ts'
import { clearOtherGenerations } from './log/generations.ts'
import { resolveForgottenRevision, isShortLivedValue } from './history/history.ts'
import { historyRange } from './keys.ts'
import { getMeta, putMeta } from './meta.ts'
import {
  definitionWrites,
  loadMark,
  putMark,
  reachedBy,
  recordWrites,
  withCompaction,
  type AppliedMark,
  type ChangedDefinitions,
  type AppliedPosition,
} from './state-records.ts'

const GENERATION = 'generation'
const FIRST_GENERATION = 1
/**
 * Encodes at most this much before the event loop may run, which takes a few milliseconds. A transaction with a few hundred
 * definitions fits.
 */
const BYTES_AT_ONCE = 512 * 1024
const DEFINITIONS_AT_ONCE = 1_000
/** Applied batches wait this long, so that several are written together. The log holds them, so nothing can be lost. */
const GATHER_MS = 1_000
/** Limit for the collected history. The changed definitions take at most as much again. */
const GATHER_BYTES_MAX = 1024 * 1024
/** How often free space is checked while writes wait for a full disk. */
const FREE_SPACE_POLL_MS = 50

/** Batches that are written together. */
type PendingFlush = {
  /** The mark after the last of them. */
  reached: AppliedPosition
  /** Applied records that are not encoded yet. */
  readonly waiting: AppliedRecord[]
  readonly writes: Write[]
  /** Total size of the values in `writes`. */
  bytes: number
  /** Written after the other records. */
  readonly changed: ChangedDefinitions
  /** Resolves when all waiting records are encoded. */
  encoded: Promise<void>
  isEncoding: boolean
  readonly done: (mark: AppliedMark) => void
  readonly written: PromiseWithResolvers<void>
  readonly cancel: () => void
}

/** The replicated state on disk. One generation is active; others are snapshots being received or deleted. */
export class StateStore {
  readonly #disk: Disk
  readonly #clock: Pick<Clock, 'defer' | 'after'>
  readonly #space: Pick<FreeSpace, 'level'> | undefined
  #isClosing = false
  #generation: number
  #nextGeneration: number
  /** The mark of the last written batch. */
  #mark: AppliedMark
  /** The membership after the latest batch. */
  #confState: ConfState | null = null
  /** Batches that are still being collected. */
  #gathered: PendingFlush | null = null
  /** Batches are encoded and written one after another. */
  #tail: Promise<void> = Promise.resolve()
  readonly #waiting = new Set<{ readonly revision: number; readonly resolve: () => void }>()

  private constructor(options: {
    readonly disk: Disk
    readonly clock: Pick<Clock, 'defer' | 'after'>
    readonly space: Pick<FreeSpace, 'level'> | undefined
    readonly generation: number
    readonly mark: AppliedMark
  }) {
    const { disk, clock, space, generation, mark } = options
    this.#disk = disk
    this.#clock = clock
    this.#space = space
    this.#generation = generation
    this.#nextGeneration = generation + 1
    this.#mark = mark
  }

  /**
   * Finds the active generation, and deletes the remains of others. Without `space`, disk space counts as unlimited.
   */
  static async open(
    disk: Disk,
    clock: Pick<Clock, 'defer' | 'after'>,
    space?: Pick<FreeSpace, 'level'>,
  ): Promise<StateStore> {
    const generation = ((await getMeta(disk, GENERATION)) ?? FIRST_GENERATION) as number
    await clearOtherGenerations(disk, generation)
    const mark = await loadMark(disk, generation)
    return new StateStore({ disk, clock, space, generation, mark })
  }

  get generation(): number {
    return this.#generation
  }

  /** The position of the state on disk. */
  get mark(): AppliedMark {
    return this.#mark
  }

  /** Returns an unused generation number for staging a snapshot. */
  allocateGeneration(): number {
    return this.#nextGeneration++
  }

  /**
   * Writes an applied batch atomically with its index, together with the batches that follow shortly after. A
   * membership change is written immediately. After a crash, the node must know its members, and a node that has not
   * written the change yet cannot be elected. The write is not synced, because the log already was. `done` gets the new
   * position of the disk.
   */
  apply(applied: AppliedBatch, done: (mark: AppliedMark) => void): Promise<void> {
    const gathered: PendingFlush = (this.#gathered ??= {
      reached: reachedBy(applied),
      waiting: [],
      writes: [],
      bytes: 0,
      changed: new Map(),
      encoded: Promise.resolve(),
      isEncoding: false,
      done,
      written: Promise.withResolvers(),
      cancel: this.#clock.after(GATHER_MS, () => this.#flush()),
    })
    gathered.reached = { ...gathered.reached, ...reachedBy(applied) }
    for (const record of applied.records) gathered.waiting.push(record)
    // Encodes immediately, while the texts of the definitions are available and the objects are young.
    if (!gathered.isEncoding) gathered.encoded = this.#encode(gathered)
    const isOtherMembership = applied.confState !== this.#confState
    this.#confState = applied.confState
    // A caller may already wait for this revision.
    const isAwaited = this.#waiting.size > 0
    if (isOtherMembership || isAwaited || gathered.bytes >= GATHER_BYTES_MAX) this.#flush()
    return gathered.written.promise
  }

  /** Resolves when all earlier batches are written or have failed. */
  settled(): Promise<void> {
    this.#flush()
    return this.#tail
  }

  /** Resolves when the disk has reached `revision`, or when the store is closed. */
  written(revision: number): Promise<void> {
    if (this.#mark.revision >= revision) return Promise.resolve()
    this.#flush()
    return new Promise((resolve) => this.#waiting.add({ revision, resolve }))
  }

  #flush(): void {
    const gathered = this.#gathered
    if (gathered === null) return
    this.#gathered = null
    gathered.cancel()
    const writing = this.#tail.then(() => this.#applyNext(gathered))
    writing.then(gathered.written.resolve, gathered.written.reject)
    // The caller gets the error. The disk refuses all later writes.
    this.#tail = writing.catch(() => {})
  }

  /** Writes the collected batches. Without disk space, they remain only in the log. Ends all waits. */
  async close(): Promise<void> {
    this.#isClosing = true
    await this.settled()
    for (const { resolve } of this.#waiting) resolve()
    this.#waiting.clear()
  }

  #moveTo(mark: AppliedMark): void {
    this.#mark = mark
    for (const waiting of this.#waiting) {
      if (waiting.revision > mark.revision) continue
      this.#waiting.delete(waiting)
      waiting.resolve()
    }
  }

  async #applyNext({ encoded, writes, changed, reached, done }: PendingFlush): Promise<void> {
    await encoded
    let [count, bytes] = [0, 0]
    for (const write of definitionWrites(this.#generation, changed)) {
      writes.push(write)
      if (write.type === 'put') bytes += write.value.length
      if (++count < DEFINITIONS_AT_ONCE && bytes < BYTES_AT_ONCE) continue
      await yieldToEventLoop(this.#clock)
      count = bytes = 0
    }
    await this.#untilRoom()
    let mark = this.#mark
    await this.#disk.write({
      sync: false,
      batch: () => {
        mark = { ...this.#mark, ...reached }
        writes.push(putMark(this.#generation, mark))
        return writes
      },
      done: () => {
        this.#moveTo(mark)
        done(mark)
      },
    })
  }

  /**
   * The disk may have been filled while batches were collected, and a failed write would end the process. The log
   * contains them all.
   */
  async #untilRoom(): Promise<void> {
    while (this.#space?.level() === 'none') {
      if (this.#isClosing)
        throw new RaftwayError('STORAGE_FULL', 'applied changes stay in the log only')
      await sleep(this.#clock, FREE_SPACE_POLL_MS)
    }
  }

  /**
   * Encodes the waiting records, including those that are added in the meantime. Yields to the event loop if there are
   * many.
   */
  async #encode(gathered: PendingFlush): Promise<void> {
    const { waiting, writes, changed } = gathered
    gathered.isEncoding = true
    let turnAt = gathered.bytes + BYTES_AT_ONCE
    // The loop also visits records that are added during the iteration.
    for (const record of waiting) {
      for (const write of recordWrites(this.#generation, record, changed)) {
        writes.push(write)
        if (write.type === 'put') gathered.bytes += write.value.length
        if (gathered.bytes < turnAt) continue
        await yieldToEventLoop(this.#clock)
        turnAt = gathered.bytes + BYTES_AT_ONCE
      }
    }
    waiting.length = 0
    gathered.isEncoding = false
  }

  /**
   * Deletes history up to and including `upTo`, but keeps the revisions of operators after `forgetUpTo`. Readers are refused that
   * history before the first record is deleted.
   */
  async compactHistory(upTo: number, forgetUpTo: number): Promise<void> {
    // Applied batches that are not written yet may belong to those revisions.
    await this.settled()
    const generation = this.#generation
    const before = this.#mark
    let mark = before
    await this.#disk.write({
      sync: false,
      batch: () => {
        mark = withCompaction(this.#mark, upTo, forgetUpTo)
        return [putMark(this.#generation, mark)]
      },
      done: () => {
        this.#mark = mark
      },
    })
    const forgotten = resolveForgottenRevision(mark)
    // Starts at the first revision, because a crash may have interrupted an earlier compaction.
    await this.#deleteHistory(generation, [0, forgotten], () => true)
    // What a crash leaves here does no harm, and is deleted when it is forgotten.
    const from = Math.max(forgotten, before.compactedRevision) + 1
    await this.#deleteHistory(generation, [from, mark.compactedRevision], (key, sealed) =>
      isShortLivedValue(key, sealed, this.#disk.path),
    )
  }

  async #deleteHistory(
    generation: number,
    [first, last]: readonly [number, number],
    isDue: (key: Buffer, sealed: Buffer) => boolean,
  ): Promise<void> {
    if (last < first) return
    const history = historyRange(generation, first, last + 1)
    for await (const page of this.#disk.pages(history)) {
      const due = page.filter(([key, sealed]) => isDue(key, sealed))
      const batch = due.map(([key]): Write => ({ type: 'del', key }))
      // If a snapshot was installed in the meantime, the whole generation is deleted anyway.
      const stands = (): boolean => this.#generation === generation
      await this.#disk.write({ sync: false, batch: () => (stands() ? batch : []) })
    }
    // LevelDB frees the space of deleted keys only when it rewrites that part. This requests it.
    await this.#disk.compact(history)
  }

  /** The writes that activate another generation. */
  switchWrites(generation: number): readonly Write[] {
    return [putMeta(GENERATION, generation)]
  }

  /** Activates the generation in memory. Call it after that batch is durable. */
  switch(generation: number, restored: RestoredState): void {
    const { appliedIndex, appliedTerm, confState, revision, hash } = restored
    const { compactedRevision, forgottenRevision, featureLevel } = restored
    this.#generation = generation
    const reached = { appliedIndex, appliedTerm, confState, revision, hash }
    this.#moveTo({ ...reached, compactedRevision, forgottenRevision, featureLevel })
  }

  /** Another batch has written the mark of the active generation. */
  marked(mark: AppliedMark): void {
    this.#mark = mark
  }
}
