// Goal: a log is read as it was acknowledged, or refused. Only an unacknowledged last record may be removed. Method:
// records in files of a few sectors, with crashes, lost sectors, flipped bits and missing files at random places.
import { cp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { LogRecord } from '#control-plane/storage/log/log-record.ts'
import { LogSegments, type SegmentOptions } from '#control-plane/storage/log/log-segments.ts'
import { SegmentDirectory } from '#control-plane/storage/log/segment-files.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { Random } from '#shared/base/random.ts'
import { flipFileBit } from '../damage.ts'
import { entry } from '../samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const SECTOR = 512
const SMALL: SegmentOptions = { segmentBytes: 4 * SECTOR, hasRoom: () => true }

/** A record of one entry with this many letters. */
function record(index: number, letters: number): LogRecord {
  const hardState = { term: 1, vote: 1, commit: index - 1 }
  return { hardState, entries: [entry(index, 1, 'x'.repeat(letters))] }
}

async function create(dir: string, options = SMALL): Promise<LogSegments> {
  const segments = await LogSegments.create(new SegmentDirectory(dir), options, 1)
  onTestFinished(() => segments.close())
  return segments
}

/** The indexes and sizes of the records that were read, and the log for further writes. */
async function open(
  dir: string,
  first = 1,
): Promise<{ readonly read: readonly string[]; readonly segments: LogSegments }> {
  const read: string[] = []
  const segments = await LogSegments.open(new SegmentDirectory(dir), SMALL, {
    first,
    onRecord: ({ entries }) => read.push(...entries.map((e) => `${e.index}:${e.data.length}`)),
  })
  onTestFinished(() => segments.close())
  return { read, segments }
}

async function readingOf(dir: string, first = 1): Promise<readonly string[] | 'damaged'> {
  try {
    const { read, segments } = await open(dir, first)
    await segments.close()
    return read
  } catch (error) {
    if (isRaftwayError(error, 'STORAGE_CORRUPT')) return 'damaged'
    throw error
  }
}

function fileOf(dir: string, number: number): string {
  return join(dir, `${String(number).padStart(10, '0')}.segment`)
}

/** Twenty records in several segments. The last one covers more than one sector. */
async function sample(): Promise<{
  readonly dir: string
  readonly written: readonly string[]
  /** The number of the last file that contains a record. */
  readonly last: number
}> {
  const dir = temporaryFolder()
  const segments = await create(dir)
  const written: string[] = []
  for (let index = 1; index <= 20; index++) {
    const letters = index === 20 ? 3 * SECTOR : (index * 97) % 900
    await segments.append(record(index, letters))
    written.push(`${index}:${letters}`)
  }
  const last = segments.neededAfter(20)
  await segments.close()
  return { dir, written, last }
}

test('records fill one file after another, and are read in order', async () => {
  const { dir, written } = await sample()
  const numbers = await new SegmentDirectory(dir).numbers()
  expect(numbers.length).toBeGreaterThan(4)
  const { read, segments } = await open(dir)
  expect(read).toEqual(written)
  await segments.append(record(21, 7))
  await segments.close()
  expect(await readingOf(dir)).toEqual([...written, '21:7'])
})

test('an entry that is larger than a segment gets its own file', async () => {
  const dir = temporaryFolder()
  const segments = await create(dir)
  for (const [index, letters] of [
    [1, 5],
    [2, 100_000],
    [3, 5],
  ] as const)
    await segments.append(record(index, letters))
  expect((await stat(fileOf(dir, 2))).size).toBeGreaterThan(100_000)
  await segments.close()
  expect(await readingOf(dir)).toEqual(['1:5', '2:100000', '3:5'])
})

test('on a nearly full disk no space is allocated in advance', async () => {
  const dir = temporaryFolder()
  const room = { has: false }
  const segments = await create(dir, { ...SMALL, hasRoom: () => room.has })
  await segments.append(record(1, 1_500))
  expect(await new SegmentDirectory(dir).numbers()).toEqual([1])
  expect((await stat(fileOf(dir, 1))).size).toBeLessThan(SMALL.segmentBytes)
  room.has = true
  await segments.append(record(2, 1_500))
  expect((await stat(fileOf(dir, 2))).size).toBe(SMALL.segmentBytes)
  await segments.close()
  expect(await readingOf(dir)).toEqual(['1:1500', '2:1500'])
})

test('compaction deletes whole files, and never the one with the hard state', async () => {
  const { dir, written } = await sample()
  const { segments } = await open(dir)
  const files = new SegmentDirectory(dir)
  const needed = segments.neededAfter(10)
  segments.forgetBefore(needed)
  await segments.close()
  expect((await files.numbers())[0]).toBe(needed)
  const read = await readingOf(dir, needed)
  expect(read).toEqual(written.slice(-read.length))
  expect(read.length).toBeGreaterThanOrEqual(10)
  const again = await open(dir, needed)
  expect(again.segments.neededAfter(20)).toBe((await files.numbers()).at(-1))
})

test('files before the first valid segment are deleted', async () => {
  const { dir } = await sample()
  const { segments } = await open(dir)
  const first = await segments.emptySegment()
  await segments.close()
  expect(await readingOf(dir, first)).toEqual([])
  expect(await new SegmentDirectory(dir).numbers()).toEqual([first])
})

test('a missing file is detected, at the start and in the middle', async () => {
  const { dir } = await sample()
  for (const number of [1, 3]) {
    const copy = temporaryFolder()
    await cp(dir, copy, { recursive: true })
    await rm(fileOf(copy, number))
    await expect(open(copy)).rejects.toMatchObject({
      code: 'STORAGE_CORRUPT',
      message: expect.stringMatching(new RegExp(`segment ${number} of the log in .* is missing`)),
    })
  }
})

test('an incomplete last record is removed, whichever of its sectors are missing, and nothing else', async () => {
  const { dir, written, last: number } = await sample()
  const random = new Random(11)
  const whole = await readFile(fileOf(dir, number))
  const end = whole.findLastIndex((byte) => byte !== 0) + 1
  const sectors = Math.ceil(end / SECTOR)
  expect(sectors).toBeGreaterThan(3)
  for (let round = 0; round < 60; round++) {
    const copy = temporaryFolder()
    await cp(dir, copy, { recursive: true })
    const torn = Buffer.from(whole)
    const lost = new Set([random.below(sectors)])
    for (let at = 0; at < sectors; at++) if (random.below(2) === 0) lost.add(at)
    for (const at of lost) torn.fill(0, at * SECTOR, (at + 1) * SECTOR)
    await writeFile(fileOf(copy, number), torn)
    const { read, segments } = await open(copy)
    expect(read).toEqual(written.slice(0, -1))
    // The next record contains none of its remains.
    await segments.append(record(20, 1))
    await segments.close()
    expect(await readingOf(copy)).toEqual([...written.slice(0, -1), '20:1'])
  }
})

test('missing sectors anywhere else are damage', async () => {
  const { dir, last } = await sample()
  for (let number = 1; number < last; number++) {
    const whole = await readFile(fileOf(dir, number))
    const sectors = Math.ceil(whole.findLastIndex((byte) => byte !== 0) / SECTOR)
    for (let at = 0; at < sectors; at++) {
      const copy = temporaryFolder()
      await cp(dir, copy, { recursive: true })
      await writeFile(
        fileOf(copy, number),
        Buffer.from(whole).fill(0, at * SECTOR, (at + 1) * SECTOR),
      )
      expect({ number, at, reading: await readingOf(copy) }).toEqual({
        number,
        at,
        reading: 'damaged',
      })
    }
  }
})

test('a missing sector in the last file is damage if a complete record follows', async () => {
  const dir = temporaryFolder()
  const segments = await create(dir, { ...SMALL, segmentBytes: 64 * SECTOR })
  for (let index = 1; index <= 10; index++) await segments.append(record(index, 2 * SECTOR))
  await segments.close()
  const whole = await readFile(fileOf(dir, 1))
  for (const at of [0, 1, 7, 16]) {
    const hole = Buffer.from(whole).fill(0, at * SECTOR, (at + 1) * SECTOR)
    await writeFile(fileOf(dir, 1), hole)
    expect({ at, reading: await readingOf(dir) }).toEqual({ at, reading: 'damaged' })
  }
})

test('a flipped bit anywhere is found, or is in data that is never read', async () => {
  const { dir, written, last } = await sample()
  const random = new Random(5)
  const found = { damaged: 0, harmless: 0 }
  for (let round = 0; round < 300; round++) {
    const number = 1 + random.below(last)
    const file = fileOf(dir, number)
    const place = [random.below((await stat(file)).size), random.below(8)] as const
    await flipFileBit(file, ...place)
    const { segments } = await open(dir).catch(() => ({ segments: null }))
    await segments?.close()
    if (segments === null) {
      found.damaged++
      await flipFileBit(file, ...place)
    } else found.harmless++
    expect({ place, number, reading: await readingOf(dir) }).toEqual({
      place,
      number,
      reading: written,
    })
  }
  expect(found.damaged).toBeGreaterThan(200)
})
