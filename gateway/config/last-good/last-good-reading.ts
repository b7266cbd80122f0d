import { createReadStream } from 'node:fs'
import { open } from 'node:fs/promises'
import { createHash } from 'node:crypto'
import { ifExists } from '#shared/process/files.ts'
import type { ConsumerStore } from '../../callers/consumers/consumer-store.ts'
import { LineSplitter } from '#shared/protocols/line-splitter.ts'
import { isConsumerText } from '../../callers/consumers/consumer-hash.ts'
import {
  blankHeader,
  changesHeader,
  decodeChange,
  readHeader,
  unsummed,
  type LastGoodChange,
  type LastGoodHeader,
} from './last-good-format.ts'

/** The parts of a last-good file, one text per line. Its Consumers are in the consumer store. */
type LastGoodContent = {
  readonly header: LastGoodHeader
  /** Without Consumers. */
  readonly definitions: Buffer
  readonly inForce: Buffer
}

const PIECE_BYTES = 1_048_576
/** Longer than any change that is written. */
const CHANGE_BYTES_MAX = 512 * 1_048_576

/**
 * Reads a last-good file piece by piece: with a million Consumers it is larger than any string. Its Consumers are added
 * to the store. If the file is damaged, the store does not change. Returns null if the file does not exist.
 */
export async function readBase(
  path: string,
  consumerStore: ConsumerStore,
): Promise<
  | { readonly ok: true; readonly content: LastGoodContent; readonly bytes: number }
  | { readonly ok: false; readonly reason: string }
  | null
> {
  const file = await ifExists(open(path, 'r'))
  if (file === null) return null
  try {
    const decoder = new LastGoodDecoder(consumerStore)
    let buffer = Buffer.allocUnsafe(PIECE_BYTES)
    let filled = 0
    let bytes = 0
    for (;;) {
      const { bytesRead } = await file.read(buffer, filled, buffer.length - filled)
      if (bytesRead === 0) break
      bytes += bytesRead
      filled += bytesRead
      const taken = decoder.consume(buffer.subarray(0, filled))
      buffer.copyWithin(0, taken, filled)
      filled -= taken
      // A line is longer than the buffer.
      if (filled === buffer.length) buffer = Buffer.concat([buffer], 2 * buffer.length)
    }
    const decoded = decoder.finish(filled)
    if (decoded.ok) consumerStore.settle()
    else consumerStore.abandon()
    return decoded.ok ? { ...decoded, bytes } : decoded
  } finally {
    await file.close()
  }
}

/** Reads only the header of a last-good file, and does not verify it. Null if that is not possible. */
export async function readFileHeader(path: string): Promise<LastGoodHeader | null> {
  let start = ''
  try {
    for await (const piece of createReadStream(path, 'utf8')) {
      start += piece
      if (piece.includes('\n')) break
    }
  } catch {
    return null
  }
  return readHeader(start.slice(0, start.indexOf('\n')))
}

/** Result of reading a changes file. `torn`: a crash has interrupted the last write. `bytes`: null if no file belongs to the base. */
export type ReadChanges = {
  readonly end: 'whole' | 'torn' | 'damaged'
  readonly bytes: number | null
}

/**
 * Reads the changes that belong to the file with checksum `base`, in order, up to the first damaged line. A crash may
 * have cut off the last one.
 */
