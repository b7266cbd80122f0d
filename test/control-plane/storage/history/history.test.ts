// @module-tag slow
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import * as fc from 'fast-check'
import {
  HISTORY_HOURS_MIN,
  HISTORY_REVISIONS_MIN,
  compactedUpTo,
  compactionPoint,
  findSurplus,
  NO_CUT,
  DEFAULT_RETENTION,
} from '#control-plane/storage/history/retention.ts'
import type { NodeStore } from '#control-plane/storage/node-store.ts'
import { Random } from '#shared/base/random.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { api, del, put, upstream, write } from '../../state-machine/samples.ts'
import { storedKeys } from '../damage.ts'
import { Applying, bootstrapped, crashCopy, openStore } from '../samples.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let dir: string
let store: NodeStore
let applying: Applying
/** The config at each revision. */
let configs: Definition[][]

beforeEach(async () => {
  dir = temporaryFolder()
  store = await bootstrapped(dir)
  applying = new Applying(store)
  configs = [[]]
  const writes = [
    write([put(upstream('u')), put(api('a', 'u'))], { atMs: 100, message: 'first' }),
    write([put(api('b'))], { atMs: 200 }),
    write([put(api('a', 'u', { v: '2' })), del('Api', 'b')], { atMs: 300 }),
    write([put(api('b'))], { atMs: 400 }),
    write([del('Api', 'a'), del('Upstream', 'u')], { atMs: 500 }),
  ]
  for (const each of writes) {
    await applying.apply(each)
    configs.push(applying.state.list())
  }
})

const revisions = (records: readonly { revision: number }[]) =>
  records.map(({ revision }) => revision)

test('history is read in ranges, complete and in order', async () => {
  const all = await store.past.history({ after: 0, upTo: 99, limit: 99 })
  expect(revisions(all)).toEqual([1, 2, 3, 4, 5])
  expect(all[0]).toMatchObject({ revision: 1, atMs: 100, author: 'ann', message: 'first' })
  expect(all[2]?.changes).toMatchObject([
    { op: 'put', name: 'a', before: { revision: 1 }, after: { revision: 3, createdRevision: 1 } },
    { op: 'delete', name: 'b', before: { revision: 2 }, after: null },
  ])
  expect(revisions(await store.past.history({ after: 1, upTo: 4, limit: 99 }))).toEqual([2, 3, 4])
  expect(revisions(await store.past.history({ after: 1, upTo: 4, limit: 2 }))).toEqual([2, 3])
  expect(await store.past.history({ after: 5, upTo: 99, limit: 9 })).toEqual([])
  expect(await store.past.history({ after: 0, upTo: 9, limit: 0 })).toEqual([])
})

test('history has the first keys of the database', async () => {
  await store.close()
  const isHistory = (await storedKeys(join(dir, 'db'))).map((key) => key[0] === 0x68)
  const count = isHistory.filter(Boolean).length
  expect([count, isHistory.slice(0, count).every(Boolean)]).toEqual([5, true])
})

test('history can be read for one definition, for a kind, or for everything, newest first', async () => {
  expect(revisions(await store.past.readHistory({ limit: 2 }))).toEqual([5, 4])
  expect(revisions(await store.past.readHistory({ limit: 9, before: 3 }))).toEqual([2, 1])
  expect(revisions(await store.past.readHistory({ kind: 'Upstream', limit: 9 }))).toEqual([5, 1])
  expect(revisions(await store.past.readHistory({ kind: 'Api', name: 'a', limit: 9 }))).toEqual([
    5, 3, 1,
  ])
  expect(
    revisions(await store.past.readHistory({ kind: 'Api', name: 'b', limit: 1, before: 4 })),
  ).toEqual([3])
  expect(await store.past.readHistory({ kind: 'Api', name: 'never', limit: 9 })).toEqual([])
})

test('history of one definition equals a search through all history, from any start', async () => {
  const random = new Random(4711)
  const names = ['a', 'b', 'c']
  for (let n = 0; n < 20; n++) {
    const commands = Array.from({ length: 25 }, () => {
      // Some revisions change one definition several times.
      const operations = Array.from({ length: 1 + random.below(3) }, () => {
        const name = names[random.below(names.length)]!
        const labels = { n: `${random.next()}` }
        return random.below(30) === 0 ? del('Api', name) : put(api(name, null, labels))
      })
      return write(operations)
    })
    await applying.apply(...commands)
  }
  const all = await store.past.readHistory({ limit: 9_999 })
  expect(all.length).toBeGreaterThan(400)
  for (const compactedRevision of [0, 200]) {
    await store.compactHistory(compactedRevision)
    for (const name of names) {
      const changed = all.filter(
        ({ revision, changes }) =>
          revision > compactedRevision && changes.some((change) => change.name === name),
      )
      for (const before of [9_999, 400, 385, 384, 383, 290, 210, 201, 1]) {
        const limit = 12
        const found = await store.past.readHistory({ kind: 'Api', name, before, limit })
        const expected = changed.filter(({ revision }) => revision < before)
        expect(found).toEqual(expected.slice(0, limit))
      }
    }
  }
})

test('definitions whose names begin the same do not appear in the history of one definition', async () => {
  await applying.apply(write([put(api('a.b'))]))
  expect(revisions(await store.past.readHistory({ kind: 'Api', name: 'a', limit: 9 }))).toEqual([
    5, 3, 1,
  ])
})

