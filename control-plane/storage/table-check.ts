import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32c, snappyDecompress } from '@platformatic/wasm-utils/bundled'
import { ifExists } from '#shared/process/files.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { sleep, type Clock } from '../base/clock.ts'
import { liveTables, readVarint } from './manifest.ts'

// LevelDB reads its tables without verifying checksums, and an invalid block ends the whole process by an assertion.
// Its Node binding has no option for that. So the tables are checked before LevelDB opens them. Source of the format:
// leveldb/doc/table_format.md.
//
//   table:  block … | footer: handle of the metaindex, handle of the index, padding to 40, magic: 8
//   block:  contents | type: 1 (0 plain, 1 Snappy) | masked crc32c of both: 4 LE
//   handle: varint offset | varint bytes of the contents

const FOOTER_BYTES = 48
const TRAILER_BYTES = 5
const MAGIC = 0xdb47_7524_8b80_fb57n
const CRC_MASK = 0xa282_ead8
const BLOCK_BYTES_MAX = 64 * 1024 * 1024

/** The position of a block, and its size without the type and checksum. */
type Handle = { readonly offset: number; readonly bytes: number }

/** Limits the reading speed: waits long enough after this many bytes. */
export type Pace = (bytes: number) => Promise<void>

/**
 * Reads every table of a closed database. Rejects with STORAGE_CORRUPT and the file and offset if a block is damaged or
 * a table is missing. Reads about 400 MB/s.
 */
export async function checkTables(path: string): Promise<void> {
  for (const file of await listTables(path)) await checkTable(file, null)
}

/** An open database may briefly show a half-written change. Only damage that is still there after this time counts. */
const AGAIN_MS = 500

/** Describes the first damaged table of an open database. Null if there is none. */
export async function damagedTable(path: string, pace: Pace, clock: Clock): Promise<string | null> {
  if ((await findDamagedTable(path, pace)) === null) return null
  await sleep(clock, AGAIN_MS)
  return findDamagedTable(path, pace)
}

async function findDamagedTable(path: string, pace: Pace): Promise<string | null> {
  try {
    for (const file of await listTables(path)) {
      // The database may have deleted this table in the meantime.
      await ifExists(checkTable(file, pace))
    }
    return null
  } catch (error) {
    if (isRaftwayError(error, 'STORAGE_CORRUPT')) return error.message
    throw error
  }
}

/** Paths of all current tables. Throws STORAGE_CORRUPT if CURRENT or the manifest is damaged or missing. */
async function listTables(path: string): Promise<readonly string[]> {
  const names = await readdir(path)
  if (!names.includes('CURRENT')) {
    // LevelDB would treat the directory as empty, create a new database, and delete the existing files.
    if (!names.some((name) => /^(MANIFEST-\d+|\d+\.(ldb|sst|log))$/.test(name))) return []
    throw new RaftwayError('STORAGE_CORRUPT', `${join(path, 'CURRENT')} is missing`)
  }
  const manifest = (await readFile(join(path, 'CURRENT'), 'utf8')).trim()
  if (!names.includes(manifest)) throw damaged(join(path, 'CURRENT'), 0)
  const tables = liveTables(await readFile(join(path, manifest)))
  if (tables === null) throw damaged(join(path, manifest), 0)
  return Array.from(tables, (number) => {
    const digits = String(number).padStart(6, '0')
    const name = [`${digits}.ldb`, `${digits}.sst`].find((each) => names.includes(each))
    if (name === undefined) throw damaged(join(path, `${digits}.ldb`), 0)
    return join(path, name)
  })
}

/** Checks one table at the speed of `pace`. Throws STORAGE_CORRUPT with the offset of the first damaged block. */
async function checkTable(path: string, pace: Pace | null): Promise<void> {
  // Reads the whole file at once. A table is a few megabytes, and thousands of small reads would be slower.
  const offset = await findTableDamage(await readFile(path), pace)
  if (offset !== null) throw damaged(path, offset)
}

function damaged(file: string, offset: number): RaftwayError {
  return new RaftwayError('STORAGE_CORRUPT', `${file} is damaged at byte ${offset}`)
}

/** The offset of the first damaged block, or null. */
async function findTableDamage(table: Buffer, pace: Pace | null): Promise<number | null> {
  const at = Math.max(0, table.length - FOOTER_BYTES)
  const lists = readIndexHandles(table)
  if (lists === null) return at
  const blocks = table.subarray(0, at)
  for (const list of lists) {
    const handles = isWhole(blocks, list) ? handlesIn(decompressBlock(blocks, list)) : null
    if (handles === null) return list.offset
    for (const handle of handles) {
      if (!isWhole(blocks, handle)) return handle.offset
      if (pace !== null) await pace(handle.bytes)
    }
  }
  return null
}

/**
 * The two blocks that list all others: the metaindex, and the index of the data blocks. Null if the footer is invalid.
 */
function readIndexHandles(table: Buffer): readonly [Handle, Handle] | null {
  if (table.length < FOOTER_BYTES) return null
  if (table.readBigUInt64LE(table.length - 8) !== MAGIC) return null
  const footer = table.subarray(table.length - FOOTER_BYTES)
  const meta = readHandle(footer, 0)
  const index = meta === null ? null : readHandle(footer, meta.end)
  return meta === null || index === null ? null : [meta.handle, index.handle]
}

/** Whether a block is complete and its checksum is right. */
function isWhole(blocks: Buffer, { offset, bytes }: Handle): boolean {
  const end = offset + bytes
  if (bytes > BLOCK_BYTES_MAX || end + TRAILER_BYTES > blocks.length) return false
  const crc = crc32c(blocks.subarray(offset, end + 1))
  const masked = (((crc >>> 15) | (crc << 17)) + CRC_MASK) >>> 0
  return masked === blocks.readUInt32LE(end + 1) && (blocks[end] ?? 2) <= 1
}

/** The decompressed contents of a block; null if they are invalid. */
function decompressBlock(blocks: Buffer, { offset, bytes }: Handle): Buffer | null {
  const contents = blocks.subarray(offset, offset + bytes)
  try {
    return blocks[offset + bytes] === 0 ? contents : snappyDecompress(contents)
  } catch {
    return null
  }
}

/** The handles in an index block; null if it is invalid. */
function handlesIn(contents: Buffer | null): readonly Handle[] | null {
  if (contents === null || contents.length < 4) return null
  const restarts = contents.readUInt32LE(contents.length - 4)
  const end = contents.length - 4 * (restarts + 1)
  const handles: Handle[] = []
  let at = 0
  while (at < end) {
    const shared = readVarint(contents, at)
    const own = shared === null ? null : readVarint(contents, shared.end)
    const value = own === null ? null : readVarint(contents, own.end)
    if (own === null || value === null) return null
    const found = readHandle(contents, value.end + own.value)
    if (found === null) return null
    handles.push(found.handle)
    at = value.end + own.value + value.value
  }
  return at === end ? handles : null
}

function readHandle(
  bytes: Buffer,
  start: number,
): { readonly handle: Handle; readonly end: number } | null {
  const offset = readVarint(bytes, start)
  const size = offset === null ? null : readVarint(bytes, offset.end)
  if (offset === null || size === null) return null
  return { handle: { offset: offset.value, bytes: size.value }, end: size.end }
}
