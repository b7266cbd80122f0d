// @module-tag slow
import { expect, test } from 'vitest'
import type { AppliedRecord, IncomingSnapshot, OutgoingSnapshot } from '#control-plane/ports.ts'
import { ReplicatedState } from '#control-plane/state-machine/state.ts'
import type { NodeStore } from '#control-plane/storage/node-store.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'
import { SNAPSHOT_CHUNK_BYTES } from '#control-plane/storage/history/retention.ts'
import { api, del, put, upstream, write } from '../state-machine/samples.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import {
  Applying,
  bootstrapped,
  CONF_STATE,
  crashCopy,
  entriesBetween,
  logText,
  MEMBERS,
  openStore,
} from './samples.ts'

const HARD_STATE = { term: 5, vote: 2, commit: 3 }

async function collect(snapshot: OutgoingSnapshot): Promise<Uint8Array[]> {
  const chunks = await Array.fromAsync(snapshot.chunks())
  await snapshot.close()
  return chunks
}

async function stage(
  store: NodeStore,
  meta: OutgoingSnapshot['meta'],
  chunks: readonly Uint8Array[],
) {
  const incoming = await store.receiveSnapshot(meta)
  for (const chunk of chunks) await incoming.write(chunk)
  return incoming
}

/** A store with two revisions, applied up to index 3, and its snapshot. */
async function source(): Promise<{
  applying: Applying
  meta: OutgoingSnapshot['meta']
  chunks: Uint8Array[]
}> {
  const applying = new Applying(await bootstrapped(temporaryFolder()))
  await applying.apply(write([put(upstream('u')), put(api('a', 'u'))], { key: 'one' }))
  await applying.apply(write([del('Api', 'a'), put(api('b', 'u'))]))
  const snapshot = await applying.store.openSnapshot()
  return { applying, meta: snapshot.meta, chunks: await collect(snapshot) }
}

test('a snapshot makes another store equal, with history, keys and members', async () => {
  const { applying, meta, chunks } = await source()
  expect(meta).toEqual({ index: 3, term: 1, confState: CONF_STATE })
  const dir = temporaryFolder()
  const store = await openStore(dir)
  await store.persist({ entries: entriesBetween(1, 2, 4), hardState: null })
  const incoming = await stage(store, meta, chunks)
  await incoming.finish()
  const restored = await store.installSnapshot(incoming, HARD_STATE)
  const reopened = await openStore(await crashCopy(dir))
  for (const [each, parts] of [
    [store, restored],
    [reopened, reopened.restored],
  ] as const) {
    expect([each.log.firstIndex(), each.log.lastIndex(), each.log.term(3)]).toEqual([4, 3, 1])
    expect(each.log.initialState()).toEqual({ hardState: HARD_STATE, confState: CONF_STATE })
    expect(each.log.snapshot()).toEqual(meta)
    expect(parts).toMatchObject({ appliedIndex: 3, appliedTerm: 1, revision: 2, members: MEMBERS })
    expect(parts.hash).toBe(applying.state.hash)
    const state = ReplicatedState.restore(parts)
    expect(state.list()).toEqual(applying.state.list())
    expect(state.findResult({ key: 'one', fingerprint: 'fingerprint' })).toMatchObject({
      revision: 1,
    })
    expect(await each.past.history({ after: 0, upTo: 9, limit: 9 })).toEqual(
      await applying.store.past.history({ after: 0, upTo: 9, limit: 9 }),
    )
    expect((await each.past.readHistory({ kind: 'Api', name: 'a', limit: 9 })).length).toBe(2)
    expect(await each.past.configAt(0, state)).toEqual([])
  }
})

test('an installed snapshot replaces everything, and writes continue after it', async () => {
  const { applying, meta, chunks } = await source()
  const dir = temporaryFolder()
  const other = new Applying(await bootstrapped(dir))
  await other.apply(write([put(api('stale')), put(api('b'))]))
  const incoming = await stage(other.store, meta, chunks)
  await incoming.finish()
  const restored = await other.store.installSnapshot(incoming, HARD_STATE)
  const next = new Applying(other.store)
  expect(restored.definitions.map(({ name }) => name).toSorted()).toEqual(['b', 'u'])
  const same = write([put(api('later', 'u'))])
  await next.apply(same)
  await applying.apply(same)
  const reopened = await openStore(await crashCopy(dir))
  expect(reopened.restored.hash).toBe(applying.state.hash)
  expect(logText(reopened)).toEqual(['4/1/entry 4'])
})

test('a snapshot contains the state at one index, whatever is applied while it is sent', async () => {
  const applying = new Applying(await bootstrapped(temporaryFolder()))
  await applying.apply(write([put(api('a'))]))
  const snapshot = await applying.store.openSnapshot()
  const before = applying.state.hash
  await applying.apply(write([del('Api', 'a'), put(api('b'))]))
  await applying.store.compactHistory(2)
  const chunks = await collect(snapshot)
  const store = await openStore(temporaryFolder())
  const incoming = await stage(store, snapshot.meta, chunks)
  await incoming.finish()
  const restored = await store.installSnapshot(incoming, HARD_STATE)
  expect(restored).toMatchObject({ revision: 1, hash: before, definitions: [{ name: 'a' }] })
})

