import { expect, test } from 'vitest'
import { describeDifference } from '#control-plane/cluster/common-options.ts'

test.each([
  { what: 'no keys at all', a: [], b: [], difference: null },
  { what: 'the same key', a: ['k1'], b: ['k1'], difference: null },
  {
    what: 'a new key below the old one, on one of them',
    a: ['k1'],
    b: ['k1', 'k2'],
    difference: null,
  },
  { what: 'the new key first, on one of them', a: ['k1', 'k2'], b: ['k2', 'k1'], difference: null },
  { what: 'the old key dropped, on one of them', a: ['k2', 'k1'], b: ['k2'], difference: null },
  { what: 'a member, which reports no keys', a: undefined, b: ['k1'], difference: null },
  {
    what: 'different keys',
    a: ['k1'],
    b: ['k2'],
    difference: 'a runs with seal key k1, and b with seal key k2',
  },
  {
    what: 'a key that the other one cannot open yet',
    a: ['k1'],
    b: ['k2', 'k1'],
    difference: 'a runs with seal key k1, and b with seal key k2',
  },
  {
    what: 'a key on one of them only',
    a: [],
    b: ['k1'],
    difference: 'a runs without --seal-key, and b with seal key k1',
  },
])('two nodes with $what', ({ a, b, difference }) => {
  expect(describeDifference({ name: 'a', sealKeyIds: a }, { name: 'b', sealKeyIds: b })).toBe(
    difference,
  )
  expect(
    describeDifference({ name: 'b', sealKeyIds: b }, { name: 'a', sealKeyIds: a }) === null,
  ).toBe(difference === null)
})
