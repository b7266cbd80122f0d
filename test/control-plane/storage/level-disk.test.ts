// @module-tag slow
import { readdirSync, statSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Write, WriteJob } from '#control-plane/storage/disk.ts'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { metaKey } from '#control-plane/storage/keys.ts'
import { syncIfThere } from '#control-plane/storage/log/wal-sync.ts'
import { temporaryFolder } from '../../kit/folders.ts'

test('writes happen in the order of their calls, and each batch is built when its turn comes', async () => {
  const disk = await LevelDisk.open(temporaryFolder())
  const order: string[] = []
  const job = (name: string, sync: boolean) => ({
    sync,
    batch: () => {
      order.push(`make ${name}`)
      return [{ type: 'put', key: metaKey('k'), value: Buffer.from(name) }] as const
    },
    done: () => void order.push(`done ${name}`),
  })
  await Promise.all([
    disk.write(job('a', true)),
    disk.write(job('b', false)),
    disk.write(job('c', true)),
  ])
  expect(order).toEqual(['make a', 'done a', 'make b', 'done b', 'make c', 'done c'])
  expect((await disk.get(metaKey('k')))?.toString()).toBe('c')
  await disk.close()
})

test('a large batch is built in slices, and takes effect in order and at once', async () => {
  const disk = await LevelDisk.open(temporaryFolder())
  const put = (name: string): Write => ({
    type: 'put',
    key: metaKey(name),
    value: Buffer.from(name),
  })
  const batch = Array.from({ length: 10_000 }, (_, at) => put(`k${at}`))
  batch.push({ type: 'del', key: metaKey('k1') }, put('last'))
  const written = disk.write({ sync: true, batch: () => batch })
  for (let isWritten = false; !isWritten;) {
    const snapshot = disk.snapshot()
    isWritten = (await disk.get(metaKey('last'), snapshot)) !== null
    expect((await disk.get(metaKey('k0'), snapshot)) !== null).toBe(isWritten)
    await snapshot.close()
  }
  await written
  expect(await disk.get(metaKey('k1'))).toBeNull()
  expect((await disk.get(metaKey('k9999')))?.toString()).toBe('k9999')
  await disk.close()
})

test('a synchronous write makes all earlier writes durable, also when LevelDB has started a new log', async () => {
  const dir = temporaryFolder()
  const sizes = new Map<string, number>()
  const disk = await LevelDisk.open(dir, (path) => {
    // LevelDB may delete a log after it was listed. Its content is then in a durable table.
    const size = statSync(path, { throwIfNoEntry: false })?.size
    if (size !== undefined) sizes.set(path, size)
    return Promise.resolve()
  })
  const durableBytes = () => sizes.values().reduce((sum, size) => sum + size, 0)
  const put = (bytes: number): WriteJob['batch'] => {
    const write = { type: 'put', key: metaKey('k'), value: Buffer.alloc(bytes, 1) } as const
    return () => [write]
  }
  // These writes almost fill the memory buffer of LevelDB. The next one makes it start a new log.
  for (let n = 0; n < 4; n++) await disk.write({ sync: false, batch: put(1024 * 1024) })
  await disk.write({ sync: true, batch: put(100) })
  expect(durableBytes()).toBeGreaterThanOrEqual(4 * 1024 * 1024)
  await disk.write({ sync: false, batch: put(1_000) })
  const before = durableBytes()
  await disk.write({ sync: true, batch: put(100) })
  expect(durableBytes()).toBeGreaterThanOrEqual(before + 1_000)
  await disk.close()
})

test('a log that LevelDB deletes after it was listed does not fail a synchronous write', async () => {
  const dir = temporaryFolder()
  const gone: string[] = []
  const disk = await LevelDisk.open(dir, async (path) => {
    // LevelDB no longer uses a file with this name.
    if (path.endsWith('/000001.log')) {
      await rm(path)
      gone.push(path)
    }
    await syncIfThere(path)
  })
  await writeFile(join(dir, '000001.log'), '')
  const write = { type: 'put', key: metaKey('k'), value: Buffer.from('v') } as const
  await disk.write({ sync: true, batch: () => [write] })
  expect(gone).toHaveLength(1)
  expect((await disk.get(metaKey('k')))?.toString()).toBe('v')
  await disk.close()
})

test('a real database accepts more data than its write buffer holds', async () => {
  const dir = temporaryFolder()
  const disk = await LevelDisk.open(dir)
  for (let n = 0; n < 40; n++) {
    const value = Buffer.alloc(1024 * 1024, n)
    const write = { type: 'put', key: metaKey(`k${n}`), value } as const
    await disk.write({ sync: n % 3 === 0, batch: () => [write] })
  }
  await disk.close()
  const reopened = await LevelDisk.open(dir)
  expect((await reopened.get(metaKey('k39')))?.[7]).toBe(39)
  await reopened.close()
})

test('the memory buffer is written into a table only when it is large enough, and only once', async () => {
  const dir = temporaryFolder()
  const disk = await LevelDisk.open(dir)
  const tables = () => readdirSync(dir).filter((name) => name.endsWith('.ldb')).length
  const write = async (name: string, bytes: number): Promise<void> => {
    const put = { type: 'put', key: metaKey(name), value: Buffer.alloc(bytes, name) } as const
    await disk.write({ sync: false, batch: () => [put] })
    await disk.emptyBuffer()
  }
  await write('little', 1_000)
  expect(tables()).toBe(0)
  await write('much', 1024 * 1024)
  expect(tables()).toBe(1)
  await write('little more', 1_000)
  expect(tables()).toBe(1)
  expect((await disk.get(metaKey('much')))?.length).toBe(1024 * 1024)
  expect((await disk.get(metaKey('little more')))?.length).toBe(1_000)
  await disk.close()
})
