// Goal: damage is found while the database is open, without false alarms, and reads are slow enough. Method: bits are
// flipped in files and records of an open store, with a manual clock.
// @module-tag slow
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Scrub } from '#control-plane/storage/scrub.ts'
import { damagedTable } from '#control-plane/storage/table-check.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { SILENT } from '#shared/base/logger.ts'
import { ManualClock } from '../manual-clock.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { filesOf, flipFileBit } from './damage.ts'
import { bootstrapped, entriesBetween } from './samples.ts'

const AT_ONCE = () => Promise.resolve()

test('a flipped bit in a table of an open database is found, in the middle or at the end', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  await store.persist({ entries: entriesBetween(2, 500), hardState: null })
  // Makes the database write its memory buffer into a table.
  await store.compactHistory(0)
  const db = join(dir, 'db')
  expect(await damagedTable(db, AT_ONCE, SYSTEM_CLOCK)).toBeNull()
  const [table = ''] = await filesOf(db, /\.ldb$/)
  const { size } = await stat(table)
  for (const offset of [10, Math.floor(size / 2), size - 4]) {
    await flipFileBit(table, offset, 4)
    expect(await damagedTable(db, AT_ONCE, SYSTEM_CLOCK)).toMatch(/\d+\.ldb is damaged at byte \d+/)
    await flipFileBit(table, offset, 4)
  }
  expect(await damagedTable(db, AT_ONCE, SYSTEM_CLOCK)).toBeNull()
})

test('a database under constant writes and compaction is not reported as damaged', async () => {
  const dir = temporaryFolder()
  const store = await bootstrapped(dir)
  const db = join(dir, 'db')
  const work = { isOver: false }
  const writing = (async () => {
    for (let at = 0; at < 40; at++) {
      await store.persist({ entries: entriesBetween(2 + 50 * at, 51 + 50 * at), hardState: null })
      if (at % 4 === 3) await store.compactHistory(0)
    }
    work.isOver = true
  })()
  const found: (string | null)[] = []
  let looks = 0
  for (; !work.isOver; looks++) {
    found.push(await damagedTable(db, AT_ONCE, SYSTEM_CLOCK))
  }
  await writing
  expect(found.filter((each) => each !== null)).toEqual([])
  expect(looks).toBeGreaterThan(1)
})

test('a pass respects its maximum speed, pauses, and reports damage until it is repaired', async () => {
  const clock = new ManualClock()
  let damage: string | null = null
  const healed: string[] = []
  const scrub = new Scrub({
    checks: [
      {
        what: 'thing',
        async find(pace) {
          for (let piece = 0; piece < 100; piece++) await pace(64 * 1024)
          return damage
        },
        heal(detail) {
          healed.push(detail)
          return Promise.resolve()
        },
      },
    ],
    bytesPerSecond: 1024 * 1024,
    restMs: 10_000,
    clock,
    logger: SILENT,
  })
  const pass = async (ms: number): Promise<void> => {
    for (let past = 0; past < ms; past += 50) {
      clock.pass(50)
      await new Promise(setImmediate)
    }
  }
  await pass(9_950)
  expect(scrub.report.bytes).toBe(0)
  // 6.25 MiB take 6.25 s, without the last piece.
  await pass(3_050)
  expect(scrub.report.bytes).toBeGreaterThan(2 * 1024 * 1024)
  expect(scrub.report.bytes).toBeLessThanOrEqual(3.3 * 1024 * 1024)
  await pass(4_000)
  expect(scrub.report).toEqual({ bytes: 6_553_600, passes: 1, damages: 0, isDamaged: false })
  damage = 'one bit'
  await pass(17_000)
  expect(scrub.report).toMatchObject({ passes: 2, damages: 1, isDamaged: true })
  expect(healed).toEqual(['one bit'])
  damage = null
  await pass(17_000)
  expect(scrub.report).toMatchObject({ passes: 3, damages: 1, isDamaged: false })
  await scrub.stop()
  expect(clock.pending).toBe(0)
})
