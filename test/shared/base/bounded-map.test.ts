import { expect, test } from 'vitest'
import { BoundedMap } from '#shared/base/bounded-map.ts'

test('a full map evicts the entry that was set first, even if it was read since', () => {
  const map = new BoundedMap<string, number>(3)
  for (const key of ['a', 'b', 'c', 'a']) map.set(key, 1)
  map.get('b')
  map.set('d', 1)
  expect([...map.keys()]).toEqual(['c', 'a', 'd'])
})

test('replaced, deleted and cleared values no longer count towards the size', () => {
  const map = new BoundedMap<string, number>(100, { sizeMax: 10, sizeOf: (value) => value })
  map.set('gone', 9)
  map.clear()
  for (const key of ['a', 'a', 'b']) map.set(key, 5)
  map.delete('b')
  map.set('c', 5)
  expect([...map.keys()]).toEqual(['a', 'c'])
  map.set('d', 6)
  expect([...map.keys()]).toEqual(['d'])
})
