import { expect, test } from 'vitest'
import { CacheFiles, createFileStorage } from '#extensions/cache/plugin/store/cache-files.ts'
import { makeCacheMemory } from '#extensions/cache/plugin/store/cache-memory.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { normalizedMs } from '#test/processor-time.ts'
import { fillTable } from '../store/support.ts'

const MIB = 1_048_576

test('a large file that evicts thousands of small ones does not block its worker', () => {
  const storage = createFileStorage(temporaryFolder(), 3 * MIB)!
  let nowMs = 0
  const memory = makeCacheMemory(MIB, [1, 2], storage)
  const files = new CacheFiles(memory, storage, { worker: 0, nowMs: () => ++nowMs })
  fillTable(storage.table)
  files.drop(65_536 + 1)
  const before = process.threadCpuUsage()
  const writer = files.create(MIB)
  const { user, system } = process.threadCpuUsage(before)
  writer?.discard()
  expect(writer).not.toBeNull()
  expect(normalizedMs((user + system) / 1_000)).toBeLessThan(500)
})
