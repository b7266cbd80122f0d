import { describeError } from '#shared/base/errors.ts'
import { CLOCK_SKEW_MS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import type { BackupReport, ControlPlane, OutgoingBackup } from '#control-plane/ports.ts'
import { unfinishedBackup } from '#control-plane/storage/backup/save-backup.ts'
import type { BackupDestination } from './destination.ts'

/** The owner of a backup. A null `node` means the whole cluster. */
type BackupOwner = { readonly clusterId: string; readonly node: string | null }

/** A stored backup. */
type KeptBackup = { readonly name: string; readonly atMs: number; readonly revision: number }

const CHECK_MS = 1_000
/** A failed backup is retried after this time, or earlier if backups are made more often. */
const RETRY_MS = 60_000

export type BackupScheduleOptions = {
  readonly plane: Pick<
    ControlPlane,
    'identity' | 'self' | 'isLeader' | 'notReadyReason' | 'node' | 'status'
  >
  readonly place: BackupDestination
  readonly everyMs: number
  /** Number of backups to keep. */
  readonly keep: number
  readonly clock: Pick<Clock, 'every' | 'now' | 'monotonic'>
  readonly logger: Logger
}

/**
 * Creates backups on a schedule, and deletes the oldest after each successful one. The names at the destination show when the last one
 * was created, so a restart or a new leader continues the schedule. After that, the interval is measured in monotonic time, so a clock
 * jump does not trigger a backup. A node that is not following its cluster creates none.
 */
export class BackupSchedule {
  readonly #options: BackupScheduleOptions
  readonly #stop: () => void
  readonly #aborted = new AbortController()
  #running: Promise<void> = Promise.resolve()
  #isRunning = false
  /** This owner's backups, oldest first. Null if unknown. */
  #kept: readonly KeptBackup[] | null = null
  #failure: BackupReport['failure'] = null
  #failures = 0
  /** Monotonic time before which no attempt is made. */
  #retryAtMs = -Infinity
  /** Monotonic time of the last backup that this process has made, or seen a leader make. */
  #madeAtMs = -Infinity
  /** Monotonic time at which the next backup is due. */
  #dueAtMs = -Infinity
  /** The last backup that another leader has reported. */
  #reported: string | null = null

  constructor(options: BackupScheduleOptions) {
    this.#options = options
    const { clock, everyMs } = options
    this.#stop = clock.every(Math.min(CHECK_MS, everyMs / 2), () => this.#check())
  }

  /** Null on a node that leaves the backups to the leader. */
  get report(): BackupReport | null {
    if (!this.#isInCharge) return null
    const { place, everyMs } = this.#options
    return { to: place.name, everyMs, last: this.#last, failure: this.#failure }
  }

  /** Number of failed attempts since the start. */
  get failures(): number {
    return this.#failures
  }

  /** Resolves when the current listing or backup has ended. */
  get idle(): Promise<void> {
    return this.#running
  }

  /** Resolves when no backup is being written. Aborts an unfinished one. */
  async stop(): Promise<void> {
    this.#stop()
    this.#aborted.abort()
    await this.#running
  }

  get #isInCharge(): boolean {
    const { plane, place } = this.#options
    return plane.identity !== null && (!place.isOfCluster || plane.isLeader)
  }

  get #last(): KeptBackup | null {
    return this.#kept?.findLast((backup) => !this.#isFuture(backup)) ?? null
  }

  #isFuture({ atMs }: KeptBackup): boolean {
    const { clock, everyMs } = this.#options
    return atMs > clock.now() + Math.min(CLOCK_SKEW_MS_MAX, everyMs)
  }

  #check(): void {
    const { plane, clock } = this.#options
    if (this.#isRunning) return
    if (!this.#isInCharge) {
      // Another leader may write until this node is the leader again.
      this.#kept = null
      this.#failure = null
      this.#watchLeader()
      return
    }
    if (plane.notReadyReason() !== null || clock.monotonic() < this.#retryAtMs) return
    if (this.#kept !== null && clock.monotonic() < this.#dueAtMs) return
    this.#isRunning = true
    this.#running = this.#run().finally(() => {
      this.#isRunning = false
    })
  }

  /** Records when the leader creates a backup, so that this node can take over without relying on its wall clock. */
  #watchLeader(): void {
    const { plane, clock } = this.#options
    const { members, leader } = plane.status()
    const name = members.find((member) => member.name === leader)?.backup?.last?.name
    if (name === undefined) return
    if (this.#reported !== null && name !== this.#reported) this.#madeAtMs = clock.monotonic()
    this.#reported = name
  }

  /**
   * Continues the schedule of an earlier process or leader. The wall clock can only postpone the time that this process has already
   * determined.
   */
  async #resume(): Promise<void> {
    const { clock, everyMs } = this.#options
    this.#kept = await this.#list()
    const ageMs = Math.max(0, clock.now() - (this.#last?.atMs ?? -Infinity))
    this.#dueAtMs = Math.max(this.#madeAtMs, clock.monotonic() - ageMs) + everyMs
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    const { clock, logger, everyMs, place } = this.#options
    try {
      // The next check decides whether a backup is due.
      if (this.#kept === null) await this.#resume()
      else await this.#make()
      this.#failure = null
    } catch (error) {
      if (this.#aborted.signal.aborted) return
      const reason = describeError(error)
      this.#failures++
      this.#failure = { atMs: this.#failure?.atMs ?? clock.now(), reason }
      this.#retryAtMs = clock.monotonic() + Math.min(RETRY_MS, everyMs)
      logger.error({ audit: true, to: place.name, reason }, 'a backup failed; it will be retried')
    }
  }

  async #make(): Promise<void> {
    const { plane, place, clock, everyMs, logger } = this.#options
    const backup = await plane.node.openBackup()
    const [atMs, beganMs] = [clock.now(), clock.monotonic()]
    const name = backupName(this.#owner, atMs, backup.revision)
    try {
      const { signal } = this.#aborted
      const { bytes } = await place.save(name, streamBackup(backup, signal), signal)
      logger.info({ to: place.name, name, bytes }, 'created a backup')
    } finally {
      await backup.close()
    }
    this.#madeAtMs = beganMs
    this.#dueAtMs = beganMs + everyMs
    this.#reported = name
    this.#kept = [...(this.#kept ?? []), { name, atMs, revision: backup.revision }]
    await this.#removeOld()
  }

  /**
   * Deletes the oldest backups. Backups dated in the future are counted separately: they must not displace the others, and they are
   * the valid ones if this clock is behind. Failed deletions are retried after the next backup.
   */
  async #removeOld(): Promise<void> {
    const { place, keep, logger } = this.#options
    try {
      const kept = await this.#list()
      const past = kept.filter((backup) => !this.#isFuture(backup))
      const surplus = [...past.slice(0, -keep), ...kept.slice(past.length + keep)]
      for (const { name } of surplus) await place.remove(name, this.#aborted.signal)
      this.#kept = kept.filter((backup) => !surplus.includes(backup))
    } catch (error) {
      const reason = describeError(error)
      logger.warn({ to: place.name, reason }, 'old backups could not be deleted')
    }
  }

  /** This owner's backups, oldest first. Deletes unfinished files left by a killed process. */
  async #list(): Promise<readonly KeptBackup[]> {
    const { place } = this.#options
    const { signal } = this.#aborted
    const kept: KeptBackup[] = []
    for (const name of await place.names(signal)) {
      const unfinished = unfinishedBackup(name)
      const found = readBackupName(this.#owner, unfinished ?? name)
      if (found === null) continue
      if (unfinished === null) kept.push(found)
      else await place.remove(name, signal)
    }
    return kept.toSorted((a, b) => a.atMs - b.atMs)
  }

  get #owner(): BackupOwner {
    const { plane, place } = this.#options
    const clusterId = plane.identity?.clusterId ?? ''
    return { clusterId, node: place.isOfCluster ? null : plane.self.name }
  }
}

/** The bytes of a backup. Lets the node do other work in between. */
async function* streamBackup(
  backup: OutgoingBackup,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for await (const piece of backup.pieces()) {
    signal.throwIfAborted()
    yield piece
    await yieldToEventLoop()
  }
}

/** The name of a backup, such as `raftway-1a2b3c4d-n1-20261224T180000.000Z-42.backup`. */
export function backupName(owner: BackupOwner, atMs: number, revision: number): string {
  const time = new Date(atMs).toISOString().replace(/[-:]/g, '')
  return `${backupPrefix(owner)}${time}-${revision}.backup`
}

/** Parses the name of a backup. Returns null for other owners' files, which must never be deleted. */
function readBackupName(owner: BackupOwner, name: string): KeptBackup | null {
  const beginning = backupPrefix(owner)
  if (!name.startsWith(beginning)) return null
  const parts =
    /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-(\d{1,16})\.backup$/.exec(
      name.slice(beginning.length),
    ) ?? []
  const [, year, month, day, hour, minute, second, revision] = parts
  const atMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`)
  return Number.isNaN(atMs) ? null : { name, atMs, revision: Number(revision) }
}

function backupPrefix({ clusterId, node }: BackupOwner): string {
  return `raftway-${clusterId.slice(0, 8)}-${node === null ? '' : `${node}-`}`
}
