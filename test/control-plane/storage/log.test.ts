import { readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../kit/folders.ts'
import {
  bootstrapped,
  CONF_STATE,
  crashCopy,
  entriesBetween,
  entry,
  logText,
  MEMBERS,
  openStore,
  segmentsOf,
} from './samples.ts'
import type { NodeStore } from '#control-plane/storage/node-store.ts'
import { openStoreIn } from '#control-plane/storage/open-store.ts'
import { SILENT } from '#shared/base/logger.ts'

test('a new store has a permanent node id and nothing else', async () => {
  const dir = temporaryFolder()
  const store = await openStore(dir)
  expect(store.nodeId).toBeGreaterThan(0)
  expect(store.nodeId).toBeLessThan(2 ** 48)
  expect([store.identity, store.log.firstIndex(), store.log.lastIndex()]).toEqual([null, 1, 0])
  expect(store.log.snapshot()).toBeNull()
  expect(store.restored).toMatchObject({
    appliedIndex: 0,
    revision: 0,
    definitions: [],
    members: [],
  })
  await store.close()
  expect((await openStore(dir)).nodeId).toBe(store.nodeId)
  expect((await openStore(temporaryFolder())).nodeId).not.toBe(store.nodeId)
})

test('only one process can open a store', async () => {
  const dir = temporaryFolder()
  await openStore(dir)
  await expect(openStoreIn(dir, SILENT)).rejects.toMatchObject({ code: 'DATA_DIRECTORY_IN_USE' })
})

test('identity and notes survive a restart', async () => {
  const dir = temporaryFolder()
  const store = await openStore(dir)
  const identity = { clusterId: 'c', nodeId: store.nodeId }
  await store.saveIdentity(identity)
  await store.notes.put('promise', { to: 'n1' })
  await store.notes.put('promise', { to: 'n2' })
  const reopened = await openStore(await crashCopy(dir))
  expect(reopened.identity).toEqual(identity)
  expect(await reopened.notes.get('promise')).toEqual({ to: 'n2' })
  expect(await reopened.notes.get('other')).toBeNull()
  await expect(store.saveIdentity({ clusterId: 'd', nodeId: 1 })).rejects.toThrow(/for good/)
})

test('a founder starts with a snapshot at index 1, before and after a restart', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const check = (each: NodeStore) => {
    expect([each.log.firstIndex(), each.log.lastIndex(), each.log.term(1)]).toEqual([2, 1, 1])
    expect(each.log.initialState()).toEqual({
      hardState: { term: 1, vote: 0, commit: 1 },
      confState: CONF_STATE,
    })
    expect(each.log.snapshot()).toEqual({ index: 1, term: 1, confState: CONF_STATE })
    expect(each.restored).toMatchObject({
      appliedIndex: 1,
      appliedTerm: 1,
      members: MEMBERS,
      revision: 0,
    })
    expect(each.identity).toEqual({ clusterId: 'c', nodeId: each.nodeId })
  }
  check(store)
  check(await openStore(await crashCopy(dir)))
})

test('entries are in memory once `persist` has resolved, and survive a crash', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const hardState = { term: 2, vote: 3, commit: 1 }
  const persisted = store.persist({ entries: entriesBetween(2, 4, 2), hardState })
  expect(store.log.lastIndex()).toBe(1)
  await persisted
  expect(store.log.lastIndex()).toBe(4)
  const reopened = await openStore(await crashCopy(dir))
  expect(logText(reopened)).toEqual(['2/2/entry 2', '3/2/entry 3', '4/2/entry 4'])
  expect(reopened.log.initialState().hardState).toEqual(hardState)
})

test('every type of entry keeps its type and data', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const entries = (['normal', 'conf-change', 'conf-change-v2'] as const).map((type, i) => {
    return { ...entry(2 + i), type, data: Uint8Array.of(0, i, 255) }
  })
  await store.persist({ entries, hardState: null })
  const reopened = await openStore(await crashCopy(dir))
  const read = reopened.log.entries(2, 5, Infinity)
  expect(Array.isArray(read) && read.map(({ type, data }) => [type, [...data]])).toEqual([
    ['normal', [0, 0, 255]],
    ['conf-change', [0, 1, 255]],
    ['conf-change-v2', [0, 2, 255]],
  ])
})

