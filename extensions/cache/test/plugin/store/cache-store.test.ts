// @module-tag slow
import { hash } from 'node:crypto'
import { readConfigureGlobal } from 'fast-check'
import { expect, test } from 'vitest'
import { makeCacheMemory } from '#extensions/cache/plugin/store/cache-memory.ts'
import { CacheStore } from '#extensions/cache/plugin/store/cache-store.ts'
import { releaseCache } from '#extensions/cache/plugin/service.ts'

const MIB = 1_048_576

/** The value stored under a key, or null. */
function read(
  store: CacheStore,
  key: string,
): { readonly text: string; readonly body: string } | null {
  if (store.find(key) === 0) return null
  const { bodyFrom, bodyBytes, bytes, text } = store
  const body = bytes.toString('latin1', bodyFrom, bodyFrom + bodyBytes)
  store.release()
  return { text, body }
}

function put(store: CacheStore, key: string, text: string, size: number): boolean {
  return store.put(key, { text, body: [Buffer.alloc(size, text)] })
}

test('an entry is found by all workers, until it is replaced or removed', () => {
  const memory = makeCacheMemory(MIB, [1, 2])
  const [one, two] = [new CacheStore(memory, 0), new CacheStore(memory, 1)]
  expect(read(two, 'a')).toBeNull()
  put(one, 'a', 'old', 3)
  expect(read(two, 'a')).toEqual({ text: 'old', body: 'old' })
  put(two, 'a', 'new', 6)
  expect(read(one, 'a')).toEqual({ text: 'new', body: 'newnew' })
  expect(one.entries).toBe(1)
  one.remove('a')
  expect([read(one, 'a'), read(two, 'a'), two.entries]).toEqual([null, null, 0])
})

test('an entry that a worker knows is found again without its key, until it changes', () => {
  const memory = makeCacheMemory(MIB, [1, 2])
  const [one, two] = [new CacheStore(memory, 0), new CacheStore(memory, 1)]
  put(one, 'a', 'old', 3)
  const number = two.find('a')
  const { slot } = two
  two.release()
  expect(two.findAgain(slot, number)).toBe(true)
  expect(two.text).toBe('old')
  two.release()
  put(one, 'a', 'new', 3)
  expect(two.findAgain(slot, number)).toBe(false)
})

test('after any stores and drops, a key never returns an outdated value or that of another key', () => {
  const { seed = 1 } = readConfigureGlobal()
  let draws = 0
  const below = (count: number): number =>
    hash('sha256', `${seed} ${draws++}`, 'buffer').readUInt32BE() % count
  const memory = makeCacheMemory(MIB, [seed, 2])
  const stores = [0, 1, 2].map((worker) => new CacheStore(memory, worker))
  const latest = new Map<string, string>()
  let found = 0
  for (let step = 0; step < 30_000; step++) {
    const store = stores[below(3)]!
    const key = `key ${below(500)}`
    if (below(3) === 0) {
      const text = `${key} at ${step}`
      const isStored = put(store, key, text, below(10) === 0 ? below(65_536) : below(2_000))
      if (isStored) latest.set(key, text)
    } else if (below(50) === 0) {
      store.remove(key)
      latest.delete(key)
    } else {
      const entry = read(store, key)
      if (entry === null) continue
      found += 1
      const { text, body } = entry
      const isRight =
        text === latest.get(key) && body === text.repeat(body.length).slice(0, body.length)
      if (!isRight) throw new Error(`seed ${seed}, step ${step}: ${key} gave ${text}`)
    }
  }
  expect(found).toBeGreaterThan(3_000)
  expect(stores[0]!.bytesUsed).toBeLessThanOrEqual(MIB)
})

test('entries that are read stay, and unread entries are evicted first', () => {
  const store = new CacheStore(makeCacheMemory(MIB, [1, 2]), 0)
  for (let at = 0; at < 100; at++) put(store, `kept ${at}`, 'x', 1_000)
  for (let at = 0; at < 10_000; at++) {
    put(store, `new ${at}`, 'x', 1_000)
    read(store, `kept ${at % 100}`)
  }
  const kept = Array.from({ length: 100 }, (_, at) => read(store, `kept ${at}`)).filter(
    (entry) => entry !== null,
  )
  // The ring has wrapped ten times. Each time, the record at its end cannot be moved.
  expect(kept.length).toBeGreaterThanOrEqual(85)
  expect(read(store, 'new 0')).toBeNull()
  expect(read(store, 'new 9999')).not.toBeNull()
})

test('an entry is never overwritten while a worker reads it', () => {
  const memory = makeCacheMemory(MIB, [1, 2])
  const [reader, writer] = [new CacheStore(memory, 0), new CacheStore(memory, 1)]
  put(writer, 'a', 'a', 60_000)
  reader.find('a')
  const { bytes, bodyFrom, bodyBytes } = reader
  for (let at = 0; at < 40; at++) put(writer, `b ${at}`, 'b', 60_000)
  expect(bytes.toString('latin1', bodyFrom, bodyFrom + bodyBytes)).toBe('a'.repeat(60_000))
  reader.release()
  expect(put(writer, 'c', 'c', 60_000)).toBe(true)
})

test('a worker that died during a write or a read blocks no other worker', () => {
  const memory = makeCacheMemory(MIB, [1, 2])
  const [dead, other] = [new CacheStore(memory, 0), new CacheStore(memory, 1)]
  put(dead, 'a', 'a', 60_000)
  dead.find('a')
  // The lock of a writer.
  new Int32Array(memory.control)[0] = 1
  releaseCache(memory, 0)
  for (let at = 0; at < 40; at++) expect(put(other, `b ${at}`, 'b', 60_000)).toBe(true)
})
