// @module-tag slow
/**
 * Goal: workers share exact counters, refused requests count nothing, and a dead worker's holds are released. Method:
 * several tables over one memory in this thread, and real threads that use one limit at full speed.
 */
import { Worker } from 'node:worker_threads'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  COUNTERS_PER_PAGE,
  CLIENT_CHOSEN_PER_PAGE,
  makeCounterMemory,
  type CounterMemory,
} from '#gateway/callers/limits/counter-memory.ts'
import { Counters, PAGE_FULL, releaseWorker } from '#gateway/callers/limits/counters.ts'
import { KeyHash } from '#gateway/callers/limits/key-hash.ts'
import type { CounterRule } from '#gateway/callers/limits/rules.ts'
import { isClientChosen } from '#shared/callers/client-chosen-keys.ts'

const NOW = 1_000_000_000

function rule(limit: number, more: Partial<CounterRule> = {}): CounterRule {
  return { algorithm: 'sliding-window', limit, windowMs: 60_000, burst: limit, ...more }
}

const CONCURRENT_TWO = { slow: rule(2, { algorithm: 'concurrency', windowMs: 1 }) }

function keyOf(text: string): KeyHash {
  const hash = new KeyHash()
  hash.start(1, 2)
  hash.text(text)
  return hash
}

function counters(room = 1_024): Counters {
  return new Counters(makeCounterMemory(room, 1, [1, 2]), 0)
}

/** Charges these limits. -1 if all were counted. */
function ask(table: Counters, charges: Readonly<Record<string, CounterRule>>, nowMs = NOW): number {
  table.clear()
  for (const [key, each] of Object.entries(charges)) table.charge(each, 1, keyOf(key), true)
  return table.decide(nowMs)
}

function times(n: number, run: () => number): readonly number[] {
  return Array.from({ length: n }, run)
}

describe('a decision', () => {
  test('counts all of its limits or none', () => {
    const table = counters()
    const both = { few: rule(3), many: rule(10) }
    expect(times(5, () => ask(table, both))).toEqual([-1, -1, -1, 0, 0])
    expect(ask(table, { many: rule(10) })).toBe(-1)
    expect(table.at(0).remaining).toBe(6)
  })

  test.each([
    // Half of the previous window still counts, and nothing of the one before.
    ['sliding-window', 0, 6],
    ['sliding-window', 90_000, 8],
    ['sliding-window', 150_000, 10],
    ['fixed-window', 0, 6],
    ['fixed-window', 60_000, 10],
    ['token-bucket', 0, 6],
    ['token-bucket', 6_000, 7],
    ['concurrency', 0, 6],
  ] as const)('%s, refunded %i ms later, preserves the counts of others', (algorithm, ms, left) => {
    const table = counters()
    const windowMs = algorithm === 'concurrency' ? 1 : 60_000
    const beganMs = NOW - (NOW % 60_000)
    const one = { k: rule(10, { algorithm, windowMs }) }
    times(4, () => ask(table, one, beganMs))
    ask(table, one, beganMs)
    const counted = table.counted()
    table.refund(counted, beganMs, beganMs + ms)
    expect(counted[0]?.remaining).toBe(left)
    expect(ask(table, one, beganMs + ms)).toBe(-1)
    expect(table.at(0).remaining).toBe(left - 1)
  })

  test('returns the longest wait', () => {
    const table = counters()
    const both = { a: rule(1, { windowMs: 1_000 }), b: rule(1, { windowMs: 50_000 }) }
    ask(table, both)
    expect(ask(table, both)).toBe(0)
    expect(table.waitMs).toBeGreaterThan(49_000)
  })
})

test.each(['sliding-window', 'fixed-window', 'token-bucket'] as const)(
  '%s: at ten times the limit, 60 s admit the configured rate within 2 %%',
  (algorithm) => {
    const perSecond = { a: rule(100, { algorithm, windowMs: 1_000 }) }
    // Both at the start of a window, and so late in it that a whole limit is still used up.
    const admitted = [NOW, NOW + 900].map((beganMs) => {
      const table = counters()
      const asked = Array.from({ length: 60_000 }, (_, ms) => ask(table, perSecond, beganMs + ms))
      return asked.filter((answer) => answer < 0).length
    })
    expect(Math.min(...admitted)).toBeGreaterThanOrEqual(6_000 * 0.98)
    expect(Math.max(...admitted)).toBeLessThanOrEqual(6_000 * 1.02)
  },
)

test('workers share counters', () => {
  const memory = makeCounterMemory(1_024, 3, [1, 2])
  const workers = [0, 1, 2].map((worker) => new Counters(memory, worker))
  const answers = times(10, () => 0).flatMap(() =>
    workers.map((each) => ask(each, { a: rule(10) })),
  )
  expect(answers.filter((answer) => answer < 0)).toHaveLength(10)
})

