import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import {
  BatchGroup,
  BatchRefused,
  type Batch,
  type Batches,
  type BatchSender,
  type GroupLimit,
} from './batch.ts'
import { withoutBody, type DeliveryAlarm } from './delivery-alarm.ts'
import type { DiskSpace } from './disk-space.ts'
import { Spool } from './spool.ts'

/** Memory for the pending batches of one destination. Beyond it, they are written to disk. */
const DELIVERY_MEMORY_BYTES_MAX = 8 * 1024 * 1024
const DELIVERY_MEMORY_MS_MAX = 5_000
/** Pause after a failed attempt. It doubles with each failure. */
const DELIVERY_PAUSE_MS_MIN = 250
const DELIVERY_PAUSE_MS_MAX = 30_000
/** How long a stopping gateway tries to deliver what is in memory. */
const DELIVERY_CLOSE_MS_MAX = 2_000
/** Shortest time between two log lines about lost records of one destination. */
const DELIVERY_LOG_MS = 60_000
/** Consecutive failures that raise the alarm. A single one is normal when a node restarts. */
const FAILURES_FOR_ALARM = 2
/** An attempt that fails after this long raises the alarm immediately. */
const SLOW_FAILURE_MS = 15_000
/** How long the oldest record may wait after it is due, before the alarm is raised. @limit Access records and metrics */
const DELIVERY_DELAY_MS_MAX = 60_000
/** How long the oldest segment may be unreadable before it is dropped, so that the others can be delivered. */
const UNREADABLE_MS_MAX = 5 * 60_000

type DeliveryDependencies = {
  /** The destination's name in the log: `nodes`, or the one that an extension has chosen. */
  readonly name: string
  readonly sender: BatchSender
  readonly directory: string
  readonly space: DiskSpace
  readonly segmentBytes: number
  /** Called before each attempt. If omitted, each batch is sent immediately. */
  readonly gather?: () => Gather
  readonly logger: Logger
  readonly alarm: DeliveryAlarm
}

/** Batches are sent once this many records are pending, or the oldest has waited this long. `plainBytes` limits a group. */
export type Gather = { readonly records: number; readonly ms: number; readonly plainBytes?: number }

/** For metrics and the status document. */
export type DeliveryStatus = {
  readonly delivered: number
  readonly pending: number
  readonly dropped: number
  /** Bytes on disk. */
  readonly bytes: number
  /** Why the last attempt failed. Null: it succeeded. */
  readonly error: string | null
}

type PendingBatch = { batch: Batch }

/**
 * Delivers batches to one destination: in order, at least once, and always with the same id. They stay in memory while the destination
 * keeps up. If an attempt fails or takes DELIVERY_MEMORY_MS_MAX, they are written to disk and survive a restart. Callers never wait.
 */
export class Delivery {
  readonly #dependencies: DeliveryDependencies
  #spool: Spool
  /** Newer than everything on disk. */
  #memory: PendingBatch[] = []
  #delivered = 0
  #dropped = 0
  #failures = 0
  #error: string | null = null
  #running: Promise<void> | null = null
  #storing: Promise<void> | null = null
  #ending = new AbortController()
  /** Closing waits for a move to another folder. */
  #moving: Promise<void> = Promise.resolve()
  #wake: () => void = () => {}
  /** Called when enough records are pending. */
  #onGathered: () => void = () => {}
  /** When gathering began. Null: no records are being gathered. */
  #gatheringSinceMs: number | null = null
  /** Number of batches in the failed attempt. The retry sends the same group. */
  #together: number | null = null
  #isClosing = false
  #unreadableSinceMs: number | null = null
  #loggedAtMs = Number.NEGATIVE_INFINITY

  constructor(dependencies: DeliveryDependencies) {
    this.#dependencies = dependencies
    this.#spool = this.#newSpool(dependencies.directory)
  }

