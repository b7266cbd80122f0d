// @module-tag slow
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import {
  CacheFiles,
  clearFiles,
  createFileStorage,
} from '#extensions/cache/plugin/store/cache-files.ts'
import { makeCacheMemory } from '#extensions/cache/plugin/store/cache-memory.ts'
import { releaseCache } from '#extensions/cache/plugin/service.ts'
import { until } from '../support.ts'
import { fillTable } from './support.ts'

const MIB = 1_048_576

let dataDir: string

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'raftway-'))
  return () => rm(dataDir, { recursive: true, force: true, maxRetries: 3 })
})

/** The files of two workers, with a limit of 3 MiB. */
function bench() {
  let nowMs = 0
  const files = createFileStorage(dataDir, 3 * MIB)!
  const memory = makeCacheMemory(MIB, [1, 2], files)
  const ofWorker = (worker: number) =>
    new CacheFiles(memory, files, { worker, nowMs: () => ++nowMs })
  return { memory, files: [ofWorker(0), ofWorker(1)] as const }
}

async function store(
  files: CacheFiles,
  text: string,
  length: number | null = MIB,
): Promise<number | null> {
  const writer = files.create(length)
  if (writer === null) return null
  writer.write(Buffer.alloc(MIB, text), () => {})
  return new Promise((resolve) => {
    writer.finish((isStored) => resolve(isStored ? writer.number : null))
  })
}

test('during a reload, a process never reads a file of the other one', async () => {
  const [[old], [next]] = [bench().files, bench().files]
  const number = (await store(old, 'a'))!
  await clearFiles(dataDir)
  expect(await store(next, 'b')).toBe(number)
  await expect(readFile(old.pathOf(number)).then(() => 'read')).rejects.toThrow('ENOENT')
})

test('a file is available to all workers until it is dropped', async () => {
  const { files } = bench()
  const [one, two] = files
  const number = (await store(one, 'a'))!
  expect(two.use(number)).toBe(MIB)
  expect(await readFile(two.pathOf(number), 'latin1')).toBe('a'.repeat(MIB))
  two.drop(number)
  expect([one.use(number), two.use(number)]).toEqual([null, null])
  await until(async () => (await readdir(join(dataDir, 'cache'))).length === 0)
})

test('the least recently used file is evicted, and an oversized one is rejected', async () => {
  const { files } = bench()
  const [one, two] = files
  const numbers = [await store(one, 'a'), await store(two, 'b'), await store(one, 'c', null)]
  two.use(numbers[0]!)
  const last = await store(two, 'd')
  expect([...numbers, last].map((number) => one.use(number!))).toEqual([MIB, null, MIB, MIB])
  expect(one.create(4 * MIB)).toBeNull()
  expect(one.use(last!)).toBe(MIB)
})

test('when a worker dies in the middle of a file, its space is freed', async () => {
  const { files, memory } = bench()
  const [one, two] = files
  one.create(3 * MIB)
  expect(two.create(MIB)).toBeNull()
  releaseCache(memory, 0)
  expect(await store(two, 'a', 3 * MIB)).not.toBeNull()
})

test('files left by an earlier process are removed', async () => {
  const { files } = bench()
  await store(files[0], 'a')
  await writeFile(join(dataDir, 'other'), 'x')
  await clearFiles(dataDir)
  expect(await readdir(dataDir)).toEqual(['other'])
})

test('a failing disk blocks no request', async () => {
  const { files } = bench()
  const [one] = files
  const before = one.create(MIB)!
  before.discard()
  const next = one.pathOf(before.number + 1)
  await writeFile(next, 'in the way')
  const writer = one.create(null)!
  expect(writer.path).toBe(next)
  await new Promise<void>((resolve) => {
    expect(writer.write(Buffer.alloc(2 * MIB), resolve)).toBe(false)
  })
  expect(writer.isGood).toBe(false)
})

test('a full table evicts a file for a new one', async () => {
  const { memory, files } = bench()
  fillTable(memory.files!.table)
  expect(await store(files[0], 'a')).not.toBeNull()
})

test('hundreds of files are evicted, oldest first, and all are deleted from disk', async () => {
  const { files } = bench()
  const [one] = files
  const numbers: number[] = []
  for (let count = 0; count < 300; count++) {
    const writer = one.create(MIB / 128)!
    writer.write(Buffer.alloc(MIB / 128), () => {})
    await new Promise((resolve) => writer.finish(resolve))
    numbers.push(writer.number)
  }
  for (const number of numbers.toReversed()) one.use(number)
  expect(await store(one, 'a', 2 * MIB)).not.toBeNull()
  expect(numbers.filter((number) => one.use(number) !== null)).toEqual(numbers.slice(0, 128))
  await until(async () => (await readdir(join(dataDir, 'cache'))).length === 129)
})