test('10,000 definitions are sent in chunks, at the speed of the receiver', async () => {
  const applying = new Applying(await bootstrapped(temporaryFolder()))
  for (let n = 0; n < 10; n++) {
    const puts = Array.from({ length: 1_000 }, (_, i) => put(api(`api-${n}-${i}`)))
    await applying.apply(write(puts))
  }
  const snapshot = await applying.store.openSnapshot()
  const store = await openStore(temporaryFolder())
  const incoming = await store.receiveSnapshot(snapshot.meta)
  const iterator = snapshot.chunks()[Symbol.asyncIterator]()
  let chunks = 0
  for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) {
    expect(next.value.length).toBeLessThanOrEqual(SNAPSHOT_CHUNK_BYTES)
    chunks++
    await incoming.write(next.value)
  }
  await snapshot.close()
  expect(chunks).toBeGreaterThan(10)
  await incoming.finish()
  const restored = await store.installSnapshot(incoming, HARD_STATE)
  expect(restored.definitions.length).toBe(10_000)
  expect(restored.hash).toBe(applying.state.hash)
})

test('a snapshot can be closed before its end', async () => {
  const { applying } = await source()
  const snapshot = await applying.store.openSnapshot()
  for await (const chunk of snapshot.chunks()) {
    expect(chunk.length).toBeGreaterThan(4)
    break
  }
  await snapshot.close()
  await applying.apply(write([put(api('c'))]))
})

test('definitions that are larger than a chunk arrive complete', async () => {
  const applying = new Applying(await bootstrapped(temporaryFolder()))
  const large = { ...api('large'), labels: { x: 'y'.repeat(3 * SNAPSHOT_CHUNK_BYTES) } }
  await applying.apply(write([put(large), put(api('small'))]))
  const snapshot = await applying.store.openSnapshot()
  const store = await openStore(temporaryFolder())
  const incoming = await stage(store, snapshot.meta, await collect(snapshot))
  await incoming.finish()
  const { definitions } = await store.installSnapshot(incoming, HARD_STATE)
  expect(definitions.find(({ name }) => name === 'large')?.labels).toEqual(large.labels)
})

test.each<[string, (chunks: Uint8Array[]) => Uint8Array[]]>([
  ['a flipped bit', ([first, ...rest]) => [flipped(first as Uint8Array), ...rest]],
  ['a chunk that is cut', ([first, ...rest]) => [(first as Uint8Array).slice(0, 3), ...rest]],
  ['a chunk too many', (chunks) => [...chunks, chunks[0] as Uint8Array]],
  ['a chunk missing', (chunks) => chunks.slice(0, -1)],
  ['no chunk at all', () => []],
])('%s is refused, and leaves nothing behind', async (_, damage) => {
  const { meta, chunks } = await source()
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const incoming = await store.receiveSnapshot(meta)
  const staged = async () => {
    for (const chunk of damage(chunks)) await incoming.write(chunk)
    await incoming.finish()
  }
  await expect(staged()).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' })
  await incoming.discard()
  await expect(store.installSnapshot(incoming, HARD_STATE)).rejects.toThrow(
    /only a finished snapshot/,
  )
  expect((await openStore(await crashCopy(dir))).restored).toMatchObject({
    appliedIndex: 1,
    revision: 0,
  })
})

test('a snapshot with another index than the leader announced is refused', async () => {
  const { meta, chunks } = await source()
  const store = await openStore(temporaryFolder())
  await expect(stage(store, { ...meta, index: 4 }, chunks)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringMatching(/has index 3/),
  })
})

test.each([
  ['half staged', 0.5, false],
  ['staged', 1, false],
  ['finished', 1, true],
])(
  'a crash with a snapshot %s keeps the old state, and removes the staged data',
  async (_, share, isFinished) => {
    const { meta, chunks } = await manyChunks()
    const dir = temporaryFolder()
    const applying = new Applying(await bootstrapped(dir))
    await applying.apply(write([put(api('old'))]))
    const incoming = await stage(
      applying.store,
      meta,
      chunks.slice(0, Math.ceil(chunks.length * share)),
    )
    if (isFinished) await incoming.finish()
    const copy = await crashCopy(dir)
    const reopened = await openStore(copy)
    expect(reopened.restored).toMatchObject({ appliedIndex: 2, definitions: [{ name: 'old' }] })
    expect(logText(reopened)).toEqual(['2/1/entry 2'])
    // The staged data is gone. The same snapshot can be staged again under the same number, without remains of the
    // first attempt.
    const again: IncomingSnapshot = await stage(reopened, meta, chunks)
    await again.finish()
    expect(await reopened.installSnapshot(again, HARD_STATE)).toMatchObject({
      revision: meta.index - 1,
    })
  },
)