test('the config at every past revision is correct', async () => {
  for (const [revision, config] of configs.entries()) {
    expect(await store.past.configAt(revision, applying.state)).toEqual(config)
  }
  await expect(store.past.configAt(6, applying.state)).rejects.toMatchObject({
    code: 'REVISION_NOT_FOUND',
  })
})

test('reading a past config is not affected by new writes', async () => {
  const reading = store.past.configAt(2, applying.state)
  const meanwhile = applying.apply(write([del('Api', 'b')]))
  expect(await reading).toEqual(configs[2])
  await meanwhile
})

test('compacted history is refused, and the rest is complete, before and after a restart', async () => {
  applying.state.compactHistory(2)
  await store.compactHistory(2)
  const reopened = await openStore(await crashCopy(dir))
  expect(reopened.restored.compactedRevision).toBe(2)
  for (const each of [store, reopened]) {
    await expect(each.past.history({ after: 1, upTo: 9, limit: 9 })).rejects.toMatchObject({
      code: 'REVISION_COMPACTED',
      extra: { compactedRevision: 2 },
    })
    expect(revisions(await each.past.history({ after: 2, upTo: 9, limit: 9 }))).toEqual([3, 4, 5])
    expect(revisions(await each.past.readHistory({ limit: 9 }))).toEqual([5, 4, 3])
    expect(revisions(await each.past.readHistory({ kind: 'Api', name: 'a', limit: 9 }))).toEqual([
      5, 3,
    ])
    await expect(each.past.configAt(1, applying.state)).rejects.toMatchObject({
      code: 'REVISION_COMPACTED',
    })
    expect(await each.past.configAt(2, applying.state)).toEqual(configs[2])
  }
  expect(await store.past.oldestRevisions({ upTo: 9, limit: 9 })).toEqual([
    { revision: 3, atMs: 300 },
    { revision: 4, atMs: 400 },
    { revision: 5, atMs: 500 },
  ])
})

test('all history may be compacted, and later changes are kept', async () => {
  await store.compactHistory(99)
  await applying.apply(write([put(api('new'))]))
  expect(revisions(await store.past.readHistory({ limit: 9 }))).toEqual([6])
  expect(revisions(await store.past.history({ after: 5, upTo: 9, limit: 9 }))).toEqual([6])
})

const keep = DEFAULT_RETENTION
const DAY = HISTORY_HOURS_MIN * 3_600_000

test.each([
  ['few revisions, however old', HISTORY_REVISIONS_MIN, 10 * DAY, [1, 2, 3], 0],
  ['many revisions, but young', HISTORY_REVISIONS_MIN + 9, DAY, [1, 2, 3], 0],
  ['old and many', HISTORY_REVISIONS_MIN + 9, DAY + 2, [1, 2, 3], 2],
  ['old, and just enough', HISTORY_REVISIONS_MIN + 1, 10 * DAY, [1, 2, 3], 1],
  ['nothing there', HISTORY_REVISIONS_MIN + 9, 10 * DAY, [], 0],
])('what may be compacted: %s', (_, revision, nowMs, ages, expected) => {
  const oldest = ages.map((atMs, i) => ({ revision: i + 1, atMs }))
  expect(compactedUpTo(oldest, { revision, nowMs, keep })).toBe(expected)
})

test('a recent revision keeps all later ones, whatever their timestamps', () => {
  fc.assert(
    fc.property(fc.array(fc.nat({ max: 2 * DAY })), fc.nat({ max: 2 * DAY }), (ages, nowMs) => {
      const oldest = ages.map((atMs, i) => ({ revision: i + 1, atMs }))
      const upTo = compactedUpTo(oldest, { revision: 1_000_000, nowMs, keep })
      const young = oldest.findIndex(({ atMs }) => atMs > nowMs - DAY)
      expect(upTo).toBe(young === -1 ? oldest.length : young)
    }),
  )
})

test('a store with little history is not read for compaction', async () => {
  const refuse = () => Promise.reject(new Error('was read'))
  const never = { oldestRevisions: refuse }
  const point = { nowMs: 9 * DAY, compactedRevision: 0, keep }
  expect(await compactionPoint(never, { ...point, revision: HISTORY_REVISIONS_MIN })).toBe(0)
  const at = { ...point, revision: HISTORY_REVISIONS_MIN + 2 }
  expect(await compactionPoint(store.past, at)).toBe(2)
})

test('history above the size limit is cut by the sizes of its revisions, whatever their number and age', async () => {
  const labels = Object.fromEntries(
    Array.from({ length: 60 }, (_, at) => [`l${at}`, 'x'.repeat(60)]),
  )
  for (const name of ['c', 'd', 'e']) await applying.apply(write([put(api(name, null, labels))]))
  // Revisions 6 to 8 have a little over 4,000 bytes each.
  expect(await store.past.surplus(100_000)).toEqual(NO_CUT)
  expect(await store.past.surplus(20_000)).toEqual({ upTo: 6, forgetUpTo: 0 })
  expect(await store.past.surplus(10_000)).toEqual({ upTo: 7, forgetUpTo: 6 })
  expect(await findSurplus(store.past, keep.historyBytes)).toEqual(NO_CUT)
})
