import { randomFillSync } from 'node:crypto'
import { statfsSync } from 'node:fs'
import { open, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Alarms } from '#shared/base/alarms.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { FreeSpace, SpaceLevel } from '../ports.ts'
import { Listeners } from '#shared/base/listeners.ts'

/** Maximum age of the free space measurement, and the measuring interval when there are no writes. */
const DISK_CACHE_MS = 5
const DISK_POLL_MS = 250

const BALLAST = 'ballast'
/** A ballast file is created when free space falls below this number of reserves. */
const BALLAST_RESERVES = 8
/** Space counts as free again only at the reserve plus this fraction of it. */
const RECOVERY_SHARE = 4
const PIECE_BYTES = 256 * 1024

/** Bytes that an unprivileged process can still write to the directory's file system. */
function readFreeBytes(dir: string): number {
  const { bavail, bsize } = statfsSync(dir)
  return bavail * bsize
}

/**
 * Monitors the free space of the data directory's disk, against a reserve R:
 *
 *   plenty   R or more: normal operation
 *   low      less than R: new writes are refused and large tasks wait; replication continues
 *   none     less than R / 2: nothing is written at all
 *
 * When the disk is nearly full, a ballast file of R / 2 is created. It is deleted when no space is left. So the database's background
 * work and a restart still have space, even if other programs fill the disk completely. The freed space does not count as free.
 */
export class DiskSpace implements FreeSpace {
  readonly #dir: string
  readonly #reserveBytes: number
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #freeBytesOf: (dir: string) => number
  readonly #listeners = new Listeners<[room: SpaceLevel]>()
  readonly onRoom = this.#listeners.add
  readonly #stop: () => void
  #hasBallast: boolean
  /** The ballast was deleted and must be created again. */
  #isSpent = false
  #ballasting: Promise<void> = Promise.resolve()
  #free = Number.POSITIVE_INFINITY
  #room: SpaceLevel = 'plenty'
  #checkedMs = Number.NEGATIVE_INFINITY

  private constructor(options: DiskSpaceOptions, hasBallast: boolean) {
    this.#dir = options.dir
    this.#reserveBytes = options.reserveBytes
    this.#clock = options.clock
    this.#logger = options.logger
    this.#freeBytesOf = options.readFreeBytes ?? readFreeBytes
    this.#hasBallast = hasBallast
    this.level()
    this.#stop = this.#clock.every(DISK_POLL_MS, () => this.#poll())
  }

  /** Starts monitoring an existing directory. Deletes the ballast immediately if there is no space to start. */
  static async open(options: DiskSpaceOptions): Promise<DiskSpace> {
    const path = join(options.dir, BALLAST)
    await rm(`${path}.partial`, { force: true })
    const size = await stat(path).then(
      (found) => found.size,
      () => 0,
    )
    // A ballast file of another size belongs to another reserve, or is incomplete.
    const isRight = size === ballastBytes(options.reserveBytes)
    if (size > 0 && !isRight) await rm(path, { force: true })
    const space = new DiskSpace(options, isRight && size > 0)
    await space.#ballasting
    return space
  }

  get reserveBytes(): number {
    return this.#reserveBytes
  }

  get freeBytes(): number {
    return this.#free
  }