describe('counter capacity', () => {
  /** Fills a page. */
  function full(): Counters {
    const table = counters(COUNTERS_PER_PAGE)
    for (let i = 0; i < COUNTERS_PER_PAGE; i++) ask(table, { [`key ${i}`]: rule(5) })
    return table
  }

  test('that is exhausted lets fail-open limits pass uncounted, and rejects for fail-closed ones', () => {
    const table = full()
    expect(times(9, () => ask(table, { another: rule(5) }))).toEqual(times(9, () => -1))
    expect(table.uncounted).toBe(1)
    table.clear()
    table.charge(rule(5), 1, keyOf('another'), false)
    expect([table.decide(NOW), table.uncounted]).toEqual([0, 1])
  })

  test('that is exhausted stays assigned to its counters', () => {
    const table = full()
    expect(times(5, () => ask(table, { 'key 7': rule(5) }))).toEqual([-1, -1, -1, -1, 0])
  })

  test('is free again as soon as a counter expires', () => {
    const table = full()
    const later = (Math.floor(NOW / 60_000) + 2) * 60_000
    expect([ask(table, { another: rule(1) }, later - 1), table.uncounted]).toEqual([-1, 1])
    expect(times(2, () => ask(table, { another: rule(1) }, later))).toEqual([-1, 0])
    expect(table.uncounted).toBe(0)
  })

  test('is free again as soon as a concurrent request ends', () => {
    const table = counters(COUNTERS_PER_PAGE)
    ask(table, CONCURRENT_TWO)
    const { hold } = table.at(0)
    for (let i = 1; i < COUNTERS_PER_PAGE; i++) ask(table, { [`key ${i}`]: rule(5) })
    expect([ask(table, { another: rule(1) }), table.uncounted]).toEqual([-1, 1])
    table.release(hold)
    expect([ask(table, { another: rule(1) }), table.uncounted]).toEqual([-1, 0])
  })

  test('is not used by refused requests', () => {
    const table = counters(COUNTERS_PER_PAGE)
    for (let i = 0; i < 500; i++) ask(table, { none: rule(0), [`key ${i}`]: rule(5) }, NOW + i)
    expect([ask(table, { fresh: rule(5) }, NOW + 501), table.uncounted]).toEqual([-1, 0])
  })
})

describe('client-chosen keys', () => {
  function askMadeUp(table: Counters, text: string, nowMs = NOW): number {
    const key = keyOf(text)
    key.clientChosen()
    table.clear()
    table.charge(rule(1), 1, key, true)
    return table.decide(nowMs)
  }

  /** Fills a page with as many such keys as it accepts. */
  function flooded(): Counters {
    const table = counters(COUNTERS_PER_PAGE)
    for (let i = 0; i < 1_000; i++) askMadeUp(table, `value ${i}`)
    return table
  }

  test('fill half of a page, and never the other half', () => {
    const table = flooded()
    expect(askMadeUp(table, 'another')).toBe(PAGE_FULL)
    expect(table.hasNoRoom(0)).toBe(true)
    const known = Array.from({ length: CLIENT_CHOSEN_PER_PAGE }, (_, i) => ({
      [`key ${i}`]: rule(1),
    }))
    for (const charges of known) expect([ask(table, charges), table.uncounted]).toEqual([-1, 0])
    for (const charges of known) expect(ask(table, charges)).toBe(0)
    // The keys that already got a counter still count too.
    expect(askMadeUp(table, 'value 0')).toBe(0)
  })

  test('count nothing of a request while their capacity is exhausted', () => {
    const table = flooded()
    const key = keyOf('another')
    key.clientChosen()
    const both = (): number => {
      table.clear()
      table.charge(rule(1), 1, keyOf('known'), true)
      table.charge(rule(1), 1, key, true)
      return table.decide(NOW)
    }
    expect([both(), both()]).toEqual([PAGE_FULL, PAGE_FULL])
    expect([table.hasNoRoom(0), table.hasNoRoom(1)]).toEqual([false, true])
    table.rename(1, keyOf('group'))
    expect(table.decide(NOW)).toBe(-1)
    expect(ask(table, { known: rule(1) })).toBe(0)
    expect(ask(table, { group: rule(1) })).toBe(0)
  })

  test('regain capacity when their counters expire', () => {
    const table = flooded()
    const later = (Math.floor(NOW / 60_000) + 2) * 60_000
    expect(askMadeUp(table, 'another', later - 1)).toBe(PAGE_FULL)
    expect(askMadeUp(table, 'another', later)).toBe(-1)
    expect(askMadeUp(table, 'another', later)).toBe(0)
  })

  test('are distinguishable from other keys, and never collide', () => {
    const values = Array.from({ length: 20_000 }, (_, i) => `value ${i}`)
    const hashes = values.map((text) => {
      const key = keyOf(text)
      const isTaken = isClientChosen(key.a, key.b)
      key.clientChosen()
      return { isTaken, isTold: isClientChosen(key.a, key.b), text: `${key.a} ${key.b}` }
    })
    expect(hashes.filter(({ isTold }) => !isTold)).toEqual([])
    expect(hashes.filter(({ isTaken }) => isTaken).length).toBeLessThan(5)
    expect(new Set(hashes.map(({ text }) => text)).size).toBe(values.length)
  })
})

