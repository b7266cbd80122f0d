// Goal: what is kept for long does not keep a larger string or buffer in memory. Method: keep many small parts of large values, and
// measure what a collection leaves.
// @module-tag isolated
// @module-tag slow
import { expect, test } from 'vitest'
import { encodeChange } from '#control-plane/api/watch/recent-changes.ts'
import { makeEntry } from '#control-plane/raft/entry.ts'
import { RetainedLog } from '#control-plane/storage/log/retained-log.ts'
import { splitLines } from '#gateway/config/last-good/last-good-format.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { DecisionCache } from '#sdk/util/decision-cache.ts'
import { detachBytes, detachText } from '#shared/base/detach.ts'
import { collectGarbage } from '#shared/process/settle-heap.ts'
import { nameOfText } from '#gateway/base/definition-text.ts'

const KEPT = 500
const PARENT_BYTES = 30_000

const parentText = (at: number): string => Buffer.alloc(PARENT_BYTES, `${at} `).toString()
const slice = (at: number): string => parentText(at).slice(0, 40)

const KEEPERS: Readonly<Record<string, (at: number) => unknown>> = {
  'a detached text': (at) => detachText(slice(at)),
  'detached bytes': (at) => detachBytes(Buffer.from(slice(at))),
  'the key of a cache': (at) => {
    const map = new BoundedMap<string, true>(1)
    map.set(slice(at), true)
    return map
  },
  'a cached decision that quotes a header': (at) =>
    new DecisionCache((origin) => `Allow-Origin: ${origin}`).of(slice(at)),
  'a line of a config': (at) => splitLines(Buffer.from(`${slice(at)}\n${parentText(at)}\n`))[0],
  'the name of a definition': (at) =>
    nameOfText(`{"kind":"Api","name":"a-name-that-is-not-short","spec":{"a":"${parentText(at)}"}}`),
  'a change for watchers': (revision) => encodeChange({ revision, hash: 'h', changes: [] }),
  'a recent log entry': (at) => {
    const log = new RetainedLog({ read: () => Buffer.alloc(0), onDamage() {}, recentMax: 1 })
    const entry = makeEntry({ term: 1, index: 1 }, 'normal', Buffer.from(slice(at)))
    log.append([entry], { segment: 1, at: 0 })
    return log
  },
}

async function usedBytes(): Promise<number> {
  // Buffers are freed after the collection that finds them.
  for (let round = 0; round < 3; round++) await collectGarbage()
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

test.each(Object.entries(KEEPERS))('%s keeps nothing larger in memory', async (_, keep) => {
  const kept = Array.from({ length: KEPT }, (_item, at) => {
    // Fills the pool, as a large request does.
    Buffer.allocUnsafe(PARENT_BYTES)
    return keep(at)
  })
  const withKept = await usedBytes()
  kept.length = 0
  expect((withKept - (await usedBytes())) / KEPT).toBeLessThan(PARENT_BYTES / 10)
})

test.each(['', 'short', 'é'.repeat(20), `${'😀'.repeat(20)}\ud800`])(
  'detaching keeps %j',
  (text) => {
    expect(detachText(text)).toBe(text)
    expect(detachBytes(Buffer.from(text))).toEqual(Buffer.from(text))
  },
)
