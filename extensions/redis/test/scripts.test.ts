// @module-tag slow
/**
 * Goal: a Redis decides exactly like a gateway. Method: random requests with several limits each, decided by
 * `gateway/callers/limits/rules.ts` and by the script in a real redis-server, at the same times of a test clock.
 */
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  count,
  NUMBERS_PER_COUNTER,
  remaining,
  resetMs,
  uncount,
  waitMs,
  type CounterRule,
} from '#gateway/callers/limits/rules.ts'
import { needs } from '#test/skips/needs.ts'
import { limitsOf, RedisServer, type TestLimits } from './redis-server.ts'

const T0 = 1_790_000_000_000
/** The counters that a request may use. */
const KEYS = 4

const rules = fc.record({
  algorithm: fc.constantFrom('sliding-window', 'fixed-window', 'token-bucket', 'concurrency'),
  limit: fc.integer({ min: 0, max: 12 }),
  // Long windows, because keys expire by the server's clock, which must not overtake the test clock.
  windowMs: fc.integer({ min: 60_000, max: 90_000_000 }),
  burst: fc.integer({ min: 1, max: 20 }),
})

const requests = fc.record({
  keys: fc.uniqueArray(fc.integer({ min: 0, max: KEYS - 1 }), { minLength: 1 }),
  cost: fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 14 })),
  /** In thousandths of the first limit's window. Sometimes the clock goes back. */
  after: fc.oneof(fc.integer({ min: 0, max: 200 }), fc.integer({ min: -2_500, max: 2_500 })),
  /** How many concurrent requests end before it. */
  ended: fc.integer({ min: 0, max: 2 }),
})

type Told = { readonly remaining: number; readonly resetMs: number }
type Decision = {
  readonly refusing: number
  readonly waitMs: number
  readonly states: readonly Told[]
}

/** The same decision by the gateway's rules: all limits are checked, then all are counted or none. */
class Counted {
  readonly #numbers = new Float64Array(KEYS * NUMBERS_PER_COUNTER)

  decide(
    asked: readonly { readonly rule: CounterRule; readonly cost: number; readonly key: number }[],
    nowMs: number,
  ): Decision {
    const at = (key: number): number => key * NUMBERS_PER_COUNTER
    const before = this.#numbers.slice()
    const waits = asked.map((each) => waitMs(each, this.#numbers, at(each.key), nowMs))
    const refusing = waits.findIndex((wait) => wait > 0)
    if (refusing < 0) for (const each of asked) count(each, this.#numbers, at(each.key))
    const decision = {
      refusing,
      waitMs: Math.max(...waits),
      states: asked.map(({ rule, key }) => ({
        remaining: remaining(rule, this.#numbers, at(key), nowMs),
        // Compare whole milliseconds only.
        resetMs: Math.ceil(resetMs(rule, this.#numbers, at(key), nowMs)),
      })),
    }
    // Redis stores nothing after a refusal. So tokens refilled in two steps differ in their last bits.
    if (refusing >= 0) this.#numbers.set(before)
    return decision
  }

  end(rule: CounterRule, key: number): void {
    uncount({ rule, cost: 1 }, this.#numbers, key * NUMBERS_PER_COUNTER, 0)
  }
}

/** A window that ends within a second would expire in Redis before the next request. */
function awayFromEnds(nowMs: number, all: readonly CounterRule[]): number {
  const isNear = all.some(({ windowMs }) => windowMs - (nowMs % windowMs) < 2_000)
  return isNear ? awayFromEnds(nowMs + 2_000, all) : nowMs
}

describe('a decision in Redis', needs('redis-server'), () => {
  let server: RedisServer
  let redis: TestLimits
  let nowMs = T0
  let runs = 0

  beforeAll(async () => {
    server = await RedisServer.open()
    redis = await limitsOf(server.settings, { epochMs: () => nowMs, leaseMs: 1e9 })
  })

  afterAll(async () => {
    redis.limits.close()
    await server.close()
  })

  test('decides like the rules of the gateway, at any time and for any charge', async () => {
    let decisions = 0
    let refusals = 0
    const property = fc.asyncProperty(
      fc.array(rules, { minLength: KEYS, maxLength: KEYS }),
      fc.array(requests, { minLength: 1, maxLength: 60, size: 'max' }),
      async (given, asked) => {
        runs += 1
        nowMs = T0
        const all = given.map((rule): CounterRule => {
          if (rule.algorithm === 'concurrency') return { ...rule, windowMs: 1 }
          return { ...rule, burst: rule.limit === 0 ? 0 : rule.burst }
        })
        const windows = all.filter(({ algorithm }) => algorithm !== 'concurrency')
        const expected = new Counted()
        const underWay: (() => void)[] = []
        for (const { keys, cost, after, ended } of asked) {
          const stepMs = Math.round(((windows[0]?.windowMs ?? 1_000) * after) / 1_000)
          nowMs = awayFromEnds(nowMs + stepMs, windows)
          for (const end of underWay.splice(0, ended)) end()
          const charges = keys.map((key) => {
            const rule = all[key] ?? NO_RULE
            return { rule, key, cost: rule.algorithm === 'concurrency' ? 1 : cost }
          })
          const stored = charges.map((charge) => ({ ...charge, key: `${runs}:${charge.key}` }))
          const decided = await redis.limits.decide(stored)
          const { release = null, ...decision } = decided ?? {}
          expect(decision).toEqual(expected.decide(charges, nowMs))
          decisions += 1
          if (decided !== null && decided.refusing >= 0) refusals += 1
          if (release === null) continue
          underWay.push(() => {
            release()
            for (const { rule, key } of charges) {
              if (rule.algorithm === 'concurrency') expected.end(rule, key)
            }
          })
        }
      },
    )
    await fc.assert(property, { numRuns: 200 })
    expect(decisions).toBeGreaterThan(2_000)
    expect(refusals).toBeGreaterThan(decisions / 10)
    expect(refusals).toBeLessThan(decisions - decisions / 10)
  })
})

const NO_RULE: CounterRule = { algorithm: 'fixed-window', limit: 0, windowMs: 60_000, burst: 0 }
