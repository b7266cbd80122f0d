// Goal: the workers of a gateway never spend the same remainder of a quota, even before any report. Method: overlapping calls on books
// that share their counters.
import { expect, test } from 'vitest'
import { makeCounterMemory } from '#gateway/callers/limits/counter-memory.ts'
import { Counters } from '#gateway/callers/limits/counters.ts'
import { QuotaReservations } from '#gateway/callers/quotas/quota-reservations.ts'
import { UsageBook } from '#gateway/callers/quotas/usage-book.ts'

const NOW = Date.UTC(2026, 0, 15)
const QUOTA = { name: 'month', period: 'month', count: 'tokens', limit: 1_000 } as const
const OWNER = { consumer: 'ann', name: 'month' }

test.each([2, 3, 5, 7])(
  'calls that end after %i others use the quota once, and all of it',
  (lag) => {
    const memory = makeCounterMemory(1_024, 4, [1, 2])
    const books = [0, 1, 2, 3].map((worker) => {
      const reservations = new QuotaReservations(new Counters(memory, worker), () => NOW)
      return new UsageBook(memory.seed, undefined, reservations)
    })
    const endings: (() => void)[] = []
    let used = 0
    for (let call = 0; call < 1_000; call++) {
      const book = books[call % books.length] as UsageBook
      const entry = book.entry(OWNER, QUOTA, NOW)
      const cancel = book.reserveOnGateway(
        entry,
        100,
        Math.max(0, book.leftOnGateway(entry, QUOTA)),
      )
      endings.push(() => {
        if (cancel === null) return
        const cost = 1 + ((call * 37) % 100)
        used += cost
        book.settle(entry, cost, OWNER)
        cancel()
      })
      if (endings.length > lag) endings.shift()?.()
    }
    expect(used).toBeGreaterThanOrEqual(1_000)
    expect(used).toBeLessThan(1_100)
  },
)