  #newSpool(directory: string): Spool {
    const { space, segmentBytes } = this.#dependencies
    const onDropped = (records: number, reason: string): void => this.#drop(records, reason)
    return new Spool({ directory, space, segmentBytes, onDropped })
  }

  /** See `BatchSender`. */
  get isAnalyticsStore(): boolean {
    return this.#dependencies.sender.isAnalyticsStore === true
  }

  get status(): DeliveryStatus {
    const inMemory = this.#memory.reduce((sum, { batch }) => sum + batch.records, 0)
    return {
      delivered: this.#delivered,
      pending: this.#spool.records + inMemory,
      dropped: this.#dropped,
      bytes: this.#spool.bytes,
      error: this.#error,
    }
  }

  /**
   * Resumes with the batches that the previous process left on disk, as soon as the folder is free. Batches may be added meanwhile.
   * Never rejects: on failure, only new batches are delivered.
   */
  async open(isFree: Promise<unknown> = Promise.resolve()): Promise<void> {
    this.#storing = this.#openSpool(isFree).finally(() => {
      this.#storing = null
    })
    await this.#storing
    this.#run()
  }

  async #openSpool(isFree: Promise<unknown>): Promise<void> {
    try {
      await isFree
      await this.#spool.open()
      if (!this.#spool.isEmpty) this.#gatheringSinceMs = Number.NEGATIVE_INFINITY
    } catch (error) {
      const fields = { to: this.#dependencies.name, reason: describeError(error) }
      this.#dependencies.logger.error(
        fields,
        'stored access records cannot be read until the next start',
      )
    }
  }

  /** Queues a batch for delivery. */
  add(given: Batch): void {
    const { sender } = this.#dependencies
    const batch = sender.narrow === undefined ? given : sender.narrow(given)
    if (batch === null) return
    this.#memory.push({ batch })
    this.#gatheringSinceMs ??= performance.now()
    if (this.status.pending >= (this.#dependencies.gather?.().records ?? 1)) this.#onGathered()
    const { id } = batch
    setTimeout(() => this.#storeIfWaiting(id), DELIVERY_MEMORY_MS_MAX).unref()
    if (!this.#spool.isEmpty || this.#isFull()) void this.#store()
    if (!this.#isClosing) this.#run()
  }

  /** Delivers pending batches for a limited time, and stores the rest. Never rejects. */
  async close(): Promise<void> {
    await this.#moving
    await this.#halt()
    await this.#store()
    await this.#spool.close().catch(() => {})
    await this.#dependencies.sender.close()
    const lost = this.#memory.reduce((sum, { batch }) => sum + batch.records, 0)
    if (lost > 0) this.#drop(lost, 'the gateway is stopping, and they cannot be stored')
  }

  /**
   * Stores the pending batches, closes their folder, runs `whileClosed`, and resumes with the batches in `directory`. Batches may be
   * added meanwhile. Never rejects.
   */
  reopen(directory: string, whileClosed = async (): Promise<void> => {}): Promise<void> {
    this.#moving = this.#moving.then(async () => {
      if (this.#isClosing) return
      await this.#halt()
      await this.#store()
      // A batch that is added now must find either the old folder or the new one open.
      while (this.#storing !== null) await this.#storing
      const closed = this.#spool.close().then(whileClosed)
      this.#spool = this.#newSpool(directory)
      this.#ending = new AbortController()
      this.#isClosing = false
      this.#together = null
      return this.open(closed.catch(() => {}))
    })
    return this.#moving
  }

  /** Ends the attempts, after a limited time. */
  async #halt(): Promise<void> {
    this.#isClosing = true
    this.#wake()
    this.#onGathered()
    const timer = setTimeout(() => this.#ending.abort(), DELIVERY_CLOSE_MS_MAX)
    await this.#running
    clearTimeout(timer)
  }

  /** Stops, and deletes the stored batches. */
  async discard(): Promise<void> {
    await this.#moving
    this.#dependencies.alarm.close()
    this.#memory = []
    this.#ending.abort()
    await this.close()
    await this.#spool.clear().catch(() => {})
  }

  #storeIfWaiting(id: string): void {
    if (!this.#isClosing && this.#memory.some(({ batch }) => batch.id === id)) void this.#store()
  }

  #isFull(): boolean {
    const bytes = this.#memory.reduce((sum, { batch }) => sum + batch.bytes.length, 0)
    return bytes > DELIVERY_MEMORY_BYTES_MAX
  }

  #run(): void {
    this.#running ??= this.#deliverAll().finally(() => {
      this.#running = null
      const isEmpty = this.#memory.length === 0 && this.#spool.isEmpty
      if (!this.#isClosing && !isEmpty) this.#run()
    })
  }

  /** Runs until nothing is pending. Retries after a failure, unless the gateway is stopping. Never rejects. */
  async #deliverAll(): Promise<void> {
    for (;;) {
      await this.#gathered()
      const batches = await this.#next()
      if (batches !== 'unreadable') this.#checkDelay(batches?.[0] ?? null)
      // A backlog on disk can wait for the next process. Batches that were only being gathered there are sent if the destination responds.
      const isWaiting = this.#dependencies.gather === undefined || this.#failures > 0
      const isSafe = this.#isClosing && !this.#spool.isEmpty && isWaiting
      if (batches === null || isSafe || this.#ending.signal.aborted) return
      if (batches !== 'unreadable' && (await this.#send(batches))) continue
      await this.#store()
      if (this.#isClosing) return
      await this.#pause()
    }
  }

  /** A destination that accepts everything may still be too slow. */
  #checkDelay(oldest: Batch | null): void {
    const { alarm, gather } = this.#dependencies
    const limitMs = (gather?.().ms ?? 0) + DELIVERY_DELAY_MS_MAX
    const isLate = oldest !== null && Date.now() - oldest.atMs > limitMs
    const reason =
      `The oldest record has waited on the gateway for more than ${limitMs / 1_000} s. ` +
      'If this lasts, check the load of the destination and the network to it, or record fewer requests.'
    alarm.set('late', isLate ? reason : null)
  }

  /** Resolves when enough records are pending, or the oldest has waited long enough. */
  async #gathered(): Promise<void> {
    const gather = this.#dependencies.gather?.()
    const sinceMs = this.#gatheringSinceMs
    if (gather === undefined || sinceMs === null || this.#failures > 0 || this.#isClosing) return
    const restMs = sinceMs + gather.ms - performance.now()
    if (restMs <= 0 || this.status.pending >= gather.records) return
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#onGathered = resolve
    const timer = setTimeout(resolve, restMs)
    await promise
    clearTimeout(timer)
  }

  /** Returns the oldest group of batches to send. */
  async #next(): Promise<Batches | 'unreadable' | null> {
    await this.#storing
    try {
      const stored = await this.#spool.peek((first) => this.#limitFor(first))
      this.#unreadableSinceMs = null
      this.#dependencies.alarm.set('read', null)
      if (stored !== null) return stored
    } catch (error) {
      await this.#noteUnreadable(describeError(error))
      return 'unreadable'
    }
    const [first, ...others] = this.#memory.map(({ batch }) => batch)
    if (first === undefined) return null
    const group = new BatchGroup(first, this.#limitFor(first))
    for (const batch of others) if (!group.add(batch)) break
    return group.batches
  }

  /** The cause may be temporary, such as running out of file descriptors. */
  async #noteUnreadable(reason: string): Promise<void> {
    this.#dependencies.alarm.set('read', `Records on the disk cannot be read: ${reason}.`)
    this.#unreadableSinceMs ??= performance.now()
    if (performance.now() - this.#unreadableSinceMs < UNREADABLE_MS_MAX) return
    this.#unreadableSinceMs = null
    await this.#spool.dropOldest(reason).catch(() => {})
  }

  /** A group that may have arrived is sent again unchanged, also after a restart. Otherwise its destination would not recognize it. */
  #limitFor({ sentTo }: Batch): GroupLimit {
    const gather = this.#dependencies.gather?.()
    if (gather === undefined) return { batches: 1, records: 1 }
    const size = sentTo[0] === undefined ? Infinity : Number.parseInt(sentTo[0])
    return { ...gather, batches: this.#together ?? size }
  }

  async #send(batches: Batches): Promise<boolean> {
    const records = batches.reduce((sum, batch) => sum + batch.records, 0)
    const startMs = performance.now()
    try {
      const signal = this.#ending.signal
      const [first, ...others] = batches
      const [size = `${batches.length} batches`, ...sentTo] = first.sentTo
      const noteSentTo = (places: readonly string[]) =>
        this.#noteSentTo(first.id, [size, ...places])
      const isGroup = this.#dependencies.gather !== undefined
      if (isGroup && first.sentTo.length === 0) await noteSentTo([])
      let refused = 0
      let refusal = ''
      const noteRefused = (count: number, reason: string): void => {
        refused += count
        refusal = reason
        this.#drop(count, reason)
      }
      const attempt = { signal, noteSentTo, noteRefused }
      await orAborted(
        this.#dependencies.sender.send([{ ...first, sentTo }, ...others], attempt),
        signal,
      )
      this.#delivered += records - refused
      await this.#remove(batches)
      // A few bad records are not the destination's fault.
      this.#responded(refused > records / 2 ? refusal : null)
      return true
    } catch (error) {
      if (error instanceof BatchRefused) {
        await this.#remove(batches)
        this.#drop(records, error.message)
        this.#responded(error.message)
        return true
      }
      this.#failures += 1
      this.#together = batches.length
      this.#error = describeError(error)
      const isSlow = performance.now() - startMs > SLOW_FAILURE_MS
      if ((isSlow || this.#failures >= FAILURES_FOR_ALARM) && !this.#isClosing) {
        const reason = `Records cannot be delivered, and are queued on the gateway: ${withoutBody(this.#error)}.`
        this.#dependencies.alarm.set('send', reason)
      }
      return false
    }
  }

  /** The batches may have been moved to disk while they were in flight. */
  async #remove(batches: Batches): Promise<void> {
    await this.#storing
    const ids = new Set(batches.map(({ id }) => id))
    while (ids.delete(this.#memory[0]?.batch.id ?? '')) this.#memory.shift()
    // If that fails, they are sent again, with the same ids.
    if (ids.size > 0) await this.#removeStored(ids).catch(() => {})
    this.#together = null
    this.#gatheringSinceMs = this.status.pending > 0 ? performance.now() : null
  }

  /** Throws the system's error. */
  async #removeStored(ids: Set<string>): Promise<void> {
    while (ids.size > 0) {
      const stored = await this.#spool.peek(() => ({ batches: ids.size, records: Infinity }))
      if (stored === null || !ids.has(stored[0].id)) return
      await this.#spool.remove(stored[0].id)
      for (const { id } of stored) ids.delete(id)
    }
  }

  async #noteSentTo(id: string, sentTo: readonly string[]): Promise<void> {
    await this.#storing
    const waiting = this.#memory.find(({ batch }) => batch.id === id)
    if (waiting !== undefined) waiting.batch = { ...waiting.batch, sentTo }
    // A full disk must not prevent stored batches from being sent.
    else await this.#spool.noteSentTo(sentTo).catch(() => {})
  }

  /** Moves all batches from memory to disk. Never rejects: batches that cannot be stored stay in memory, up to a limit. */
  #store(): Promise<void> {
    this.#storing ??= this.#storeAll().finally(() => {
      this.#storing = null
    })
    return this.#storing
  }

  async #storeAll(): Promise<void> {
    try {
      for (let [first] = this.#memory; first !== undefined; [first] = this.#memory) {
        const isStored = await this.#spool.append(first.batch)
        if (!isStored) this.#drop(first.batch.records, 'the disk space is used up')
        this.#memory.shift()
      }
      this.#dependencies.alarm.set('write', null)
    } catch (error) {
      const reason = `Waiting records cannot be written to the disk, and may be lost: ${describeError(error)}.`
      this.#dependencies.alarm.set('write', reason)
      while (this.#isFull()) {
        const lost = this.#memory.shift()
        this.#drop(lost?.batch.records ?? 0, 'they cannot be stored')
      }
    }
  }

  /** The destination has processed the batches. `refusal` is its reason if it rejected most records. */
  #responded(refusal: string | null): void {
    const { alarm, sender } = this.#dependencies
    this.#failures = 0
    this.#error = null
    const lost = refusal === null ? null : `Records are rejected and lost: ${withoutBody(refusal)}.`
    alarm.set('refused', lost)
    alarm.set('send', null)
    if (this.#memory.length === 0) alarm.set('write', null)
    alarm.set('warning', sender.warning ?? null)
  }

  /** Counts lost records, and logs their number at most once every DELIVERY_LOG_MS. */
  #drop(records: number, reason: string): void {
    this.#dropped += records
    const now = performance.now()
    if (now - this.#loggedAtMs < DELIVERY_LOG_MS) return
    this.#loggedAtMs = now
    const { name, logger } = this.#dependencies
    logger.warn({ to: name, reason, dropped: this.#dropped }, 'access records are lost')
  }

  /** Exponential backoff with jitter. */
  async #pause(): Promise<void> {
    const longest = backoffMs(this.#failures, DELIVERY_PAUSE_MS_MIN, DELIVERY_PAUSE_MS_MAX)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#wake = resolve
    const timer = setTimeout(resolve, withJitter(longest, Math.random()))
    await promise
    clearTimeout(timer)
  }
}

/** Rejects when the gateway stops, even if the sender ignores the signal. */
async function orAborted(sending: Promise<void>, signal: AbortSignal): Promise<void> {
  const { promise, reject } = Promise.withResolvers<never>()
  const stop = (): void => reject(new Error('the gateway is stopping'))
  signal.addEventListener('abort', stop)
  try {
    signal.throwIfAborted()
    await Promise.race([sending, promise])
  } finally {
    signal.removeEventListener('abort', stop)
  }
}
