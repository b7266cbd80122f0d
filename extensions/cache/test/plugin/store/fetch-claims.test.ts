import { expect, test } from 'vitest'
import { makeCacheMemory } from '#extensions/cache/plugin/store/cache-memory.ts'
import { FetchClaims, releaseClaims } from '#extensions/cache/plugin/store/fetch-claims.ts'

test('one worker holds a key until it releases it or dies', () => {
  const memory = makeCacheMemory(1_048_576, [1, 2])
  const [one, two] = [new FetchClaims(memory, 0), new FetchClaims(memory, 1)]
  expect([one.claim('a'), two.claim('a'), two.claim('b')]).toEqual([0, 0, 1])
  two.release('a')
  expect(two.claim('a')).toBe(0)
  one.release('a')
  expect([two.claim('a'), one.claim('a')]).toEqual([1, 1])
  releaseClaims(memory, 1)
  expect([one.claim('a'), one.claim('b')]).toEqual([0, 0])
})

test('many keys can be claimed at a time', () => {
  const claims = new FetchClaims(makeCacheMemory(1_048_576, [1, 2]), 3)
  const taken = Array.from({ length: 5_000 }, (_, at) => claims.claim(`key ${at}`))
  expect(new Set(taken)).toEqual(new Set([3]))
})
