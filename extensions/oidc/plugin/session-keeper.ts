import { join } from 'node:path'
import type { SharedCount, CountSum } from 'raftway/counters'
import type { SupervisorHost } from 'raftway/plugin'
import { KeptList, steadyMs } from 'raftway/util'
import {
  ENDED_SESSIONS_MAX,
  EndedSessions,
  endedSessionIn,
  type EndedSession,
} from './ended-sessions.ts'
import { EndedTable, type EndedMemory } from './ended-table.ts'

const SAVE_MS = 1_000

/** A session in the file. `isOwn`: it ended at this gateway. */
type KeptSession = EndedSession & { readonly isOwn: boolean }

/**
 * Keeps the list of ended sessions for the supervisor. Sessions that ended here are reported to nodes. Sessions that
 * ended at other gateways are passed to the workers. All are kept in a file for the next start. A kill loses the last
 * second.
 */
export class SessionKeeper {
  /** For the workers. */
  readonly memory: EndedMemory
  readonly #table: EndedTable
  readonly #file: KeptList<KeptSession>
  readonly #own = new EndedSessions()
  readonly #heard = new EndedSessions()
  #timer: NodeJS.Timeout | null = null
  #isShared = false

  constructor({ counters, dataDir, logger, workers }: SupervisorHost) {
    // Twice the size, because pages fill unevenly. Unused memory costs nothing.
    this.memory = {
      counters: counters(2 * ENDED_SESSIONS_MAX),
      version: new Int32Array(new SharedArrayBuffer(4)),
    }
    this.#table = new EndedTable(this.memory, workers)
    this.#file = new KeptList(join(dataDir, 'sessions.ended'), 'sessions that have ended', logger)
  }

  /** Loads what an earlier process kept. Call it before workers listen. */
  async open(): Promise<void> {
    for (const { isOwn, ...session } of await this.#file.read()) {
      if (isOwn) this.#own.add(session)
      else this.#heard.add(session)
      this.#table.end(session, earliestMs())
    }
  }

  /** Records sessions that ended here. The workers already know. */
  end(sessions: readonly EndedSession[]): void {
    for (const session of sessions) if (this.#own.add(session)) this.#save()
  }

  /** As `EndedSessions.exportCounts`, for sessions that ended here. */
  exportCounts(position: number, sum: CountSum): number {
    return this.#own.exportCounts(position, sum, earliestMs())
  }

  /** Extracts the ended sessions from a node's message, and returns the other counts. */
  importCounts(counts: readonly SharedCount[]): readonly SharedCount[] {
    const nowMs = earliestMs()
    const latestMs = Math.max(Date.now(), steadyMs())
    return counts.filter((counted) => {
      const session = endedSessionIn(counted, latestMs)
      if (session === null) return true
      if (!this.#table.has(session) && this.#heard.add(session)) {
        this.#table.end(session, nowMs)
        this.#save()
      }
      return false
    })
  }

  /** Merges the list with the file, which another process also writes during a reload. */
  async sync(): Promise<void> {
    this.#isShared = true
    clearTimeout(this.#timer ?? undefined)
    this.#timer = null
    await this.open()
    await this.#write()
  }

  /** After a reload, the other process may have overwritten what this one has saved. */
  async close(): Promise<void> {
    if (this.#timer !== null || this.#isShared) await this.sync()
  }

  #save(): void {
    // It handles its own failures.
    this.#timer ??= setTimeout(() => void this.#write(), SAVE_MS)
    this.#timer.unref()
  }

  #write(): Promise<void> {
    this.#timer = null
    const nowMs = earliestMs()
    return this.#file.write([
      ...this.#own.left(nowMs).map((session) => ({ ...session, isOwn: true })),
      ...this.#heard.left(nowMs).map((session) => ({ ...session, isOwn: false })),
    ])
  }
}

/** After a jump, either clock may be the right one. A logout is kept until both say that its session has expired. */
function earliestMs(): number {
  return Math.min(Date.now(), steadyMs())
}
