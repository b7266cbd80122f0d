import { crc32 } from 'node:zlib'
import type { ConfState, EntryId, HardState } from '#control-plane/raft/messages.ts'
import type { Write } from '#control-plane/storage/disk.ts'
import { decodeRecord, type RecordLocation } from '#control-plane/storage/log/log-record.ts'
import type { LogStart } from '#control-plane/storage/log/log-store.ts'
import type { Machine } from './machine.ts'

/** One entry as it was written to a disk. */
export type SeenEntry = {
  readonly term: number
  readonly digest: number
  readonly op: string | null
}

/** The position of a state on disk, as far as it is compared. */
export type SeenMark = {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly revision: number
  readonly hash: string
  readonly confState: ConfState
  readonly featureLevel?: number
  /** Whether it belongs to the current state, not to a staged snapshot. */
  readonly isInForce: boolean
}

/** An entry and its place in the log. */
export type Placed = { readonly index: number; readonly entry: SeenEntry }

type Step =
  | {
      readonly type: 'record'
      readonly segment: number
      readonly hardState: HardState
      readonly entries: readonly Placed[]
    }
  | { readonly type: 'start'; readonly start: LogStart }

const SEAL_BYTES = 4
/** The label of a write by a client of the simulation. */
const OP = /"labels":\{"op":"([^"]+)"/

/** The log and hard state on a disk, rebuilt from the observed writes. */
class ShadowLog {
  readonly #entries = new Map<number, SeenEntry>()
  base: EntryId = { term: 0, index: 0 }
  hardState: HardState = { term: 0, vote: 0, commit: 0 }
  #last = 0
  /** The newest segment with a record. */
  #segment = 0

  /** The highest index in the log. */
  get lastIndex(): number {
    return Math.max(this.#last, this.base.index)
  }

  entry(index: number): SeenEntry | undefined {
    return this.#entries.get(index)
  }

  /** Undefined for compacted and missing entries. */
  termAt(index: number): number | undefined {
    return index === this.base.index ? this.base.term : this.#entries.get(index)?.term
  }

  /** Whether the entry is in the log, or is compacted into the state. */
  holds({ index, term }: EntryId): boolean {
    return index < this.base.index || this.termAt(index) === term
  }

  take(step: Step): void {
    if (step.type === 'start') return this.#start(step.start)
    const { segment, hardState, entries } = step
    this.#segment = segment
    this.hardState = hardState
    for (const { index, entry } of entries) this.#entries.set(index, entry)
    const last = entries.at(-1)?.index
    if (last === undefined) return
    for (let index = last + 1; index <= this.#last; index++) this.#entries.delete(index)
    this.#last = last
  }

  /** A log that starts in an empty segment is a new log. */
  #start({ segment, base, hardState }: LogStart): void {
    this.base = base
    if (segment <= this.#segment) return
    this.#entries.clear()
    this.#last = 0
    this.hardState = hardState
  }
}

/** The two logs of one machine: everything written, and what would survive a power failure. */
export class Shadow {
  written = new ShadowLog()
  durable = new ShadowLog()
  /** The current generation of the state. */
  #generation = 1
  /** The first valid segment. */
  #first = 1
  /** Written but unsynced data, in order: the start of the log, and its records. */
  #starts: Step[] = []
  #records: Step[] = []

  /**
   * Reads a disk while no process writes to it. Of the log of a killed process only the synced part is certain to last.
   */
  reload({ platter, log }: Machine): void {
    this.written = new ShadowLog()
    this.durable = new ShadowLog()
    this.#starts = []
    this.#records = []
    this.#generation = 1
    const { keys, values } = platter.view()
    const batch: Write[] = []
    for (const [at, key] of keys.entries()) {
      const value = values[at]
      if (value !== undefined) batch.push({ type: 'put', key: Buffer.from(key, 'latin1'), value })
    }
    this.write(batch)
    this.sync()
    const first = this.#first
    for (const segment of log.numbers.filter((number) => number >= first)) {
      for (const step of recordsOf(log.durable(segment), segment)) this.durable.take(step)
      for (const step of recordsOf(log.written(segment), segment)) {
        this.written.take(step)
        this.#records.push(step)
      }
    }
  }

  /** A batch was written to the database. Returns the positions that it changed. */
  write(batch: readonly Write[]): readonly SeenMark[] {
    const marks: SeenMark[] = []
    for (const write of batch) {
      const [space] = write.key
      if (space === 0x6d && write.type === 'put') {
        const name = write.key.toString('latin1', 1)
        if (name === 'generation') this.#generation = json(write.value) as number
        if (name === 'log-start') this.#begin(json(write.value) as LogStart)
      } else if (space === 0x73 && write.type === 'put' && write.key.length === 6) {
        const isInForce = write.key.readUInt32BE(1) === this.#generation
        if (write.key[5] === 0x61)
          marks.push({ ...(json(write.value) as Omit<SeenMark, 'isInForce'>), isInForce })
      }
    }
    return marks
  }

  /** A segment with this content was written. Returns the entries of a new record. */
  writeLog(content: Buffer, { segment, at }: RecordLocation): readonly Placed[] {
    const step = recordAt(content, { segment, at })?.step
    if (step === undefined) return []
    this.written.take(step)
    this.#records.push(step)
    return step.entries
  }

  sync(): void {
    for (const step of this.#starts) this.durable.take(step)
    this.#starts = []
  }

  syncLog(): void {
    for (const step of this.#records) this.durable.take(step)
    this.#records = []
  }

  #begin(start: LogStart): void {
    // A damaged value has no start index. The next process that opens the disk must report the damage.
    if (start.base === undefined) return
    this.#first = start.segment
    const step: Step = { type: 'start', start }
    this.written.take(step)
    this.#starts.push(step)
  }
}

type RecordStep = Extract<Step, { type: 'record' }>

function recordAt(
  content: Buffer,
  place: RecordLocation,
): { readonly step: RecordStep; readonly end: number } | null {
  const found = decodeRecord(content, place)
  if (found === null) return null
  const { hardState, entries } = found.record
  const placed = entries.map(({ index, term, type, data }): Placed => {
    const op = OP.exec(Buffer.from(data).toString('latin1'))?.[1] ?? null
    return { index, entry: { term, digest: crc32(data, crc32(`${term}/${type}`)), op } }
  })
  const step = { type: 'record', segment: place.segment, hardState, entries: placed } as const
  return { step, end: found.end }
}

function* recordsOf(content: Buffer, segment: number): Generator<RecordStep> {
  let found = recordAt(content, { segment, at: 0 })
  while (found !== null) {
    yield found.step
    found = recordAt(content, { segment, at: found.end })
  }
}

/** A damaged value is ignored. The next process that opens the disk must report the damage. */
function json(value: Buffer): unknown {
  try {
    return JSON.parse(value.toString('utf8', SEAL_BYTES))
  } catch {
    return {}
  }
}
