// Goal: a flipped bit in stored data is never mistaken for real content. It is found when it is read, or it is never read. Method:
// every kind of record, and files at random places. The whole content is compared.
import { cp, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openStoreIn } from '#control-plane/storage/open-store.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { SILENT } from '#shared/base/logger.ts'
import { Random } from '#shared/base/random.ts'
import { api, del, put, upstream, write } from '../state-machine/samples.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { SMALL_SEGMENTS } from '../../nodes/segments.ts'
import { filesOf, flipFileBit, flipStoredBit, storedKeys } from './damage.ts'
import { Applying, bootstrapped, logText, segmentsOf } from './samples.ts'

/** Everything that can be read from a store, as text. Throws STORAGE_CORRUPT if any of it is damaged. */
async function contentOf(dir: string): Promise<string> {
  const store = await openStoreIn(dir, SILENT, undefined, SMALL_SEGMENTS)
  try {
    const { restored, identity, nodeId } = store
    const log = [store.log.initialState(), logText(store), store.log.firstIndex()]
    const history = await store.past.history({
      after: restored.compactedRevision,
      upTo: 99,
      limit: 99,
    })
    const snapshot = await store.openSnapshot()
    let bytes = 0
    for await (const chunk of snapshot.chunks()) bytes += chunk.length
    await snapshot.close()
    const note = await store.notes.get('note')
    return JSON.stringify({ restored, identity, nodeId, log, history, bytes, note })
  } finally {
    await store.close()
  }
}

/** The content, a mark that it is damaged, or any other error. */
async function readingOf(dir: string): Promise<string> {
  try {
    return await contentOf(dir)
  } catch (error) {
    return isRaftwayError(error, 'STORAGE_CORRUPT') ? 'damaged' : describeError(error)
  }
}

async function sample(): Promise<string> {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const applying = new Applying(store)
  for (let n = 0; n < 10; n++) {
    await applying.apply(
      write([put(upstream(`u${n}`)), put(api(`a${n}`, `u${n}`))], { key: `k${n}` }),
    )
  }
  await applying.apply(write([del('Api', 'a3')]))
  await store.compactHistory(2)
  await store.compactLog(4)
  await store.notes.put('note', { promised: true })
  await store.close()
  return dir
}

/** The common prefix of the keys of one kind of record. */
function kindOf(key: Buffer): string {
  if (key[0] === 0x73) return `s${String.fromCharCode(key[5] ?? 0)}`
  return key[0] === 0x6d ? key.toString() : String.fromCharCode(key[0] ?? 0)
}

test('a flipped bit in a record of any kind is found', async () => {
  const dir = await sample()
  const byKind = new Map<string, Buffer>()
  for (const key of await storedKeys(join(dir, 'db'))) byKind.set(kindOf(key), key)
  expect([...byKind.keys()].toSorted()).toEqual(
    expect.arrayContaining(['midentity', 'mlog-start', 'mnode-id']),
  )
  expect([...byKind.keys()]).toEqual(expect.arrayContaining(['h', 'sa', 'sd', 'sk', 'sp']))
  const found: Record<string, string> = {}
  for (const [kind, key] of byKind) {
    for (const bit of [0, 33, 1_000]) {
      const copy = temporaryFolder()
      await cp(dir, copy, { recursive: true })
      await flipStoredBit(join(copy, 'db'), key, bit)
      found[`${kind} ${bit}`] = await readingOf(copy)
    }
  }
  expect(Object.entries(found).filter(([, reading]) => reading !== 'damaged')).toEqual([])
})

test('a flipped bit anywhere in the files of database and log has no effect, or is found', async () => {
  const dir = await sample()
  const expected = await contentOf(dir)
  const seed = 7
  const random = new Random(seed)
  const database = await filesOf(join(dir, 'db'), /^(\d+\.(ldb|log)|MANIFEST-\d+|CURRENT)$/)
  const files = [...database, ...(await segmentsOf(dir))]
  const wrong: unknown[] = []
  let damaged = 0
  for (let round = 0; round < 200; round++) {
    const copy = temporaryFolder()
    await cp(dir, copy, { recursive: true })
    const file = files[random.below(files.length)] ?? ''
    const { size } = await stat(file)
    if (size === 0) continue
    const [offset, bit] = [random.below(size), random.below(8)]
    await flipFileBit(file.replace(dir, copy), offset, bit)
    const reading = await readingOf(copy)
    if (reading === 'damaged') damaged++
    // The result is neither the written content nor a report of damage.
    else if (reading !== expected) wrong.push({ round, file, offset, bit, reading })
  }
  expect({ seed, wrong }).toEqual({ seed, wrong: [] })
  expect(damaged).toBeGreaterThan(100)
})
