import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { putMeta } from '#control-plane/storage/meta.ts'
import { openStoreIn } from '#control-plane/storage/open-store.ts'
import { readWriter } from '#control-plane/storage/log/written-by.ts'
import { SILENT } from '#shared/base/logger.ts'
import { VERSION } from '#shared/base/version.ts'
import { bootstrapped } from '../samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

const EVERYTHING = { gte: Buffer.alloc(0), lt: Buffer.of(255) }

async function contents(disk: LevelDisk): Promise<string[]> {
  const items: string[] = []
  for await (const page of disk.pages(EVERYTHING)) {
    for (const [key, value] of page) items.push(`${key.toString('hex')}=${value.toString('hex')}`)
  }
  return items
}

test('a store names the version that wrote it last', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.close()
  const disk = await LevelDisk.open(join(dir, 'db'))
  expect(await readWriter(disk)).toEqual({ version: VERSION, format: 1 })
  await disk.close()
})

test('a store in the format of a later version is refused before any change', async () => {
  const dir = temporaryFolder()
  const path = join(dir, 'db')
  await mkdir(path)
  const other = await LevelDisk.open(path)
  // A generation that this version would mistake for the remains of a crash, and delete.
  const staged = {
    type: 'put',
    key: Buffer.from('s\0\0\0\x09a'),
    value: Buffer.from('x'),
  } as const
  const writer = putMeta('written-by', { version: '99.0.0', format: 2 })
  await other.write({ sync: true, batch: () => [writer, staged] })
  const before = await contents(other)
  await other.close()

  const refused = await openStoreIn(dir, SILENT).catch((error: unknown) => error)
  expect(refused).toMatchObject({ code: 'VERSION_TOO_OLD' })
  expect(String(refused)).toMatch(/written by raftway 99\.0\.0 in format 2.*start the newer one/)
  const after = await LevelDisk.open(path)
  expect(await contents(after)).toEqual(before)
  await after.close()
})
