import { open, readdir, readFile, rename, rm, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { makeDirectory } from '#shared/process/own-directory.ts'
import { hasCode, replaceFile } from '#shared/process/files.ts'
import { BatchGroup, type Batch, type Batches, type GroupLimit } from './batch.ts'
import type { DiskSpace } from './disk-space.ts'
import {
  countRecords,
  decodeEntry,
  encodeEntry,
  HEAD_BYTES,
  nextIntact,
  readHead,
} from './spool-format.ts'

/** A file of batches. `at` is the offset of the first undelivered one. */
type Segment = { readonly number: number; at: number; bytes: number; records: number }

type Next = { batches: Batches; readonly length: number; readonly records: number }

type SpoolDependencies = {
  readonly directory: string
  readonly space: DiskSpace
  /** Segments are deleted whole, so this is also the unit of data loss. */
  readonly segmentBytes: number
  /** Reports records that were lost to a lack of space or to damage. */
  readonly onDropped: (records: number, reason: string) => void
}

const ONE: GroupLimit = { batches: 1, records: 1 }

const SEGMENT = /^(\d{10})\.batches$/
const DELIVERED = 'delivered.json'

/** Delivery progress in the oldest segment, and the receivers that may have its next batch. */
type DeliveryProgress = {
  readonly segment: number
  readonly at: number
  readonly sentTo: readonly string[]
}

/**
 * Batches on disk, in order. Every batch has a checksum, and is durable when `append` resolves. After a crash, only a partially
 * written batch is missing. Calls must not overlap, but `bytes` and `dropOldest` may be used at any time.
 */
export class Spool {
  readonly #dependencies: SpoolDependencies
  #segments: Segment[] = []
  /** The newest segment, if this process has created it. */
  #file: FileHandle | null = null
  /** The last result of `peek`: consecutive batches in the oldest segment. */
  #next: Next | null = null
  #sentTo: readonly string[] = []
  #number = 0
  #isAppending = false

  constructor(dependencies: SpoolDependencies) {
    this.#dependencies = dependencies
  }

  /** Size of all files. */
  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  get isEmpty(): boolean {
    return this.#segments.length === 0
  }

  /** Number of undelivered records. */
  get records(): number {
    return this.#segments.reduce((sum, { records }) => sum + records, 0)
  }

  /** Finds the batches of the previous process. Throws the system's error. */
  async open(): Promise<void> {
    const { directory, space } = this.#dependencies
    space.join(this)
    const found = await listSegments(directory)
    const delivered = await readDelivered(directory)
    // A new segment with the number in DELIVERED would count as partly delivered after a restart.
    this.#number = Math.max(found.at(-1) ?? 0, delivered?.segment ?? 0)
    for (const number of found) {
      const at = delivered?.segment === number ? delivered.at : 0
      const segment = await this.#scan(number, at)
      if (segment.at < segment.bytes) this.#segments.push(segment)
      else await rm(this.#pathOf(number), { force: true })
    }
    if (this.#segments[0]?.number === delivered?.segment) this.#sentTo = delivered?.sentTo ?? []
  }

  /** Adds a batch. False if there is no space. Throws the system's error. */
  async append(batch: Batch): Promise<boolean> {
    const entry = encodeEntry(batch)
    if (!(await this.#dependencies.space.makeRoom(entry.length))) return false
    this.#isAppending = true
    try {
      const segment = await this.#write(entry)
      segment.bytes += entry.length
      segment.records += batch.records
      return true
    } finally {
      this.#isAppending = false
    }
  }

  /**
   * Returns the oldest batch without removing it, and the following ones that fit within the limit for it. Returns the same ones until they are
   * removed. Null if there is none. Throws the system's error.
   */
  async peek(limitFor: (first: Batch) => GroupLimit = () => ONE): Promise<Batches | null> {
    for (let [segment] = this.#segments; segment !== undefined; [segment] = this.#segments) {
      if (this.#next !== null) return this.#next.batches
      const entry = await this.#read(segment, segment.at).catch((error: unknown) => {
        if (segment === this.#segments[0] && !hasCode(error, 'ENOENT')) throw error
        return null
      })
      // The segment was dropped meanwhile.
      if (segment !== this.#segments[0]) continue
      const batch = entry === null ? null : decodeEntry(entry)
      if (entry !== null && batch !== null) {
        const sentTo = [...new Set([...batch.sentTo, ...this.#sentTo])]
        const first = { batch: { ...batch, sentTo }, length: entry.length }
        const next = await this.#withOthers(segment, first, limitFor(first.batch))
        if (segment === this.#segments[0]) this.#next = next
        continue
      }
      await this.#skipDamage(segment)
    }
    return null
  }

  /** Skips to the next intact batch. The length in a damaged head cannot be trusted. */
  async #skipDamage(segment: Segment): Promise<void> {
    const rest = await this.#readRest(segment.number, segment.at, segment.bytes)
    if (segment !== this.#segments[0]) return
    const intactAt = nextIntact(rest, 1)
    const records = Math.max(0, segment.records - countRecords(rest.subarray(intactAt)))
    this.#dependencies.onDropped(records, `${this.#pathOf(segment.number)} is damaged`)
    const length = intactAt < rest.length ? intactAt : segment.bytes - segment.at
    await this.#advance(segment, { length, records })
  }

  async #readRest(number: number, from: number, to: number): Promise<Buffer> {
    const bytes = await readFile(this.#pathOf(number)).catch((error: unknown) => {
      if (!hasCode(error, 'ENOENT')) throw error
      return Buffer.alloc(0)
    })
    return bytes.subarray(from, to)
  }

  /** Persists the receivers that may already have the oldest batch. */
  async noteSentTo(sentTo: readonly string[]): Promise<void> {
    this.#sentTo = sentTo
    if (this.#next !== null) {
      const [first, ...others] = this.#next.batches
      this.#next.batches = [{ ...first, sentTo }, ...others]
    }
    await this.#writeDelivered()
  }

  /** Removes the batches that `peek` returned, if they begin with this one. */
  async remove(id: string): Promise<void> {
    const next = this.#next
    const [segment] = this.#segments
    if (next?.batches[0].id !== id || segment === undefined) return
    this.#next = null
    await this.#advance(segment, next)
  }

  /** Deletes the oldest segment. */
  async dropOldest(reason = 'the limit of --records-disk-mib is reached'): Promise<boolean> {
    const [segment] = this.#segments
    if (segment === undefined || (this.#isAppending && this.#segments.length === 1)) return false
    this.#next = null
    this.#sentTo = []
    this.#dependencies.onDropped(segment.records, reason)
    await this.#delete(segment)
    return true
  }

  async close(): Promise<void> {
    this.#dependencies.space.leave(this)
    const file = this.#file
    this.#file = null
    await file?.close()
  }

  /** Deletes everything. */
  async clear(): Promise<void> {
    await this.close()
    this.#segments = []
    this.#next = null
    await rm(this.#dependencies.directory, { recursive: true, force: true })
  }

  /** Adds the batches after the first one, as long as they are present and intact. */
  async #withOthers(
    segment: Segment,
    first: { readonly batch: Batch; readonly length: number },
    limit: GroupLimit,
  ): Promise<Next> {
    const group = new BatchGroup(first.batch, limit)
    let { length } = first
    while (!group.isFull && segment.at + length < segment.bytes) {
      const entry = await this.#read(segment, segment.at + length).catch(() => null)
      const batch = entry === null ? null : decodeEntry(entry)
      if (entry === null || batch === null || !group.add(batch)) break
      length += entry.length
    }
    return { batches: group.batches, length, records: group.records }
  }

  async #advance(
    segment: Segment,
    { length, records }: { readonly length: number; readonly records: number },
  ): Promise<void> {
    this.#sentTo = []
    segment.at += length
    segment.records -= records
    if (segment.at >= segment.bytes) await this.#delete(segment)
    // On a full disk this fails. Then the next process repeats some batches, with the same ids.
    else await this.#writeDelivered().catch(() => {})
  }

  /** Appends the bytes, and returns the segment that contains them. */
  async #write(entry: Buffer): Promise<Segment> {
    const { file, segment } = await this.#newest()
    try {
      await writeAll(file, entry, segment.bytes)
      await file.datasync()
      return segment
    } catch (error) {
      // The next batch gets a new file.
      this.#file = null
      await file.truncate(segment.bytes).catch(() => {})
      await file.close().catch(() => {})
      if (segment.bytes === 0) await this.#delete(segment)
      throw error
    }
  }

  async #newest(): Promise<{ readonly file: FileHandle; readonly segment: Segment }> {
    const segment = this.#segments.at(-1)
    if (
      this.#file !== null &&
      segment !== undefined &&
      segment.bytes < this.#dependencies.segmentBytes
    ) {
      return { file: this.#file, segment }
    }
    await this.#file?.close()
    this.#file = null
    await makeDirectory(this.#dependencies.directory, 0o700)
    this.#number += 1
    const file = await open(this.#pathOf(this.#number), 'w', 0o600)
    const created = { number: this.#number, at: 0, bytes: 0, records: 0 }
    this.#file = file
    this.#segments.push(created)
    return { file, segment: created }
  }

  async #delete(segment: Segment): Promise<void> {
    const isNewest = segment === this.#segments.at(-1)
    this.#segments = this.#segments.filter((other) => other !== segment)
    if (isNewest) {
      const file = this.#file
      this.#file = null
      await file?.close().catch(() => {})
    }
    await rm(this.#pathOf(segment.number), { force: true })
  }

  /** Returns the bytes of the batch at an offset in a segment. Null if its head is damaged. */
  async #read(segment: Segment, at: number): Promise<Buffer | null> {
    const file = await open(this.#pathOf(segment.number), 'r')
    try {
      const head = readHead(await readPart(file, at, HEAD_BYTES))
      const entry = head === null ? null : await readPart(file, at, head.length)
      return entry?.length === head?.length ? entry : null
    } finally {
      await file.close()
    }
  }

  /** Finds the batches of a segment after `from`. Reads only their heads, unless one is damaged or truncated. */
  async #scan(number: number, from: number): Promise<Segment> {
    const file = await open(this.#pathOf(number), 'r')
    const segment = { number, at: from, bytes: from, records: 0 }
    try {
      const { size } = await file.stat()
      while (segment.bytes + HEAD_BYTES <= size) {
        const head = readHead(await readPart(file, segment.bytes, HEAD_BYTES))
        if (head === null || segment.bytes + head.length > size) break
        segment.bytes += head.length
        segment.records += head.records
      }
      if (segment.bytes >= size) return segment
      // `peek` skips the damage and reports it.
      const rest = await this.#readRest(number, from, size)
      return { ...segment, bytes: size, records: countRecords(rest) }
    } finally {
      await file.close()
    }
  }

  #pathOf(number: number): string {
    return segmentPath(this.#dependencies.directory, number)
  }

  async #writeDelivered(): Promise<void> {
    const [segment] = this.#segments
    if (segment === undefined) return
    const delivered = { segment: segment.number, at: segment.at, sentTo: this.#sentTo }
    const path = join(this.#dependencies.directory, DELIVERED)
    await replaceFile(path, JSON.stringify({ ...delivered, checksum: computeChecksum(delivered) }))
  }
}

/**
 * Appends the batches of one closed spool to another. Those of a partly delivered segment are sent again, with the same ids.
 * Throws the system's error.
 */
export async function mergeSpool(from: string, into: string): Promise<void> {
  const delivered = await readDelivered(into)
  let last = Math.max(delivered?.segment ?? 0, ...(await listSegments(into)))
  for (const number of await listSegments(from)) {
    await makeDirectory(into, 0o700)
    await rename(segmentPath(from, number), segmentPath(into, ++last))
  }
}

/** Returns the numbers of the segments, oldest first. */
async function listSegments(directory: string): Promise<readonly number[]> {
  const names = await readdir(directory).catch(() => [])
  const numbers = names.map((name) => Number(SEGMENT.exec(name)?.[1] ?? Number.NaN))
  return numbers.filter(Number.isInteger).toSorted((a, b) => a - b)
}

function segmentPath(directory: string, number: number): string {
  return join(directory, `${String(number).padStart(10, '0')}.batches`)
}

async function readDelivered(directory: string): Promise<DeliveryProgress | null> {
  try {
    const text = await readFile(join(directory, DELIVERED), 'utf8')
    // The checksum proves that this is what we wrote.
    const delivered = JSON.parse(text) as DeliveryProgress & { readonly checksum: unknown }
    return delivered.checksum === computeChecksum(delivered) ? delivered : null
  } catch {
    return null // Delivered batches are then sent again, with the same ids.
  }
}

function computeChecksum({ segment, at, sentTo }: DeliveryProgress): number {
  return crc32(JSON.stringify([segment, at, sentTo]))
}

async function writeAll(file: FileHandle, bytes: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    const { bytesWritten } = await file.write(bytes, at, bytes.length - at, position + at)
    at += bytesWritten
  }
}

/** Returns fewer bytes if the file ends early. */
async function readPart(file: FileHandle, from: number, length: number): Promise<Buffer> {
  const part = Buffer.allocUnsafe(length)
  for (let at = 0; at < length;) {
    const { bytesRead } = await file.read(part, at, length - at, from + at)
    if (bytesRead === 0) return part.subarray(0, at)
    at += bytesRead
  }
  return part
}