test('overwriting the middle of the log removes the later entries, in memory and on disk', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: entriesBetween(2, 9), hardState: null })
  await store.persist({ entries: entriesBetween(4, 5, 3), hardState: null })
  const expected = ['2/1/entry 2', '3/1/entry 3', '4/3/entry 4', '5/3/entry 5']
  expect(logText(store)).toEqual(expected)
  expect(logText(await openStore(await crashCopy(dir)))).toEqual(expected)
})

test('a gap in the log is an assertion error', async () => {
  const store = await bootstrapped(temporaryFolder())
  await expect(store.persist({ entries: [entry(3)], hardState: null })).rejects.toThrow(/no gaps/)
  await store.persist({ entries: [entry(2)], hardState: null })
})

test('the log is compacted at most up to the index that is applied on disk', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: entriesBetween(2, 9), hardState: null })
  const confState = { ...CONF_STATE, voters: [1, 2] }
  await store.apply({ appliedIndex: 6, appliedTerm: 1, confState, records: [] })
  await store.compactLog(4)
  expect([store.log.firstIndex(), store.log.term(4)]).toEqual([5, 1])
  await store.compactLog(99)
  expect([store.log.firstIndex(), store.log.lastIndex()]).toEqual([7, 9])
  await store.compactLog(3)
  const reopened = await openStore(await crashCopy(dir))
  expect(logText(reopened)).toEqual(['7/1/entry 7', '8/1/entry 8', '9/1/entry 9'])
  expect(reopened.log.initialState().confState).toEqual(confState)
  expect(reopened.log.snapshot()).toEqual({ index: 6, term: 1, confState })
  // The stored commit index was never above 1. But applied entries are committed.
  expect(reopened.log.initialState().hardState.commit).toBe(6)
})

test.each([
  ['the last batch', 'last-entry'],
  ['a batch in the middle', 'entry 3'],
])('a bit flip in %s of the log is detected and located', async (_, text) => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: [entry(2), entry(3)], hardState: null })
  await store.persist({ entries: [entry(4), entry(5, 1, 'last-entry')], hardState: null })
  const copy = await crashCopy(dir)
  expect(await flip(await segmentsOf(copy), text)).toBe(1)
  await expect(openStoreIn(copy, SILENT)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringMatching(/segment 1 of the log in .* is damaged at byte \d+/),
  })
})

test('a write that a crash interrupted was never acknowledged, and is removed permanently', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: [entry(2)], hardState: null })
  const before = await contentOf(dir)
  await store.persist({ entries: [entry(3, 1, 'long'.repeat(1_000))], hardState: null })
  const copy = await crashCopy(dir)
  const [segment = ''] = await segmentsOf(copy)
  const bytes = await readFile(segment)
  // One sector in the middle was not written, but later ones were.
  const sector = 512 * Math.ceil((before.length + 1_000) / 512)
  await writeFile(segment, bytes.fill(0, sector, sector + 512))
  const reopened = await openStore(copy)
  expect(logText(reopened)).toEqual(['2/1/entry 2'])
  expect(await contentOf(copy)).toEqual(before)
  await reopened.persist({ entries: [entry(3, 2)], hardState: null })
  expect(logText(await openStore(await crashCopy(copy)))).toEqual(['2/1/entry 2', '3/2/entry 3'])
})

test('a log without its committed entries is refused', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: [entry(2)], hardState: { term: 1, vote: 1, commit: 1 } })
  await store.persist({ entries: [], hardState: { term: 1, vote: 1, commit: 9 } })
  const copy = await crashCopy(dir)
  await expect(openStoreIn(copy, SILENT)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringMatching(/holds entries 2 to 2, but 1 is applied and 9 committed/),
  })
})

/** The first segment without the zeros at its end. */
async function contentOf(dir: string): Promise<Buffer> {
  const [segment = ''] = await segmentsOf(dir)
  const bytes = await readFile(segment)
  return bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1)
}

/** Flips a bit in the middle of each occurrence of `text`. Returns the number of occurrences. */
async function flip(paths: readonly string[], text: string): Promise<number> {
  let count = 0
  for (const path of paths) {
    const bytes = await readFile(path)
    for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at + 1)) {
      bytes[at + text.length - 2] = (bytes[at + text.length - 2] ?? 0) ^ 1
      count++
    }
    await writeFile(path, bytes)
  }
  return count
}