export async function readChanges(
  path: string,
  base: string,
  onChange: (change: LastGoodChange) => void,
): Promise<ReadChanges> {
  const file = await ifExists(open(path, 'r'))
  if (file === null) return { end: 'whole', bytes: null }
  const header = changesHeader(base).slice(0, -1)
  const lines = new LineSplitter(CHANGE_BYTES_MAX)
  let [count, bytes] = [0, 0]
  let isOfOtherBase = false
  const take = (bytes: Buffer): boolean => {
    const line = bytes.toString()
    count += 1
    if (count === 1) {
      isOfOtherBase = line !== header && unsummed(line) !== null
      return line === header
    }
    const change = decodeChange(line)
    if (change !== null) onChange(change)
    return change !== null
  }
  try {
    for await (const piece of file.createReadStream({ autoClose: false })) {
      bytes += (piece as Buffer).length
      if (lines.push(piece as Buffer, take)) continue
      return isOfOtherBase ? { end: 'whole', bytes: null } : { end: 'damaged', bytes }
    }
    return { end: lines.waiting === 0 ? 'whole' : 'torn', bytes: count === 0 ? null : bytes }
  } finally {
    await file.close()
  }
}

const NEWLINE = 10

type DecodeResult =
  | { readonly ok: true; readonly content: LastGoodContent }
  | { readonly ok: false; readonly reason: string }

/** Decodes a last-good file piece by piece. The result is only valid if `finish` says so. */
export class LastGoodDecoder {
  readonly #store: ConsumerStore
  readonly #sum = createHash('sha256')
  #header: LastGoodHeader | null = null
  #isDamaged = false
  #hasRoom = true
  #lines = 0
  readonly #definitions: Buffer[] = []
  readonly #inForce: Buffer[] = []

  constructor(consumerStore: ConsumerStore) {
    this.#store = consumerStore
  }

  /** Consumes the complete lines in `bytes`, and copies what it keeps. Returns their total length. */
  consume(bytes: Buffer): number {
    let from = 0
    if (this.#header === null) {
      const end = bytes.indexOf(NEWLINE)
      if (end === -1 || this.#isDamaged) return this.#isDamaged ? bytes.length : 0
      this.#begin(bytes.toString('utf8', 0, end))
      from = end + 1
    }
    const end = this.#consumeLines(bytes, from)
    this.#sum.update(bytes.subarray(from, end))
    return end
  }

  /** Ends the file. `rest`: how many bytes were never consumed. */
  finish(rest: number): DecodeResult {
    const header = this.#header
    if (this.#isDamaged) return refused('its header is damaged')
    if (header === null) return refused('it has no header line: truncated')
    if (rest > 0 || this.#sum.digest('hex') !== header.sha256) {
      return refused('its checksum does not match: truncated or damaged')
    }
    if (this.#lines !== header.count + header.inForce) {
      return refused('its lines do not match its header')
    }
    if (!this.#hasRoom) return refused('it has more Consumers than the limit allows')
    const definitions = Buffer.concat(this.#definitions)
    return { ok: true, content: { header, definitions, inForce: Buffer.concat(this.#inForce) } }
  }

  #begin(line: string): void {
    this.#header = readHeader(line)
    if (this.#header === null) {
      this.#isDamaged = true
      return
    }
    this.#store.expect(this.#header.count)
    this.#sum.update(blankHeader(line, this.#header.sha256))
  }

  /** Returns the end of the last complete line. */
  #consumeLines(bytes: Buffer, begin: number): number {
    const count = this.#header?.count ?? 0
    let from = begin
    /** Start of the lines that are kept unchanged. */
    let kept = begin
    for (;;) {
      const end = bytes.indexOf(NEWLINE, from) + 1
      if (end === 0) break
      if (this.#lines === count) {
        keep(this.#definitions, bytes, kept, from)
        kept = from
      }
      this.#lines += 1
      if (this.#lines <= count && isConsumerText(bytes, from)) {
        keep(this.#definitions, bytes, kept, from)
        kept = end
        this.#hasRoom = this.#store.offer(bytes, from, end - 1) && this.#hasRoom
      }
      from = end
    }
    keep(this.#lines <= count ? this.#definitions : this.#inForce, bytes, kept, from)
    return from
  }
}

function refused(reason: string): DecodeResult {
  return { ok: false, reason }
}

function keep(parts: Buffer[], bytes: Buffer, from: number, to: number): void {
  if (from < to) parts.push(Buffer.from(bytes.subarray(from, to)))
}
