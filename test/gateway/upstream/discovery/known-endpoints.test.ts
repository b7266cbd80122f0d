import { describe, expect, test } from 'vitest'
import { KnownEndpoints, type LookupResult } from '#gateway/upstream/discovery/known-endpoints.ts'

const MOMENT = { nowMs: 1_000, ttlMsMin: 100 }

function found(...hosts: readonly string[]): LookupResult {
  const endpoints = hosts.map((host) => ({ host, port: 80, weight: 1, name: null }))
  return { type: 'found', endpoints, ttlMs: 5_000 }
}

const NOTHING: LookupResult = { type: 'nothing', ttlMs: 2_000 }
const FAILED: LookupResult = { type: 'failed', reason: 'SERVFAIL' }

function hosts(known: KnownEndpoints): string[] | null {
  return known.endpoints?.map(({ host }) => host) ?? null
}

test('a result is valid until its lifetime ends, and a different order is not a change', () => {
  const known = new KnownEndpoints()
  expect(known.update(found('b', 'a'), MOMENT)).toEqual({ isChanged: true, refreshAfterMs: 5_000 })
  expect(known.update(found('a', 'b'), MOMENT)).toEqual({ isChanged: false, refreshAfterMs: 5_000 })
  expect(known.update(found('a', 'c'), MOMENT).isChanged).toBe(true)
  expect(hosts(known)).toEqual(['a', 'c'])
  const short = { ...MOMENT, ttlMsMin: 9_000 }
  expect(known.update(found('a', 'c'), short).refreshAfterMs).toBe(9_000)
})

test('a failing source changes nothing, and is queried less and less often', () => {
  const known = new KnownEndpoints()
  known.update(found('a'), MOMENT)
  const waits = Array.from({ length: 12 }, () => known.update(FAILED, { ...MOMENT, nowMs: 2_000 }))
  expect(waits.every(({ isChanged }) => !isChanged)).toBe(true)
  expect(waits.slice(0, 4).map(({ refreshAfterMs }) => refreshAfterMs)).toEqual([
    250, 500, 1_000, 2_000,
  ])
  expect(waits.at(-1)?.refreshAfterMs).toBe(30_000)
  expect(hosts(known)).toEqual(['a'])
  expect([known.foundAtMs, known.failure]).toEqual([1_000, 'SERVFAIL'])
  known.update(found('a'), MOMENT)
  expect(known.failure).toBeNull()
  expect(known.update(FAILED, MOMENT).refreshAfterMs).toBe(250)
})

describe('an empty result', () => {
  test('is accepted after three times in a row', () => {
    const known = new KnownEndpoints()
    known.update(found('a'), MOMENT)
    expect(known.update(NOTHING, MOMENT)).toEqual({ isChanged: false, refreshAfterMs: 2_000 })
    known.update(NOTHING, MOMENT)
    known.update(found('a'), MOMENT)
    known.update(NOTHING, MOMENT)
    // A failure neither counts nor resets the count.
    known.update(FAILED, MOMENT)
    known.update(NOTHING, MOMENT)
    expect(hosts(known)).toEqual(['a'])
    expect(known.update(NOTHING, MOMENT).isChanged).toBe(true)
    expect(hosts(known)).toEqual([])
  })

  test('is accepted immediately if nothing else was known', () => {
    const known = new KnownEndpoints()
    expect(known.update(FAILED, MOMENT).isChanged).toBe(false)
    expect(hosts(known)).toBeNull()
    expect(known.update(NOTHING, MOMENT).isChanged).toBe(true)
    expect(hosts(known)).toEqual([])
  })
})

test('endpoints that vanish stay for a time, unless they are down', () => {
  const known = new KnownEndpoints()
  const endpoints = ['a', 'b'].map((host) => ({ host, port: 80, weight: 1, name: null }))
  const afterNothing = (nowMs: number) => {
    known.update(NOTHING, { nowMs, ttlMsMin: 0, keepMs: 100 })
    return hosts(known)?.join('')
  }
  known.restore(endpoints)
  expect([0, 1, 2, 3].map(afterNothing)).toEqual(['ab', 'ab', 'ab', 'ab'])
  known.noteDown({ host: 'a', port: 80 })
  expect([4, 99, 100].map(afterNothing)).toEqual(['b', 'b', ''])
})
