import { randomBytes } from 'node:crypto'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import { USAGE_COUNTS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { UsageCount, UsageReport, UsageResponse } from '#shared/protocols/usage-protocol.ts'
import type { ControlAccess } from '../../control/control-access.ts'
import type { KeptList } from '#shared/process/kept-list.ts'
import type { NodeLink } from '../../control/node-link.ts'
import { readUsageResponse, refusalText } from '../../control/node-responses.ts'
import { NodeCalls } from '../../control/node-calls.ts'
import { hashBytes } from '../consumers/consumer-hash.ts'
import { packColumns, eachUsed, type UsageColumn } from './usage-columns.ts'

/** How long to wait for the response to a usage report before sending it again. */
const USAGE_RESPONSE_MS_MAX = 5_000
const USAGE_RETRY_MS_MIN = 100
const USAGE_RETRY_MS_MAX = 2_000
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024

/** A worker that receives the totals of its reported use. */
export type UsageReceiver = { applyUsage(totals: readonly UsageColumn[], through: number): void }

/** Use of one quota in one period, by Consumer. */
type Sums = Pick<UsageColumn, 'quota' | 'startMs' | 'periodMs'> & {
  readonly used: UsedByName
}

/** Counts of all workers for the next report. */
type PendingUsage = {
  readonly sums: Map<string, Sums>
  /** The last included batch of each worker. */
  readonly through: Map<UsageReceiver, number>
}

/**
 * Reports the workers' use of quotas to the control plane, one report at a time. A report is sent until it is
 * confirmed. It keeps its number, so the cluster counts it only once. Unsent reports are kept in a file, and sent after
 * the next start of this gateway.
 */
export class UsageReporter {
  readonly #node: NodeCalls
  #file: KeptList<UsageReport>
  readonly #logger: Logger
  readonly #source = randomBytes(12).toString('base64url')
  readonly #workers = new Set<UsageReceiver>()
  #sequence = 0
  #gathered: PendingUsage = { sums: new Map(), through: new Map() }
  /** Numbered reports that are not confirmed yet, oldest first. */
  #waiting: { readonly report: UsageReport; readonly through: PendingUsage['through'] | null }[] =
    []
  #link: NodeLink | null = null
  #isSending = false
  #retries = 0
  #timer: NodeJS.Timeout | null = null
  #whenEmpty: (() => void)[] = []

  constructor(parts: {
    readonly name: string
    /** Null while no node is configured. */
    readonly access: () => ControlAccess | null
    readonly file: KeptList<UsageReport>
    readonly logger: Logger
  }) {
    this.#node = new NodeCalls(parts.name, parts.access)
    this.#file = parts.file
    this.#logger = parts.logger
  }

  /** Loads the unsent reports of an earlier process. */
  async open(): Promise<void> {
    for (const report of await this.#file.read()) this.#waiting.push({ report, through: null })
    this.#next()
  }

  /** Takes over the unsent reports of a process that has ended. They are in this reporter's file afterwards. */
  async collect(file: KeptList<UsageReport>): Promise<void> {
    for (const report of await file.read()) this.#waiting.push({ report, through: null })
    await this.#keep()
    this.#next()
  }

  /** Keeps the unsent reports in another file from now on, together with those that it already has. */
  async moveTo(file: KeptList<UsageReport>): Promise<void> {
    const previous = this.#file
    for (const report of await file.read()) this.#waiting.push({ report, through: null })
    this.#file = file
    await this.#keep()
    await previous.clear()
    this.#next()
  }

  /** Sets the node to report to, and the link of its watch if there is one. Null while none is known. */
  follow(origin: string | null, link: NodeLink | null = null): void {
    this.#link = link
    if (origin === this.#node.origin) return
    this.#node.follow(origin)
    this.#retries = 0
    this.#next()
  }

  /** Adds what a worker has counted since its last batch. */
  add(worker: UsageReceiver, batch: number, columns: readonly UsageColumn[]): void {
    this.#workers.add(worker)
    for (const column of columns) {
      const { used } = this.#sumsOf(column)
      eachUsed(column, (from, to, more) => used.add(column.consumers, from, to, more))
    }
    this.#gathered.through.set(worker, batch)
    this.#next()
  }

  #sumsOf({ quota, startMs, periodMs }: UsageColumn): Sums {
    const { sums } = this.#gathered
    const key = `${quota} ${startMs} ${periodMs}`
    const known = sums.get(key)
    if (known !== undefined) return known
    const made = { quota, startMs, periodMs, used: new UsedByName() }
    sums.set(key, made)
    return made
  }

  /** Forgets a worker that ended. Its counts stay. */
  forget(worker: UsageReceiver): void {
    this.#workers.delete(worker)
  }

  /** Sends what is left within `timeoutMs`, and keeps the rest in the file. Nothing may be added after this. */
  async close(timeoutMs: number): Promise<void> {
    this.#next()
    if (this.#node.origin !== null && this.#waiting.length > 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#whenEmpty.push(resolve)
      const timer = setTimeout(resolve, timeoutMs)
      await promise
      clearTimeout(timer)
    }
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#node.follow(null)
    await this.#keep()
  }

  #next(): void {
    if (this.#isSending || this.#timer !== null) return
    if (this.#waiting.length === 0) this.#number()
    const [first] = this.#waiting
    if (first === undefined) {
      for (const resolve of this.#whenEmpty.splice(0)) resolve()
      return
    }
    if (this.#node.origin === null) return
    this.#isSending = true
    void this.#send(first.report).then(
      (response) => this.#markReported(response),
      (error: unknown) => this.#failed(error),
    )
  }

  /** Turns the collected counts into numbered reports. The last one confirms the batches of the workers. */
  #number(): void {
    const { through } = this.#gathered
    const reports = this.#reports()
    if (reports.length === 0) return
    this.#gathered = { sums: new Map(), through: new Map() }
    this.#sequence += reports.length
    for (const [at, report] of reports.entries()) {
      this.#waiting.push({ report, through: at === reports.length - 1 ? through : null })
    }
  }

  /** Builds reports from the collected counts, with the next numbers. */
  #reports(): UsageReport[] {
    const all: UsageCount[] = []
    for (const { used: sums, ...rest } of this.#gathered.sums.values()) {
      for (const [consumer, used] of sums.entries())
        all.push({ consumer, ...rest, used: Math.min(used, Number.MAX_SAFE_INTEGER) })
    }
    const reports: UsageReport[] = []
    for (let at = 0; at < all.length; at += USAGE_COUNTS_MAX) {
      const sequence = this.#sequence + reports.length + 1
      reports.push({ source: this.#source, sequence, counts: all.slice(at, at + USAGE_COUNTS_MAX) })
    }
    return reports
  }

  #markReported({ totals }: UsageResponse): void {
    this.#isSending = false
    this.#retries = 0
    const reported = this.#waiting.shift()
    const columns = packColumns(totals)
    for (const worker of this.#workers) {
      worker.applyUsage(columns, reported?.through?.get(worker) ?? 0)
    }
    if (this.#waiting.length === 0) void this.#file.clear()
    this.#next()
  }

  #failed(error: unknown): void {
    this.#isSending = false
    this.#logger.debug({ reason: describeError(error) }, 'usage could not be reported')
    this.#timer = setTimeout(
      () => {
        this.#timer = null
        this.#next()
      },
      backoffMs(this.#retries++, USAGE_RETRY_MS_MIN, USAGE_RETRY_MS_MAX),
    )
    this.#timer.unref()
    // If this process dies now, only later counts are lost.
    void this.#keep()
  }

  /**
   * Writes the unsent reports to the file. Counts without a number are saved under the numbers that they will get. If
   * they are later sent with more counts, the cluster ignores the saved report, because it has the same number. So the
   * file stays small, however long the cluster is unreachable.
   */
  async #keep(): Promise<void> {
    const reports = [...this.#waiting.map(({ report }) => report), ...this.#reports()].filter(
      ({ counts }) => counts.some(({ used }) => used > 0),
    )
    await this.#file.write(reports)
  }

  async #send(report: UsageReport): Promise<UsageResponse> {
    const linked = await this.#link?.call({ link: 'usage', body: report }, USAGE_RESPONSE_MS_MAX)
    if (linked && linked.status !== 200)
      throw new Error(refusalText(linked.status, JSON.stringify(linked.body)))
    const bounds = { silenceMs: USAGE_RESPONSE_MS_MAX, responseBytesMax: RESPONSE_BYTES_MAX }
    const read = readUsageResponse(
      linked ? linked.body : await this.#node.post('usage', report, bounds),
    )
    if (read === null) throw new Error('the response to the usage report is invalid')
    return read
  }
}

const BYTES_MIN = 1_024
const NAMES_MIN = 64

/**
 * Use by name, outside the JavaScript heap and without a string for each name. While the cluster is unreachable, a
 * million names may collect here. As strings in a Map they cost a tenth of the requests' own cost, because garbage
 * collection runs on the workers' cores.
 */
export class UsedByName {
  /** Hash table of name hashes and ids; id 0 marks a free slot. Linear probing (Knuth 6.4), at most half full. */
  #slots = new Int32Array(4 * NAMES_MIN)
  /** All names, one after the other. */
  #bytes = Buffer.allocUnsafeSlow(BYTES_MIN)
  /** End of each id's name. Ids start at 1, and the first name starts at 0. */
  #ends = new Uint32Array(NAMES_MIN)
  #used = new Float64Array(NAMES_MIN)
  #count = 0

  /** Adds to the amount of the name in `bytes[from, to)`. The bytes are copied. */
  add(bytes: Uint8Array, from: number, to: number, used: number): void {
    const hash = hashBytes(bytes, from, to, 0)
    const slots = this.#slots
    let slot = firstSlot(slots, hash)
    for (let id = slots[slot + 1] ?? 0; id !== 0; id = slots[slot + 1] ?? 0) {
      if (slots[slot] === hash && this.#hasName(id, bytes, from, to)) {
        this.#used[id] = (this.#used[id] ?? 0) + used
        return
      }
      slot = after(slots, slot)
    }
    const id = this.#append(bytes, from, to)
    this.#used[id] = used
    slots[slot] = hash
    slots[slot + 1] = id
    if (4 * id >= slots.length) this.#spread()
  }

  /** All names and amounts, in the order of their first use. */
  *entries(): Generator<readonly [name: string, used: number]> {
    for (let id = 1; id <= this.#count; id++) {
      const name = this.#bytes.toString('utf8', this.#ends[id - 1], this.#ends[id])
      yield [name, this.#used[id] ?? 0]
    }
  }

  #append(bytes: Uint8Array, from: number, to: number): number {
    const id = this.#count + 1
    if (id === this.#ends.length) this.#grow()
    const begin = this.#ends[this.#count] ?? 0
    const end = begin + to - from
    if (end > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * end)
      this.#bytes.copy(larger, 0, 0, begin)
      this.#bytes = larger
    }
    for (let at = from; at < to; at++) this.#bytes[begin + at - from] = bytes[at] ?? 0
    this.#ends[id] = end
    this.#count = id
    return id
  }

  #grow(): void {
    const [ends, used] = [this.#ends, this.#used]
    this.#ends = new Uint32Array(2 * ends.length)
    this.#ends.set(ends)
    this.#used = new Float64Array(2 * used.length)
    this.#used.set(used)
  }

  /** Doubles the number of slots. */
  #spread(): void {
    const old = this.#slots
    const slots = new Int32Array(2 * old.length)
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue
      let slot = firstSlot(slots, old[from] ?? 0)
      while (slots[slot + 1] !== 0) slot = after(slots, slot)
      slots[slot] = old[from] ?? 0
      slots[slot + 1] = old[from + 1] ?? 0
    }
    this.#slots = slots
  }

  #hasName(id: number, bytes: Uint8Array, from: number, to: number): boolean {
    const begin = this.#ends[id - 1] ?? 0
    if ((this.#ends[id] ?? 0) - begin !== to - from) return false
    for (let at = from; at < to; at++) {
      if (this.#bytes[begin + at - from] !== bytes[at]) return false
    }
    return true
  }
}

/** The number of slots is a power of 2. */
function firstSlot(slots: Int32Array, hash: number): number {
  return (2 * (hash >>> 0)) & (slots.length - 1)
}

function after(slots: Int32Array, slot: number): number {
  return (slot + 2) & (slots.length - 1)
}