test('a check without locks shows that a counter was never used', () => {
  const table = counters(COUNTERS_PER_PAGE)
  const mayCount = (key: string): boolean => {
    table.clear()
    table.charge(rule(5), 1, keyOf(key), true)
    return table.mayCount(0)
  }
  expect(mayCount('key 1')).toBe(false)
  for (let i = 0; i < COUNTERS_PER_PAGE; i++) ask(table, { [`key ${i}`]: rule(5) })
  expect([mayCount('key 1'), mayCount('another')]).toEqual([true, false])
})

test('two keys in one page have separate counters', () => {
  fc.assert(
    fc.property(fc.uniqueArray(fc.string(), { minLength: 2, maxLength: 40 }), (keys) => {
      const table = counters(COUNTERS_PER_PAGE)
      for (const key of keys) expect(ask(table, { [`k${key}`]: rule(1) })).toBe(-1)
      for (const key of keys) expect(ask(table, { [`k${key}`]: rule(1) })).toBe(0)
    }),
  )
})

test('keys are spread evenly, and neighbouring texts do not run together', () => {
  const hashes = new Set<string>()
  const pages = new Uint32Array(64)
  for (let i = 0; i < 20_000; i++) {
    const hash = keyOf(`consumer-${i}`)
    hashes.add(`${hash.a} ${hash.b}`)
    const page = (hash.b >>> 6) & 63
    pages[page] = (pages[page] ?? 0) + 1
  }
  expect(hashes.size).toBe(20_000)
  // 312.5 on average, with a deviation of 17.6.
  expect(Math.min(...pages)).toBeGreaterThan(312 - 5 * 18)
  expect(Math.max(...pages)).toBeLessThan(312 + 5 * 18)
  const [one, other] = [keyOf('ab'), keyOf('a')]
  one.text('c')
  other.text('bc')
  expect([one.a, one.b]).not.toEqual([other.a, other.b])
})

describe('a worker that died', () => {
  test('releases its holds', () => {
    const memory = makeCounterMemory(1_024, 2, [1, 2])
    const [dead, alive] = [new Counters(memory, 0), new Counters(memory, 1)]
    const asked = [dead, alive, alive].map((each) => ask(each, CONCURRENT_TWO))
    expect(asked).toEqual([-1, -1, 0])
    releaseWorker(memory, 0, 2)
    expect(times(2, () => ask(alive, CONCURRENT_TWO))).toEqual([-1, 0])
  })

  test('leaves no lock behind', () => {
    const memory = makeCounterMemory(COUNTERS_PER_PAGE, 2, [1, 2])
    const alive = new Counters(memory, 1)
    Atomics.store(new Int32Array(memory.buffer), 0, 1)
    // While the page is locked nothing can be counted, and nothing waits forever.
    expect([ask(alive, { a: rule(1) }), alive.uncounted]).toEqual([-1, 1])
    releaseWorker(memory, 0, 2)
    expect(times(2, () => ask(alive, { a: rule(1) }))).toEqual([-1, 0])
  })
})

test('a hold is released once', () => {
  const table = counters()
  ask(table, CONCURRENT_TWO)
  const { hold } = table.at(0)
  ask(table, CONCURRENT_TWO)
  table.release(hold)
  table.release(hold)
  expect(times(2, () => ask(table, CONCURRENT_TWO))).toEqual([-1, 0])
})

test('threads that share a limit admit exactly as many requests as it allows', async () => {
  const memory = makeCounterMemory(1_024, 4, [1, 2])
  const gate = new Int32Array(new SharedArrayBuffer(4))
  const admitted = await Promise.all([0, 1, 2, 3].map((worker) => hammer(memory, worker, gate)))
  expect(admitted.reduce((sum, each) => sum + each, 0)).toBe(5_000)
})

/** How many of a thread's 10,000 requests were admitted. */
async function hammer(memory: CounterMemory, worker: number, gate: Int32Array): Promise<number> {
  const file = new URL('./hammer.ts', import.meta.url)
  const thread = new Worker(file, {
    workerData: { memory, worker, gate, requests: 10_000, nowMs: NOW },
  })
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  thread.on('message', resolve)
  thread.on('error', reject)
  const admitted = await promise
  await thread.terminate()
  return admitted
}

test('counts from other gateways are added, even beyond the limit', () => {
  const table = counters()
  const { a, b } = keyOf('shared')
  table.countElsewhere(rule(3), 2, { a, b }, NOW)
  expect(ask(table, { shared: rule(3) })).toBe(-1)
  expect(ask(table, { shared: rule(3) })).toBe(0)
  table.countElsewhere(rule(3), 5, { a, b }, NOW)
  expect(ask(table, { shared: rule(3) })).toBe(0)
  expect(ask(table, { other: rule(3) })).toBe(-1)
})
