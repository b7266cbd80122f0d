import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type {
  CountName,
  KeptCount,
  UsageCommand,
  UsageRecord,
  UsageSource,
} from '../../../control-plane/ports.ts'
import { Usage } from '../../../control-plane/state-machine/usage.ts'
import { QUOTA_PERIOD_MS_MAX, USAGE_SOURCES_MAX } from '../../../shared/limits/limits.ts'
import type { UsageCount, UsageReport } from '../../../shared/protocols/usage-protocol.ts'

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
  expect(new Usage({ usageCounts: kept }).totalsOf([{ consumer: 'ada', quota }])).toMatchObject([
    { consumer: 'ada', used: 7 },
  ])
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

test('an unused count is dropped when its period is over, not before', () => {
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

test('an endless count is dropped after a year without use', () => {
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
