import { open, readdir, readFile, rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { encodeRecord, RECORD_ALIGNMENT } from '#control-plane/storage/log/log-record.ts'
import type { Random } from '#shared/base/random.ts'

const SECTOR_BYTES = 512

/** A log file and its written part. Only zeros follow. */
type Segment = { readonly path: string; readonly number: number; readonly content: Buffer }

/** Whether the log has anything that can be damaged. */
export async function hasWrittenLately(dataDir: string): Promise<boolean> {
  return (await newestSegment(dataDir)).content.length > 0
}

/** Flips one bit in the newest part of a node's log. The node must be down. */
export async function flipBit(dataDir: string, random: Random): Promise<void> {
  const { path, content } = await newestSegment(dataDir)
  if (content.length === 0) throw new Error(`${path} has nothing to damage`)
  // Zeros may be padding, where a flip has no effect. The last byte is never padding.
  let at = random.below(content.length)
  while (content[at] === 0) at++
  await overwrite(path, Buffer.of((content[at] ?? 0) ^ (1 << random.below(8))), at)
}

/** Appends a record whose last sectors are missing, as after a power failure during a write. */
export async function tearTail(dataDir: string, random: Random): Promise<void> {
  const { path, number, content } = await newestSegment(dataDir)
  const at = Math.ceil(content.length / RECORD_ALIGNMENT) * RECORD_ALIGNMENT
  const data = Buffer.alloc(4 * SECTOR_BYTES, 'x')
  const torn = encodeRecord(
    {
      hardState: { term: 1, vote: 0, commit: 0 },
      entries: [makeEntry({ term: 1, index: 1 }, 'normal', data)],
    },
    { segment: number, at },
  )
  // The second or third sector from its start.
  const lost = (1 + random.below(2)) * SECTOR_BYTES - (at % SECTOR_BYTES)
  await overwrite(path, torn.fill(0, lost, lost + SECTOR_BYTES), at)
}

/** Cuts off the last `share` (0 to 1) of the newest part of a node's log. */
export async function cutTail(dataDir: string, share: number): Promise<void> {
  const { path, content } = await newestSegment(dataDir)
  await truncate(path, Math.floor(content.length * (1 - share)))
}

/** Deletes everything in a directory. The directory stays, because it may be a mount point. */
export async function emptyDirectory(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    await rm(join(path, name), { recursive: true, force: true })
  }
}

async function overwrite(path: string, bytes: Buffer, at: number): Promise<void> {
  const file = await open(path, 'r+')
  try {
    await file.write(bytes, 0, bytes.length, at)
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Returns the last log file with records, or the first file if none has any. */
async function newestSegment(dataDir: string): Promise<Segment> {
  const log = join(dataDir, 'db', 'raft-log')
  let newest: Segment | null = null
  for (const name of (await readdir(log)).toSorted()) {
    const bytes = await readFile(join(log, name))
    const content = bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)
    if (newest === null || content.length > 0)
      newest = { path: join(log, name), number: Number.parseInt(name, 10), content }
  }
  if (newest === null) throw new Error(`${log} has no files`)
  return newest
}