  /** The current level, at most DISK_CACHE_MS old. Reading it takes a few microseconds. */
  level(): SpaceLevel {
    const nowMs = this.#clock.monotonic()
    if (nowMs - this.#checkedMs < DISK_CACHE_MS) return this.#room
    this.#checkedMs = nowMs
    try {
      this.#free = this.#freeBytesOf(this.#dir)
    } catch (error) {
      this.#logger.warn({ reason: describeError(error) }, 'the free space cannot be read')
      return this.#room
    }
    this.#become(this.#classifyFreeSpace(this.#free))
    return this.#room
  }

  async close(): Promise<void> {
    this.#stop()
    this.#listeners.clear()
    await this.#ballasting
  }

  #classifyFreeSpace(free: number): SpaceLevel {
    const bytes = this.#isSpent ? free - ballastBytes(this.#reserveBytes) : free
    if (bytes < this.#reserveBytes / 2) return 'none'
    if (bytes < this.#reserveBytes) return 'low'
    const needed = this.#reserveBytes + Math.ceil(this.#reserveBytes / RECOVERY_SHARE)
    // Hysteresis: avoids switching back and forth at the limit.
    return this.#room !== 'plenty' && bytes < needed ? 'low' : 'plenty'
  }

  #become(room: SpaceLevel): void {
    if (room === 'none' && this.#hasBallast) this.#releaseBallast()
    if (room === this.#room) return
    const before = this.#room
    this.#room = room
    const fields = { freeBytes: this.#free, reserveBytes: this.#reserveBytes, dir: this.#dir }
    if (room === 'plenty') this.#logger.info(fields, 'the disk has free space again')
    else if (before === 'plenty')
      this.#logger.error(fields, 'the disk is full: new writes are rejected')
    else if (room === 'none') this.#logger.error(fields, 'the disk is full: nothing is written')
    else this.#logger.warn(fields, 'the disk is almost full')
    this.#listeners.emit(room)
  }

  #poll(): void {
    if (this.level() !== 'plenty' || this.#hasBallast) return
    const bytes = ballastBytes(this.#reserveBytes)
    const isNear = this.#free < BALLAST_RESERVES * this.#reserveBytes
    const fits = this.#free >= this.#reserveBytes + this.#reserveBytes / RECOVERY_SHARE + bytes
    if (this.#isSpent && !isNear) this.#isSpent = false
    if (isNear && fits) this.#makeBallast()
  }

  #releaseBallast(): void {
    this.#hasBallast = false
    this.#isSpent = true
    this.#inTurn(() => rm(join(this.#dir, BALLAST), { force: true }))
  }

  #makeBallast(): void {
    this.#hasBallast = true
    this.#isSpent = false
    this.#inTurn(async () => {
      const path = join(this.#dir, BALLAST)
      const file = await open(`${path}.partial`, 'w')
      try {
        const piece = Buffer.allocUnsafe(PIECE_BYTES)
        for (let left = ballastBytes(this.#reserveBytes); left > 0; left -= piece.length) {
          // Random bytes, so that a compressing file system cannot shrink the file.
          randomFillSync(piece)
          await file.writeFile(left < piece.length ? piece.subarray(0, left) : piece)
        }
        await file.sync()
      } finally {
        await file.close()
      }
      await rename(`${path}.partial`, path)
    })
  }

  #inTurn(work: () => Promise<void>): void {
    this.#ballasting = this.#ballasting.then(work).catch(async (error: unknown) => {
      this.#hasBallast = false
      this.#logger.warn({ reason: describeError(error) }, 'the ballast file cannot be written')
      await rm(join(this.#dir, `${BALLAST}.partial`), { force: true }).catch(() => {})
    })
  }
}

type DiskSpaceOptions = {
  readonly dir: string
  readonly reserveBytes: number
  readonly clock: Clock
  readonly logger: Logger
  /** Returns the free bytes. Tests replace it; the default queries the file system. */
  readonly readFreeBytes?: (dir: string) => number
}

function ballastBytes(reserveBytes: number): number {
  return Math.floor(reserveBytes / 2)
}

/** Throws STORAGE_FULL unless the disk has plenty of space. For writes that can wait. */
export function assertRoom(space: FreeSpace): void {
  if (space.level() === 'plenty') return
  const detail = `the disk of this node has ${space.freeBytes} bytes left, less than its reserve`
  throw new RaftwayError('STORAGE_FULL', detail)
}

/** Raises the alarm `disk` while free space is below the reserve. */
export function raiseWhileFull(space: FreeSpace, alarms: Alarms): void {
  const update = (room: SpaceLevel): void => {
    if (room === 'plenty') return alarms.clear('disk')
    const effect = room === 'low' ? 'refuses writes as the leader' : 'stores and applies no changes'
    alarms.raise('disk', `free space is below --disk-reserve, so the node ${effect}`)
  }
  space.onRoom(update)
  update(space.level())
}
