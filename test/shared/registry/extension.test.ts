import { expect, test } from 'vitest'
import { startParts, type LoadPart } from '#shared/registry/extension.ts'
import { sortByNeeds } from '#shared/registry/registry.ts'

const part =
  (name: string): LoadPart<string[]> =>
  () => ({
    start(events) {
      if (name === 'broken') throw new Error('it cannot start')
      events.push(`start ${name}`)
      return { [Symbol.dispose]: () => void events.push(`stop ${name}`) }
    },
  })

test('parts start in order and stop in reverse order, without those that are not needed', async () => {
  const events: string[] = []
  const running = await startParts([part('a'), undefined, () => null, part('b')], events)
  await running[Symbol.asyncDispose]()
  expect(events).toEqual(['start a', 'start b', 'stop b', 'stop a'])
})

test('if a part cannot start, those before it stop, and those after it never start', async () => {
  const events: string[] = []
  await expect(startParts([part('a'), part('broken'), part('b')], events)).rejects.toThrow(
    'it cannot start',
  )
  expect(events).toEqual(['start a', 'stop a'])
})

test('an extension comes after those that it needs', () => {
  const sorted = sortByNeeds([{ name: 'a', needs: ['c'] }, { name: 'b' }, { name: 'c' }])
  expect(sorted.map(({ name }) => name)).toEqual(['c', 'a', 'b'])
})

test('a missing extension and a cycle are refused by name', () => {
  const a = { name: 'a', needs: ['b'] }
  expect(() => sortByNeeds([a])).toThrow('"b" is listed, because "a" needs it')
  expect(() => sortByNeeds([a, { name: 'b', needs: ['a'] }])).toThrow('a, b, a')
})