test('two snapshots may be staged at the same time, and the newer one is installed', async () => {
  const { applying, meta, chunks } = await source()
  const store = await openStore(temporaryFolder())
  const older = await stage(store, meta, chunks)
  await applying.apply(write([put(api('newer', 'u'))]))
  const snapshot = await applying.store.openSnapshot()
  const newer = await stage(store, snapshot.meta, await collect(snapshot))
  await older.finish()
  await newer.finish()
  await store.installSnapshot(newer, { ...HARD_STATE, commit: 4 })
  await older.discard()
  await older.discard()
  const restored = ReplicatedState.restore(store.restored)
  expect(restored.hash).toBe(applying.state.hash)
})

async function manyChunks() {
  const applying = new Applying(await bootstrapped(temporaryFolder()))
  for (let n = 0; n < 4; n++) {
    await applying.apply(write(Array.from({ length: 500 }, (_, i) => put(api(`api-${n}-${i}`)))))
  }
  const snapshot = await applying.store.openSnapshot()
  const chunks = await collect(snapshot)
  expect(chunks.length).toBeGreaterThan(2)
  return { meta: snapshot.meta, chunks }
}

function flipped(chunk: Uint8Array): Uint8Array {
  const copy = chunk.slice()
  copy[chunk.length >> 1] = (copy[chunk.length >> 1] ?? 0) ^ 4
  return copy
}

test('the feature level is part of the snapshot, and an unknown level is refused as such', async () => {
  for (const [level, isKnown] of [
    [OWN_RELEASE.featureLevel, true],
    [OWN_RELEASE.featureLevel + 1, false],
  ] as const) {
    const { applying } = await source()
    await applying.store.apply({
      appliedIndex: 4,
      appliedTerm: 1,
      confState: CONF_STATE,
      records: [{ type: 'feature-level', level }],
    })
    const snapshot = await applying.store.openSnapshot()
    const store = await openStore(temporaryFolder())
    const incoming = await stage(store, snapshot.meta, await collect(snapshot))
    const code = await incoming.finish().then(
      () => null,
      (error: unknown) => (error as { readonly code?: string }).code,
    )
    expect(code).toBe(isKnown ? null : 'VERSION_TOO_OLD')
    if (!isKnown) continue
    const restored = await store.installSnapshot(incoming, { ...HARD_STATE, commit: 4 })
    expect(restored.featureLevel).toBe(level)
  }
})

test('the feature level stays when a state becomes another cluster', async () => {
  const { applying } = await source()
  const level = OWN_RELEASE.featureLevel
  const records = [{ type: 'feature-level', level }] as const
  const confState = CONF_STATE
  await applying.store.apply({ appliedIndex: 4, appliedTerm: 1, confState, records })
  const snapshot = await applying.store.openSnapshot()
  const dir = temporaryFolder()
  const store = await openStore(dir)
  const incoming = await store.receiveState(snapshot.meta)
  for (const chunk of await collect(snapshot)) await incoming.write(chunk)
  await incoming.finish()
  await store.foundFrom(incoming, {
    identity: { clusterId: 'd', nodeId: 1 },
    ancestor: { clusterId: 'c', revision: 1 },
    founders: [{ id: 1, name: 'n1', api: '', peer: '' }],
    revision: 1_000,
    atMs: 0,
    author: 'a',
    message: 'm',
  })
  await store.close()
  expect((await openStore(dir)).restored.featureLevel).toBe(level)
})

test('the access of the first admin survives a crash, and is part of a snapshot', async () => {
  const access = { bootstrapHash: 'a'.repeat(64), clusterSecret: 'secret', atMs: 7 }
  const dir = temporaryFolder()
  const from = await bootstrapped(dir)
  expect(from.restored.access).toBeNull()
  const hardState = { term: 1, vote: 0, commit: 2 }
  await from.persist({ entries: entriesBetween(2, 2, 1), hardState })
  await from.apply({
    appliedIndex: 2,
    appliedTerm: 1,
    confState: CONF_STATE,
    records: [{ type: 'access', access }],
  })
  const snapshot = await from.openSnapshot()
  const { meta } = snapshot
  const chunks = await collect(snapshot)
  const into = await openStore(temporaryFolder())
  await into.persist({ entries: entriesBetween(1, 1, 1), hardState: null })
  const incoming = await stage(into, meta, chunks)
  await incoming.finish()
  expect((await into.installSnapshot(incoming, HARD_STATE)).access).toEqual(access)
  await from.close()
  expect((await openStore(dir)).restored.access).toEqual(access)
})

test('a store with a kind that this build does not know is not opened', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const text = '{"kind":"Mesh","name":"all","spec":{},"revision":1,"createdRevision":1}'
  const change = { op: 'put', kind: 'Mesh', name: 'all', before: null, after: { text } }
  const history = {
    revision: 1,
    atMs: 0,
    author: 'a later build',
    message: null,
    changes: [change],
  }
  const records = [{ type: 'revision', history, hash: '' } as unknown as AppliedRecord]
  await store.persist({
    entries: entriesBetween(2, 2, 1),
    hardState: { term: 1, vote: 0, commit: 2 },
  })
  await store.apply({ appliedIndex: 2, appliedTerm: 1, confState: CONF_STATE, records })
  await store.close()
  await expect(openStore(dir)).rejects.toMatchObject({
    code: 'VERSION_TOO_OLD',
    message: expect.stringContaining('Mesh/all'),
  })
})
