import { open } from 'node:fs/promises'
import { ifExists } from '../../../shared/process/files.ts'
import type { ConsumerStore } from '../../callers/consumers/consumer-store.ts'
import { LastGoodDecoder, type LastGoodContent } from './last-good-decoder.ts'
import { changesHeader, decodeChange, type LastGoodChange } from './last-good-format.ts'
import { LineSplitter } from '../../../shared/protocols/line-splitter.ts'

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
      const taken = decoder.take(buffer.subarray(0, filled))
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

/** Result of reading a changes file. `isWhole`: no damaged line. `bytes`: null if the file does not exist. */
export type ReadChanges = { readonly isWhole: boolean; readonly bytes: number | null }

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
  if (file === null) return { isWhole: true, bytes: null }
  const header = changesHeader(base).slice(0, -1)
  const lines = new LineSplitter(CHANGE_BYTES_MAX)
  let [count, bytes] = [0, 0]
  const take = (bytes: Buffer): boolean => {
    const line = bytes.toString()
    count += 1
    if (count === 1) return line === header
    const change = decodeChange(line)
    if (change !== null) onChange(change)
    return change !== null
  }
  try {
    for await (const piece of file.createReadStream({ autoClose: false })) {
      bytes += (piece as Buffer).length
      if (!lines.push(piece as Buffer, take)) return { isWhole: false, bytes }
    }
    return { isWhole: lines.waiting === 0, bytes }
  } finally {
    await file.close()
  }
}
