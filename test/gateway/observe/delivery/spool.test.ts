// Goal: batches survive crashes, in order, within their space. Method: real files, which the test damages.
import { readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { DiskSpace } from '#gateway/observe/delivery/disk-space.ts'
import { Spool } from '#gateway/observe/delivery/spool.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { batchOf } from './batches.ts'

let root: string
let directory: string
let dropped: number
const space = new DiskSpace(1_000_000)

beforeEach(() => {
  root = temporaryFolder()
  directory = join(root, 'records', 'nodes')
  dropped = 0
})

async function opened(within = space, name = directory): Promise<Spool> {
  const onDropped = (records: number): void => void (dropped += records)
  const spool = new Spool({ directory: name, space: within, segmentBytes: 1_000, onDropped })
  await spool.open()
  return spool
}

/** Opens the spool of a process that has just crashed. */
async function filled(...ids: readonly string[]): Promise<void> {
  const spool = await opened(new DiskSpace(1_000_000))
  for (const id of ids) await spool.append(batchOf(id))
  await spool.close()
}

/** Removes all batches. Returns their ids. */
async function drained(spool: Spool): Promise<readonly string[]> {
  const ids: string[] = []
  for (let found = await spool.peek(); found !== null; found = await spool.peek()) {
    const [batch] = found
    expect(batch).toEqual({ ...batchOf(batch.id), sentTo: batch.sentTo })
    ids.push(batch.id)
    await spool.remove(batch.id)
  }
  return ids
}

const MANY = Array.from({ length: 40 }, (_, at) => `batch-${at}`)

test('the next process finds all batches in order, and delivered ones are gone from the disk', async () => {
  await filled(...MANY)
  const spool = await opened()
  expect(spool.records).toBe(400)
  await spool.append(batchOf('last'))
  expect(await drained(spool)).toEqual([...MANY, 'last'])
  expect(spool).toMatchObject({ records: 0, bytes: 0, isEmpty: true })
  expect((await readdir(directory)).filter((name) => name.endsWith('.batches'))).toEqual([])
  await spool.close()
})

test('the next process resumes after the last delivered batch, and knows which destination may already have the next one', async () => {
  await filled('a', 'b', 'c')
  const before = await opened()
  await before.peek()
  await before.remove('a')
  await before.peek()
  await before.noteSentTo(['n1', 'n2'])
  await before.close()
  const after = await opened()
  expect(await after.peek()).toEqual([{ ...batchOf('b'), sentTo: ['n1', 'n2'] }])
  await after.remove('b')
  expect(await after.peek()).toEqual([batchOf('c')])
  await after.close()
})

test('only the user of the gateway can read the records', async () => {
  await filled('a')
  const [name = ''] = await readdir(directory)
  expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600)
  expect((await stat(directory)).mode & 0o777).toBe(0o700)
})

test('a crash in the middle of a write loses only that batch', async () => {
  await filled('a', 'b', 'c')
  const [name = ''] = await readdir(directory)
  const path = join(directory, name)
  const { size } = await stat(path)
  for (const cut of [1, 60, 100]) {
    await truncate(path, size - cut)
    const spool = await opened()
    await spool.append(batchOf('d'))
    expect(await drained(spool)).toEqual(['a', 'b', 'd'])
    await spool.close()
    await rm(directory, { recursive: true })
    await filled('a', 'b', 'c')
  }
})

test('a power failure that leaves zeros at the end loses only what was not written', async () => {
  await filled('a', 'b')
  const [name = ''] = await readdir(directory)
  const path = join(directory, name)
  await writeFile(path, Buffer.concat([await readFile(path), Buffer.alloc(500)]))
  const spool = await opened()
  expect(await drained(spool)).toEqual(['a', 'b'])
  await spool.close()
})

test('a damaged batch is left out and counted', async () => {
  await filled('a', 'b', 'c')
  const [name = ''] = await readdir(directory)
  const path = join(directory, name)
  const bytes = await readFile(path)
  bytes[bytes.indexOf('bbbb')] = 0
  await writeFile(path, bytes)
  const spool = await opened()
  expect(await drained(spool)).toEqual(['a', 'c'])
  expect(dropped).toBe(10)
  await spool.close()
})

test('when the space is used up, the destination that uses most of it loses its oldest batches', async () => {
  const small = new DiskSpace(5_000)
  const [large, other] = [await opened(small), await opened(small, join(root, 'records', 'other'))]
  await other.append(batchOf('small'))
  for (const id of MANY) await large.append(batchOf(id))
  expect(large.bytes + other.bytes).toBeLessThanOrEqual(5_000)
  const left = await drained(large)
  expect(left).toEqual(MANY.slice(-left.length))
  expect(left.length).toBeGreaterThan(20)
  expect(dropped).toBe(10 * (MANY.length - left.length))
  expect(await drained(other)).toEqual(['small'])
  await Promise.all([large.close(), other.close()])
})

test('a batch that never fits is refused', async () => {
  const spool = await opened(new DiskSpace(0))
  expect(await spool.append(batchOf('a'))).toBe(false)
  await spool.close()
})

test.each([4, 6, 8, 9, 11, 15])(
  'a flipped bit in byte %i of a head loses only that batch',
  async (byte) => {
    await filled('a', 'b', 'c')
    const [name = ''] = await readdir(directory)
    const path = join(directory, name)
    const bytes = await readFile(path)
    const at = bytes.length / 3 + byte
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
    await writeFile(path, bytes)
    const spool = await opened()
    expect(await drained(spool)).toEqual(['a', 'c'])
    expect(dropped).toBeGreaterThanOrEqual(10)
    await spool.close()
  },
)

test('the position that an earlier process has reached never skips new batches', async () => {
  await filled('a', 'b', 'c')
  const first = await opened()
  await drained(first)
  await first.close()
  await filled('d', 'e', 'f')
  const spool = await opened()
  expect(await drained(spool)).toEqual(['d', 'e', 'f'])
  await spool.close()
})

test('a damaged position repeats batches instead of skipping them', async () => {
  await filled('a', 'b', 'c')
  const first = await opened()
  await first.peek()
  await first.remove('a')
  await first.close()
  const path = join(directory, 'delivered.json')
  await writeFile(path, (await readFile(path, 'utf8')).replace('"at":1', '"at":3'))
  const spool = await opened()
  expect(await drained(spool)).toEqual(['a', 'b', 'c'])
  await spool.close()
})
