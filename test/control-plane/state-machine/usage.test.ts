import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type {
  CountName,
  KeptCount,
  UsageCommand,
  UsageRecord,
  UsageSource,
} from '#control-plane/ports.ts'
import { USAGE_SOURCES_MAX, Usage } from '#control-plane/state-machine/usage.ts'
import { calendarStart, periodEnd } from '#shared/callers/quota-period.ts'
import { QUOTA_PERIOD_MS_MAX } from '#shared/base/bounds.ts'
import type { UsageCount, UsageReport } from '#shared/protocols/usage-protocol.ts'

function count(used: number, more: Partial<UsageCount> = {}): UsageCount {
  return { consumer: 'ada', quota: 'calls', used, startMs: 1_000, periodMs: 500, ...more }
}

function report(sequence: number, ...counts: readonly UsageCount[]): UsageReport {
  return { source: 'gateway-1', sequence, counts: [...counts] }
}

function command(...reports: readonly UsageReport[]): UsageCommand {
  return { type: 'usage', id: 'x', atMs: 1_200, reports, adjustments: [] }
}

function usedOf(usage: Usage): number | undefined {
  return usage.of('ada')?.quotas['calls']?.used
}

test('counts of one period add up, whichever gateway reports them', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  const { totals, grown } = usage.apply(command({ ...report(1, count(4)), source: 'gateway-2' }))
  expect(totals).toEqual([{ consumer: 'ada', quota: 'calls', startMs: 1_000, used: 7 }])
  expect(grown).toEqual([{ consumer: 'ada', quota: 'calls', startMs: 1_000, used: 7, before: 3 }])
})

test('a repeated or outdated report is not counted again', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  const again = usage.apply(command(report(1, count(3))))
  expect(again.records).toEqual([])
  expect(again.totals).toEqual([{ consumer: 'ada', quota: 'calls', startMs: 1_000, used: 3 }])
  usage.apply(command(report(2, count(1))))
  usage.apply(command(report(1, count(3))))
  expect(usedOf(usage)).toBe(4)
})

test('a new calendar period starts at 0, and keeps the total of the previous one', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  usage.apply(command(report(2, count(2, { startMs: 2_000 }))))
  expect(usage.of('ada')?.quotas['calls']).toEqual({
    startMs: 2_000,
    endMs: 2_500,
    used: 2,
    previous: { startMs: 1_000, used: 3 },
  })
})

test('a late report counts for the period of its use', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  usage.apply(command(report(2, count(2, { startMs: 2_000 }))))
  const late = usage.apply(command({ ...report(1, count(5)), source: 'gateway-2' }))
  expect(late.grown).toEqual([])
  expect(usage.of('ada')?.quotas['calls']).toEqual({
    startMs: 2_000,
    endMs: 2_500,
    used: 2,
    previous: { startMs: 1_000, used: 8 },
  })
})

test('a daily quota that gets a longer period counts from then on', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  const longer = { startMs: 0, periodMs: 10_000 }
  usage.apply(command(report(2, count(2, longer)), report(3, count(1, longer))))
  expect(usage.of('ada')?.quotas['calls']).toMatchObject({ startMs: 0, used: 3 })
})

test('a period without a calendar starts with the first use after the previous one', () => {
  const usage = new Usage({})
  const rolling = { startMs: null, periodMs: 500 }
  const at = (atMs: number, sequence: number): void => {
    usage.apply({ ...command(report(sequence, count(1, rolling))), atMs })
  }
  at(10_000, 1)
  at(10_499, 2)
  expect(usage.of('ada')?.quotas['calls']).toMatchObject({ startMs: 10_000, used: 2 })
  at(10_500, 3)
  expect(usage.of('ada')?.quotas['calls']).toMatchObject({ startMs: 10_500, used: 1 })
})

