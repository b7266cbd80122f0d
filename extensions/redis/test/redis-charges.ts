import { onTestFinished } from 'vitest'
import type { StoreCharge } from '#gateway/callers/limits/limit-store.ts'
import type { CounterRule } from '#gateway/callers/limits/rules.ts'
import { limitsOf, settingsOf, type TestLimits } from './redis-server.ts'
import { longWindowMs } from '#test/gateway/support/long-window.ts'

const WINDOW_MS = longWindowMs()

/** Makes a `charge` count concurrent requests. */
export const CONCURRENT = { algorithm: 'concurrency', window: '1ms' } as const

/** One request against a fixed window that outlasts the test. */
export function charge(limit: number, more: Partial<CounterRule> = {}, key = 'k'): StoreCharge {
  const rule = { algorithm: 'fixed-window', limit, windowMs: WINDOW_MS, burst: limit } as const
  return { key, rule: { ...rule, ...more }, cost: 1 }
}

/** How many concurrent requests pass. */
export async function admitted(
  limits: TestLimits['limits'],
  asked: StoreCharge,
  n: number,
): Promise<number> {
  const all = await Promise.all(Array.from({ length: n }, () => limits.decide([asked])))
  return all.filter((decision) => decision?.refusing === -1).length
}

/** Opens limits for a value of `--redis`, until the test ends. Leases neither expire nor get renewed in that time. */
export async function connectTo(url: string, answerMs?: number): Promise<TestLimits> {
  const opened = await limitsOf(settingsOf(url, answerMs), { leaseMs: 3_600_000 })
  onTestFinished(() => opened.limits.close())
  return opened
}
