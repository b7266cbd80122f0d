import { ConfirmedTime } from '#control-plane/base/confirmed-time.ts'
import type { StoreOptions } from './protocol.ts'
import type { ClosedFile } from './sources.ts'

const MINUTE_MS = 60_000
/** How long a clock that has jumped ahead must stay there before retention follows it. */
const JUMP_HOLD_MS = 60 * MINUTE_MS
/** A new store has no earlier time to compare its clock with, so it waits this long before records expire. */
const NEW_STORE_HOLD_MS = MINUTE_MS
/** Smaller jumps are not logged: the time that a restart continues from is up to an hour old. */
const JUMP_LOGGED_MS = 2 * JUMP_HOLD_MS
/** How long the disk must stay full before records are deleted to free space. */
const FULL_HOLD_MS = 5 * MINUTE_MS
/** Free space after such a deletion, as a multiple of the minimum. */
const HEADROOM = 1.25

/** The same instant on both clocks. */
export type Instant = { readonly wallMs: number; readonly monotonicMs: number }

/** The files to delete, by cause. */
export type Deletions = Readonly<Record<'expired' | 'overSize' | 'diskFull', readonly ClosedFile[]>>

/**
 * Decides which files to delete. The clock and the free space of the disk can both be wrong for a while, so no single
 * reading of either deletes anything.
 */
export class Retention {
  readonly #options: StoreOptions
  readonly #warn: (message: string) => void
  readonly #expiresFromMs: number
  readonly #time: ConfirmedTime
  #now: Instant
  #trustedMs: number
  #fullSinceMs: number | null = null
  #hasWarned = false

  /** `lastRunMs` is a time at which the store was running before. Null for a new store. */
  constructor(
    options: StoreOptions,
    { wallMs, monotonicMs, lastRunMs }: Instant & { readonly lastRunMs: number | null },
    warn: (message: string) => void,
  ) {
    this.#options = options
    this.#warn = warn
    this.#expiresFromMs = monotonicMs + (lastRunMs === null ? NEW_STORE_HOLD_MS : 0)
    this.#now = { wallMs, monotonicMs }
    const clock = { now: () => this.#now.wallMs, monotonic: () => this.#now.monotonicMs }
    this.#time = new ConfirmedTime(clock, JUMP_HOLD_MS, lastRunMs ?? wallMs)
    this.#trustedMs = this.#time.read() ?? wallMs
  }

  /** The time by which records expire, as of the last `plan`. It is never ahead of the wall clock. */
  get trustedMs(): number {
    return this.#trustedMs
  }

  /** Call it every few seconds, with the files oldest first. */
  plan(files: readonly ClosedFile[], now: Instant, freeBytes: number): Deletions {
    const { keepMs, bytesMax } = this.#options
    this.#now = now
    this.#trustedMs = this.#time.read() ?? this.#trustedMs
    const cutoffMs = now.monotonicMs < this.#expiresFromMs ? -Infinity : this.#trustedMs - keepMs
    const expired = files.filter(({ expiresFromMs }) => expiresFromMs < cutoffMs)
    const current = files.slice(expired.length)
    this.#warnOfJump(current, now.wallMs)
    const overSize = oldest(current, sumField(current, 'bytes') - bytesMax)
    const free = freeBytes + sumField([...expired, ...overSize], 'bytes')
    const diskFull = this.#forSpace(current.slice(overSize.length), free, now.monotonicMs)
    return { expired, overSize, diskFull }
  }

  #warnOfJump(files: readonly ClosedFile[], wallMs: number): void {
    const atRisk = files.filter(
      ({ expiresFromMs }) => expiresFromMs < wallMs - this.#options.keepMs,
    )
    const isHeld = atRisk.length > 0 && wallMs - this.#trustedMs > JUMP_LOGGED_MS
    if (isHeld && !this.#hasWarned) {
      const [from, to] = [this.#trustedMs, wallMs].map((ms) => new Date(ms).toISOString())
      this.#warn(
        `The clock has moved from ${from} to ${to}, which expires ${sumField(atRisk, 'records')} records. ` +
          'They are kept for at least another hour. If the clock is wrong, correct it.',
      )
    }
    this.#hasWarned = isHeld
  }

  #forSpace(files: readonly ClosedFile[], free: number, nowMs: number): readonly ClosedFile[] {
    const { freeBytesMin } = this.#options
    this.#fullSinceMs = free < freeBytesMin ? (this.#fullSinceMs ?? nowMs) : null
    if (this.#fullSinceMs === null || nowMs - this.#fullSinceMs < FULL_HOLD_MS) return []
    const neededBytes = HEADROOM * freeBytesMin - free
    // Something else fills the disk, and deleting every record would not change that.
    if (neededBytes > sumField(files, 'bytes')) return []
    this.#fullSinceMs = null
    return oldest(files, neededBytes)
  }
}

/** Adds up the records or bytes of files. */
export function sumField(files: readonly ClosedFile[], field: 'records' | 'bytes'): number {
  return files.reduce((sum, file) => sum + file[field], 0)
}

/** The fewest files from the start of the list that add up to `bytes`. */
function oldest(files: readonly ClosedFile[], bytes: number): readonly ClosedFile[] {
  let count = 0
  for (let left = bytes; left > 0 && count < files.length; count++) left -= files[count]?.bytes ?? 0
  return files.slice(0, count)
}