test('Consumers that share a count add up, and each of them can adjust it', () => {
  const quota = 'calls:org=acme/eu'
  const usage = new Usage({})
  const shared = (consumer: string): UsageCount => count(3, { consumer, quota })
  usage.apply(command(report(1, shared('ada'))))
  const { grown, totals } = usage.apply(command(report(2, shared('bob'))))
  expect(totals).toEqual([{ consumer: 'bob', quota, startMs: 1_000, used: 6 }])
  expect(grown).toMatchObject([{ consumer: 'bob', quota, used: 6, before: 3 }])
  usage.apply(command(report(3, shared('bob'))))
  const adjustments = [{ consumer: 'ada', quota, amount: 2 }]
  const { records } = usage.apply({ ...command(), adjustments })
  const kept = records.flatMap((record) => (record.type === 'usage-count' ? [record.count] : []))
  expect(
    new Usage({ usageCounts: kept }).computeTotals([{ consumer: 'ada', quota }]),
  ).toMatchObject([{ consumer: 'ada', used: 7 }])
})

test('the name of a key may look like a shared count', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3, { quota: 'calls/a:org=acme' }))))
  expect(usage.of('ada')?.quotas).toHaveProperty(['calls/a:org=acme'])
})

test('a quota can be reset, and topped up below the used amount', () => {
  const usage = new Usage({})
  usage.apply(command(report(1, count(3))))
  const adjust = (amount: number | null): void => {
    const adjustments = [{ consumer: 'ada', quota: 'calls', amount }]
    usage.apply({ ...command(), adjustments })
  }
  adjust(10)
  expect(usedOf(usage)).toBe(-7)
  adjust(null)
  expect(usedOf(usage)).toBe(0)
})

test('a quota without usage cannot be adjusted', () => {
  const usage = new Usage({})
  const adjustments = [{ consumer: 'ada', quota: 'calls', amount: 5 }]
  expect(usage.apply({ ...command(), adjustments })).toEqual({
    totals: [],
    grown: [],
    records: [],
  })
})

test('a report is counted once, whatever the clocks of the leaders show', () => {
  const usage = new Usage({})
  const year = 365 * 24 * 3_600_000
  for (const atMs of [1_200, 1_200 + year, 0]) {
    usage.apply({ ...command(report(1, count(3))), atMs })
    usage.apply({ ...command({ ...report(1), source: `at ${atMs}` }), atMs })
  }
  expect(usedOf(usage)).toBe(3)
})

test('the number of remembered sources is bounded, and the longest silent one is dropped', () => {
  const reportOf = (at: number): UsageCommand => command({ ...report(1), source: `gateway-${at}` })
  let usage = new Usage({})
  const kept = new Map<string, UsageSource>()
  const forgotten: string[] = []
  const apply = (next: UsageCommand): void => {
    for (const record of usage.apply(next).records) {
      if (record.type === 'usage-source') kept.set(record.source.source, record.source)
      if (record.type !== 'usage-source-forgotten') continue
      kept.delete(record.source)
      forgotten.push(record.source)
    }
  }
  for (let at = 0; at < USAGE_SOURCES_MAX; at++) apply(reportOf(at))
  apply(command({ ...report(2), source: 'gateway-0' }))
  expect(forgotten).toEqual([])
  // The leader's clock jumps back, and a node restores the records from disk in any order.
  apply({ ...reportOf(USAGE_SOURCES_MAX), atMs: 0 })
  usage = new Usage({ usageSources: [...kept.values()].toReversed() })
  apply(reportOf(USAGE_SOURCES_MAX + 1))
  expect(forgotten).toEqual(['gateway-1', 'gateway-2'])
})

/** The content of a disk after these records, as the next start reads it. */
class Kept {
  readonly #counts = new Map<string, KeptCount>()
  readonly #sources = new Map<string, UsageSource>()

  write(records: readonly UsageRecord[]): void {
    for (const record of records) {
      if (record.type === 'usage-count') this.#counts.set(keyOf(record.count), record.count)
      if (record.type === 'usage-count-forgotten') this.#counts.delete(keyOf(record.count))
      if (record.type === 'usage-source') this.#sources.set(record.source.source, record.source)
    }
  }

