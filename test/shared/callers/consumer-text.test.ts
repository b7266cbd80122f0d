// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { keyHashesIn, packedBytesMax, packText, unpackText } from '#shared/callers/consumer-text.ts'
import { consumerText } from '../../gateway/callers/consumers/consumer-texts.ts'

function roundTrip(text: string): { readonly text: string; readonly packed: number } {
  const bytes = Buffer.from(text)
  const into = new Uint8Array(packedBytesMax(bytes.length))
  const packed = packText(bytes, { from: 0, to: bytes.length }, into, [])
  expect(packed).toBeLessThanOrEqual(into.length)
  return { text: unpackText(into, 0, packed), packed }
}

test('a typical Consumer takes less than half the size of its text', () => {
  const text = consumerText('c0000001', { keys: ['a'] })
  const { text: back, packed } = roundTrip(text)
  expect(back).toBe(text)
  expect(packed / text.length).toBeLessThan(0.45)
})

test('a hash of the wrong form comes back unchanged', () => {
  for (const value of [
    'ab',
    'F'.repeat(64),
    'f'.repeat(63),
    'f'.repeat(65),
    `${'f'.repeat(63)}g`,
  ]) {
    const text = `{"keys":[{"name":"x","hash":"${value}"}]}`
    expect(roundTrip(text).text).toBe(text)
  }
})

test('any JSON comes back unchanged, even with spaces between its members', () => {
  fc.assert(
    fc.property(fc.jsonValue(), fc.constantFrom('', '\t', ' '), (value, space) => {
      const text = JSON.stringify({ kind: 'Consumer', name: 'a', spec: value }, null, space)
      expect(roundTrip(text).text).toBe(text)
    }),
  )
})

test('a long non-ASCII text comes back unchanged', () => {
  const text = JSON.stringify({ kind: 'Consumer', name: 'a', description: 'ü€😀"\\'.repeat(5_000) })
  expect(roundTrip(text).text).toBe(text)
})

/** Finds the string values by which a Consumer is looked up, in the simplest way. */
function shownIn(text: string): readonly number[] {
  const members = /(?<=[{,])"(?:hash|username|keyId|fingerprint|subject)":"/g
  return Array.from(text.matchAll(members), (found) => found.index + found[0].length)
}

test('the values by which a Consumer is looked up are found everywhere in its text', () => {
  const name = fc.constantFrom('hash', 'username', 'keyId', 'fingerprint', 'subject', 'name', 'x')
  const value = fc.oneof(
    fc.string(),
    fc.constantFrom('a"', '"', '":', '\\', 'f'.repeat(64), '2026', '"hash'),
  )
  const members = fc.dictionary(name, value)
  fc.assert(
    fc.property(fc.array(members), members, fc.boolean(), (keys, labels, isSpaced) => {
      const spec = { credentials: { keys, basic: keys }, metadata: labels }
      const text = JSON.stringify({ kind: 'Consumer', name: 'a', labels, spec })
      const bytes = Buffer.from(isSpaced ? `${text}\t` : text)
      const values: number[] = [-1]
      const into = new Uint8Array(packedBytesMax(bytes.length))
      packText(bytes, { from: 0, to: bytes.length }, into, values)
      const missed = shownIn(bytes.toString('latin1')).filter((at) => !values.includes(at))
      expect(missed).toEqual([])
    }),
    { numRuns: 2_000 },
  )
})

test('hashes of keys are found without a parser, or the result says that one is needed', () => {
  const word = fc.stringMatching(/^[a-z]{1,8}$/)
  const odd = fc.oneof(fc.string(), fc.constantFrom('"', '"hash":"', '"]},"revision":', 'é'))
  const text = fc.oneof({ weight: 9, arbitrary: word }, { weight: 1, arbitrary: odd })
  const maybe = <T>(what: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
    fc.option(what, { nil: undefined, freq: 2 })
  const seldom = <T>(what: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
    fc.oneof({ weight: 5, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary: what })
  const hash = fc.constantFrom('a', 'b', 'c').map((digit) => digit.repeat(64))
  const specOf = fc.record({
    credentials: fc.record({
      basic: seldom(fc.array(fc.record({ hash: text, username: text }), { maxLength: 2 })),
      certificates: seldom(fc.array(fc.record({ fingerprint: hash }), { maxLength: 2 })),
      keys: maybe(
        fc.array(fc.record({ hash, lastFour: maybe(text), name: word }), { maxLength: 3 }),
      ),
    }),
    metadata: seldom(fc.dictionary(word, text)),
    plans: maybe(fc.array(word, { maxLength: 2 })),
  })
  let found = 0
  fc.assert(
    fc.property(maybe(fc.dictionary(word, text)), specOf, (labels, spec) => {
      const end = { revision: 12, createdRevision: 3 }
      const definition = JSON.stringify({ kind: 'Consumer', name: 'a', labels, spec, ...end })
      const bytes = Buffer.from(definition)
      const into = Buffer.alloc(packedBytesMax(bytes.length))
      const packed = into.subarray(0, packText(bytes, { from: 0, to: bytes.length }, into, []))
      const places = keyHashesIn(packed)
      if (places === null) return
      found++
      const { basic = [], certificates = [], keys = [] } = spec.credentials
      expect([...basic, ...certificates]).toEqual([])
      const hashes = places.map((at) => packed.toString('hex', at, at + 32))
      expect(hashes).toEqual(keys.map((key) => key.hash))
    }),
    { numRuns: 3_000 },
  )
  expect(found).toBeGreaterThan(100)
})

test('a Consumer with keys, labels and Plans needs no parser', () => {
  const key = { createdAt: '2026-12-18T15:01:30.123Z', hash: 'f'.repeat(64), name: 'main' }
  const spec = { credentials: { keys: [key, key] }, plans: ['gold', 'silver'] }
  for (const labels of [undefined, { org: 'acme', team: 'a' }]) {
    const text = { kind: 'Consumer', name: 'ada', labels, spec, revision: 1, createdRevision: 1 }
    const bytes = Buffer.from(JSON.stringify(text))
    const into = Buffer.alloc(packedBytesMax(bytes.length))
    packText(bytes, { from: 0, to: bytes.length }, into, [])
    expect(keyHashesIn(into)).toHaveLength(2)
  }
})
