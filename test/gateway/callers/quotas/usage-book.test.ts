import { expect, test } from 'vitest'
import { USAGE_POLL_MS, USAGE_KEPT_MS, UsageBook } from '#gateway/callers/quotas/usage-book.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { QUOTA_ENTRIES_MAX } from '#gateway/callers/quotas/usage-table.ts'

const HOUR_MS = 3_600_000
const SEED = [1, 2] as const
const ADA = { consumer: 'ada', name: 'calls' }
const HOURLY: QuotaSpec = { name: 'calls', limit: 10, period: 'hour' }
const ROLLING: QuotaSpec = { name: 'calls', limit: 10, every: '1s' }

function use(book: UsageBook, quota: QuotaSpec, nowMs: number, used = 1, owner = ADA): void {
  book.use(book.entry(owner, quota, nowMs), used, owner)
}

function left(book: UsageBook, quota: QuotaSpec, nowMs: number, owner = ADA): number {
  return book.left(book.entry(owner, quota, nowMs), quota)
}

test('local use counts immediately, and is reported once', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 5, 3)
  expect(left(book, HOURLY, 5)).toBe(7)
  const taken = book.collect(5)
  expect(taken).toEqual({
    batch: 1,
    counts: [{ consumer: 'ada', quota: 'calls', used: 3, startMs: 0, periodMs: HOUR_MS }],
  })
  expect(left(book, HOURLY, 6)).toBe(7)
  expect(book.collect(6)).toBeNull()
})

test('a total of the cluster replaces the reported use that it includes', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 5, 3)
  book.collect(5)
  use(book, HOURLY, 6, 1)
  // Others have used 2, and this worker 3. One more is not reported yet.
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 0, used: 5 }], 1)
  expect(left(book, HOURLY, 6)).toBe(4)
  book.collect(7)
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 0, used: 6 }], 2)
  expect(left(book, HOURLY, 7)).toBe(4)
})

test('a total that does not confirm a report leaves its use counted', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 5, 3)
  book.collect(5)
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 0, used: 2 }], 0)
  expect(left(book, HOURLY, 5)).toBe(5)
})

test('a new period starts at 0, and the rest of the old one is still reported for the old one', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, HOUR_MS - 1, 4)
  expect(left(book, HOURLY, HOUR_MS)).toBe(10)
  use(book, HOURLY, HOUR_MS, 1)
  expect(book.collect(HOUR_MS)?.counts).toMatchObject([
    { used: 4, startMs: 0 },
    { used: 1, startMs: HOUR_MS },
  ])
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 0, used: 9 }], 1)
  expect(left(book, HOURLY, HOUR_MS)).toBe(10)
})

test('a period outside the calendar ends when the cluster says so', () => {
  const book = new UsageBook(SEED)
  use(book, ROLLING, 5, 4)
  expect(book.collect(5)?.counts).toMatchObject([{ used: 4, startMs: null, periodMs: 1_000 }])
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 100, used: 4 }], 1)
  expect(left(book, ROLLING, 1_099)).toBe(6)
  expect(left(book, ROLLING, 1_100)).toBe(10)
})

test('only quotas in use are requested from the cluster', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 0, 1)
  book.collect(0)
  expect(book.collect(USAGE_POLL_MS - 1)).toBeNull()
  expect(book.collect(USAGE_POLL_MS)?.counts).toMatchObject([{ used: 0 }])
  expect(book.collect(USAGE_KEPT_MS)).toBeNull()
})

test('keys are counted separately', () => {
  const book = new UsageBook(SEED)
  const [one, two] = ['one', 'two'].map((key) => ({ consumer: 'ada', name: `calls/${key}` }))
  use(book, HOURLY, 0, 10, one)
  expect(left(book, HOURLY, 0, one)).toBe(0)
  expect(left(book, HOURLY, 0, two)).toBe(10)
  expect(book.collect(0)?.counts.map(({ quota }) => quota)).toEqual(['calls/one'])
})

test('a changed limit keeps the used amount', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 5, 3)
  const more = { ...HOURLY, limit: 20 }
  expect(left(book, more, 6)).toBe(17)
  expect(book.collect(6)?.counts.reduce((sum, { used }) => sum + used, 0)).toBe(3)
})

test('a period with a new length starts again, and the old use is still reported', () => {
  const book = new UsageBook(SEED)
  use(book, ROLLING, 5, 3)
  const longer = { ...ROLLING, every: '2s' }
  expect(left(book, longer, 6)).toBe(10)
  use(book, longer, 6, 1)
  expect(book.collect(6)?.counts).toMatchObject([
    { used: 3, periodMs: 1_000 },
    { used: 1, periodMs: 2_000 },
  ])
})

test('totals are requested for refused owners, so that a raised limit is noticed', () => {
  const book = new UsageBook(SEED)
  book.watch(book.entry(ADA, HOURLY, 0), ADA)
  expect(book.collect(1)?.counts).toMatchObject([{ consumer: 'ada', used: 0 }])
  book.watch(book.entry(ADA, HOURLY, 2), ADA)
  expect(book.collect(2)).toBeNull()
})

test('with very many owners, unconfirmed use is never dropped', () => {
  const book = new UsageBook(SEED)
  const ownerOf = (at: number): typeof ADA => ({ consumer: `other-${at}`, name: 'calls' })
  use(book, HOURLY, 0, 4)
  book.applyTotals(
    [{ consumer: 'ada', quota: 'calls', startMs: 0, used: 4 }],
    book.collect(0)?.batch ?? 0,
  )
  use(book, HOURLY, 1, 5, ownerOf(0))
  // None of the new owners has used anything.
  for (let at = 1; at <= 1.25 * QUOTA_ENTRIES_MAX; at++) book.entry(ownerOf(at), HOURLY, 1 + at)
  expect(left(book, HOURLY, HOUR_MS - 1)).toBe(10)
  expect(left(book, HOURLY, HOUR_MS - 1, ownerOf(0))).toBe(5)
  expect(book.collect(HOUR_MS - 1)?.counts).toMatchObject([{ consumer: 'other-0', used: 5 }])
})

test('a request for totals is answered only after the cluster has responded to it', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, 5)
  book.collect(5)
  const heard: string[] = []
  const owned = [{ owner: ADA, quota: HOURLY }]
  const forget = ['first', 'second'].map((who) =>
    book.requestTotals(owned, 6, () => heard.push(who)),
  )
  expect(book.collect(6)?.counts).toMatchObject([{ quota: 'calls', used: 0 }])
  book.applyTotals([], 1)
  expect(heard).toEqual([])
  forget[1]?.()
  book.applyTotals([], 2)
  expect(heard).toEqual(['first'])
})

test('totals are requested again after the clock was ahead', () => {
  const book = new UsageBook(SEED)
  use(book, HOURLY, HOUR_MS / 2)
  book.collect(HOUR_MS / 2)
  left(book, HOURLY, 0)
  expect(book.collect(0)?.counts).toMatchObject([{ used: 0 }])
})

test('a period from the future is replaced by the one that the cluster reports next', () => {
  const book = new UsageBook(SEED)
  use(book, ROLLING, 5)
  book.collect(5)
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: HOUR_MS, used: 10 }], 1)
  book.applyTotals([{ consumer: 'ada', quota: 'calls', startMs: 0, used: 4 }], 1)
  expect(left(book, ROLLING, 6)).toBe(6)
})