  restore(): Usage {
    return new Usage({
      usageCounts: [...this.#counts.values()],
      usageSources: [...this.#sources.values()],
    })
  }
}

function keyOf({ holder, quota }: CountName): string {
  return JSON.stringify([holder, quota])
}

test('reports of several sources in any order, with repeats, give the same totals, also after a restart', () => {
  const step = fc.record({
    source: fc.constantFrom('gateway-1', 'gateway-2', 'gateway-3'),
    quota: fc.constantFrom('calls', 'calls/main', 'calls/spare'),
    used: fc.integer({ min: 0, max: 9 }),
    repeats: fc.integer({ min: 1, max: 3 }),
    restarts: fc.boolean(),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      let usage = new Usage({})
      const sequences = new Map<string, number>()
      const kept = new Kept()
      const expected = new Map<string, number>()
      for (const { source, quota, used, repeats, restarts } of steps) {
        const sequence = (sequences.get(source) ?? 0) + 1
        sequences.set(source, sequence)
        if (used > 0) expected.set(quota, (expected.get(quota) ?? 0) + used)
        const counted = command({ source, sequence, counts: [count(used, { quota })] })
        for (let time = 0; time < repeats; time++) {
          kept.write(usage.apply(counted).records)
        }
        if (restarts) usage = kept.restore()
      }
      const quotas = Object.entries(usage.of('ada')?.quotas ?? {})
      expect(new Map(quotas.map(([quota, { used }]) => [quota, used]))).toEqual(expected)
    }),
  )
})

test('a report writes only the counts that it changed', () => {
  const usage = new Usage({})
  const keys = Array.from({ length: 2_000 }, (_, at) => count(1, { quota: `calls/key-${at}` }))
  usage.apply(command(report(1, ...keys)))
  const { records } = usage.apply(command(report(2, count(1, { quota: 'calls/key-7' }))))
  expect(records).toMatchObject([
    { type: 'usage-source' },
    { type: 'usage-count', count: { holder: 'ada', quota: 'calls/key-7', usage: { used: 2 } } },
  ])
})

test('an unused count is dropped when its period has ended, not before', () => {
  const usage = new Usage({})
  const kept = new Kept()
  kept.write(usage.apply(command(report(1, count(3), count(1, { quota: 'other' })))).records)
  const drop = (atMs: number): string[] => {
    const unused = [{ holder: 'ada', quota: 'calls' }]
    const { records } = usage.apply({ ...command(), atMs, unused })
    kept.write(records)
    return records.map(({ type }) => type)
  }
  expect(drop(1_499)).toEqual([])
  expect(drop(1_500)).toEqual(['usage-count-forgotten'])
  expect(drop(1_500)).toEqual([])
  expect(Object.keys(kept.restore().of('ada')?.quotas ?? {})).toEqual(['other'])
})

test('a non-expiring count is dropped after a year without use', () => {
  const usage = new Usage({})
  const endless = { startMs: 0, periodMs: Number.MAX_SAFE_INTEGER }
  const drop = (atMs: number): void => {
    usage.apply({ ...command(), atMs, unused: [{ holder: 'ada', quota: 'calls' }] })
  }
  usage.apply(command(report(1, count(3, endless))))
  drop(1_000)
  usage.apply(command(report(2, count(3, endless))))
  drop(1_000 + QUOTA_PERIOD_MS_MAX)
  expect(usedOf(usage)).toBe(6)
  drop(1_000 + 2 * QUOTA_PERIOD_MS_MAX)
  expect(usage.of('ada')).toBeNull()
})

describe('with a wrong clock', () => {
  const DAY_MS = 86_400_000
  const TODAY = Date.UTC(2030, 1, 10)
  const NOON = TODAY + DAY_MS / 2
  const dayIn = (days: number) => ({ startMs: TODAY + days * DAY_MS, periodMs: DAY_MS })
  const ROLLING = { startMs: null, periodMs: DAY_MS }

  /** Applies commands on a leader whose clock is `days` ahead, and restarts after each. */
  function cluster() {
    const kept = new Kept()
    let sequence = 0
    const apply = (days: number, next: UsageCommand) => {
      const applied = kept.restore().apply({ ...next, atMs: NOON + days * DAY_MS })
      kept.write(applied.records)
      return applied
    }
    return {
      use: (days: number, used: number, period: Partial<UsageCount>) =>
        apply(days, command(report(++sequence, count(used, period)))),
      adjust: (amount: number | null) =>
        apply(0, { ...command(), adjustments: [{ consumer: 'ada', quota: 'calls', amount }] }),
    }
  }

  test('use on a gateway that is ahead counts in the current period', () => {
    const { use } = cluster()
    use(0, 3, dayIn(0))
    const ahead = use(0, 1, dayIn(2))
    expect(ahead.grown).toMatchObject([{ startMs: TODAY, used: 4 }])
    expect(ahead.totals).toMatchObject([{ startMs: dayIn(2).startMs, used: 4 }])
    expect(use(0, 1, dayIn(0)).totals).toMatchObject([{ startMs: TODAY, used: 5 }])
    expect(use(2, 0, dayIn(2)).totals).toMatchObject([{ startMs: dayIn(2).startMs, used: 0 }])
  })

  test.each([
    { period: 'hour' },
    { period: 'week', utcOffsetMinutes: -300 },
    { period: 'month', utcOffsetMinutes: 840 },
    { period: 'year', utcOffsetMinutes: -720 },
  ] as const)('a first use from the future counts in the current $period', (quota) => {
    const periodAt = (atMs: number) => {
      const startMs = calendarStart(quota, atMs) ?? 0
      return { startMs, periodMs: periodEnd(quota, startMs) - startMs }
    }
    const { use } = cluster()
    use(0, 1, periodAt(NOON + 800 * DAY_MS))
    expect(use(0, 1, periodAt(NOON)).totals).toMatchObject([{ used: 2 }])
  })

  test.each([[[2]], [[2, 40]], [[-2]], [[2, -400]]])(
    'the count continues after leader and gateway were off by %j days',
    (jumps) => {
      for (const periodIn of [dayIn, () => ROLLING]) {
        const { use } = cluster()
        use(0, 5, periodIn(0))
        for (const days of jumps) use(days, 1, periodIn(days))
        expect(use(0, 0, periodIn(0)).totals).toMatchObject([{ used: 5 }])
        // Alerts fire between `before` and `used`, so none is repeated.
        expect(use(0, 1, periodIn(0)).grown).toMatchObject([{ before: 5, used: 6 }])
      }
    },
  )

  test.each([2, -2])('a leader that is off by %i days keeps counting calendar periods', (days) => {
    const { use } = cluster()
    use(0, 5, dayIn(0))
    expect(use(days, 1, dayIn(0)).totals).toMatchObject([{ startMs: TODAY, used: 6 }])
    expect(use(0, 1, dayIn(0)).totals).toMatchObject([{ used: 7 }])
  })

  test('a leader that was behind by less than a period does not reset the count', () => {
    const { use } = cluster()
    use(0, 1_000, ROLLING)
    use(-1 / 8, 1, ROLLING)
    expect(use(0, 1, ROLLING).totals).toMatchObject([{ used: 1_001 }])
  })

  test('an exhausted period from the future rejects no request', () => {
    const { use } = cluster()
    use(2, 100, ROLLING)
    expect(use(0, 0, ROLLING).totals).toMatchObject([{ used: 0 }])
  })

  test('top-up and reset apply to the current period, and reset clears future ones', () => {
    const { use, adjust } = cluster()
    use(0, 5, dayIn(0))
    use(2, 1, dayIn(2))
    expect(adjust(2).totals).toMatchObject([{ startMs: TODAY, used: 3 }])
    expect(adjust(null).totals).toMatchObject([{ startMs: TODAY, used: 0 }])
    expect(use(2, 1, dayIn(2)).totals).toMatchObject([{ used: 1 }])
  })
})
