// Goal: the Raft core reads the same entries from files as from memory. Method: random steps on both, with everything
// compared. Segments are buffers here.
// @module-tag slow
import { expect, test } from 'vitest'
import { MemoryLog } from '../../raft/memory-log.ts'
import type { Entry, SnapshotMeta } from '#control-plane/raft/messages.ts'
import { encodeRecord, recordBytes } from '#control-plane/storage/log/log-record.ts'
import { RetainedLog } from '#control-plane/storage/log/retained-log.ts'
import { Random } from '#shared/base/random.ts'
import { CONF_STATE, entry } from '../samples.ts'

/** A retained log whose segments contain one record each. */
class Files {
  readonly segments: Buffer[] = []
  readonly damages: string[] = []
  readonly log = new RetainedLog({
    read: ({ segment, at }, bytes) => {
      const found = this.segments[segment]?.subarray(at, at + bytes)
      if (found?.length !== bytes) throw new RangeError('nothing there')
      return Buffer.from(found)
    },
    onDamage: (detail) => this.damages.push(detail),
    recentMax: 3,
  })

  append(entries: readonly Entry[]): void {
    const hardState = { term: 1, vote: 0, commit: 0 }
    // Some records do not start at the beginning of their segment.
    const place = { segment: this.segments.length, at: 16 * (this.segments.length % 5) }
    const segment = Buffer.alloc(place.at + recordBytes(entries))
    encodeRecord({ hardState, entries }, place).copy(segment, place.at)
    this.segments.push(segment)
    this.log.append(entries, place)
  }
}

/** Everything that the Raft core can read. */
function readingOf(log: MemoryLog | RetainedLog): unknown {
  const [first, last] = [log.firstIndex(), log.lastIndex()]
  const terms = Array.from({ length: last - first + 4 }, (_, i) => log.term(first - 2 + i))
  const ranges = [
    log.entries(first, last + 1, Infinity),
    log.entries(first, last + 1, 100),
    log.entries(Math.max(first, last - 4), last + 1, 0),
    log.entries(first - 1, last + 1, Infinity),
    log.entries(first, last + 2, Infinity),
  ]
  const text = (each: Entry) => ({ ...each, data: Buffer.from(each.data).toString() })
  const read = ranges.map((range) => (typeof range === 'string' ? range : range.map(text)))
  return { first, last, terms, read, snapshot: log.snapshot(), state: log.initialState() }
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'random steps give the same reads as from memory: seed %i',
  (seed) => {
    const random = new Random(seed)
    const files = new Files()
    const memory = new MemoryLog()
    let term = 1
    for (let step = 0; step < 400; step++) {
      const [first, last] = [memory.firstIndex(), memory.lastIndex()]
      const dice = random.below(20)
      if (random.below(10) === 0) files.log.forgetRecent()
      if (dice < 14) {
        // Sometimes old entries are replaced.
        const isReplacing = random.below(4) === 0 && last >= first
        if (isReplacing) term++
        const from = isReplacing ? first + random.below(last - first + 1) : last + 1
        const entries = Array.from({ length: 1 + random.below(6) }, (_, i) =>
          entry(from + i, term, 'x'.repeat(random.below(60))),
        )
        files.append(entries)
        memory.append(entries)
      } else if (dice < 19) {
        const upTo = first - 1 + random.below(last - first + 2)
        files.log.compact(upTo)
        memory.compact(upTo)
      } else {
        const snapshot: SnapshotMeta = {
          index: last + random.below(9),
          term,
          confState: CONF_STATE,
        }
        files.log.applySnapshot(snapshot)
        memory.applySnapshot(snapshot)
      }
      expect({ seed, step, reading: readingOf(files.log) }).toEqual({
        seed,
        step,
        reading: readingOf(memory),
      })
    }
    expect(files.damages).toEqual([])
  },
)

test('the index of entries grows beyond its initial size', () => {
  const files = new Files()
  const count = 20_000
  for (let from = 1; from <= count; from += 1_000) {
    files.append(Array.from({ length: 1_000 }, (_, i) => entry(from + i)))
    if (from === 5_001) files.log.compact(3_000)
  }
  const entries = files.log.entries(3_001, count + 1, Infinity)
  if (typeof entries === 'string') throw new Error(entries)
  expect(entries.map(({ index }) => index)).toEqual(
    Array.from({ length: count - 3_000 }, (_, i) => 3_001 + i),
  )
  expect(
    entries.every(({ index, data }) => Buffer.from(data).toString() === `entry ${index}`),
  ).toBe(true)
})

test('a damaged entry is never returned, and the follower that needs it gets a snapshot', () => {
  const files = new Files()
  for (let index = 1; index <= 20; index++) files.append([entry(index)])
  const segment = files.segments[4]
  const at = segment?.indexOf('entry 5') ?? -1
  segment?.writeUInt8(0x45, at)
  expect(files.log.entries(1, 21, Infinity)).toBe('compacted')
  expect(files.damages).toEqual(['log entry 5 in segment 4 is not what was written'])
  expect(files.log.entries(6, 21, Infinity)).toHaveLength(15)
  files.segments.length = 8
  expect(files.log.entries(6, 21, Infinity)).toBe('compacted')
  // Entries in memory are not read from files.
  expect(files.log.entries(18, 21, Infinity)).toHaveLength(3)
})
