import { expect, test } from 'vitest'
import { reconnectMs } from '#gateway/control/reconnect.ts'

const waits = (isRefused: boolean, failures: readonly number[]) =>
  failures.map((each) =>
    reconnectMs({ failures: each, nodes: 3, isRefused, fleetSize: 0, chance: 1 }),
  )

test('the other nodes are tried immediately, then each wait is longer than the last', () => {
  expect(waits(false, [1, 2, 3, 6, 9, 99])).toEqual([0, 0, 50, 100, 200, 2_000])
})

test('a refused gateway retries only every 30 s in the end', () => {
  expect(waits(true, [1, 2, 3, 6, 9, 99])).toEqual([0, 0, 50, 100, 200, 30_000])
  expect(reconnectMs({ failures: 99, nodes: 3, isRefused: true, fleetSize: 0, chance: 0 })).toBe(
    15_000,
  )
})

test('the first wait is random, and longer in a larger fleet', () => {
  const first = (fleetSize: number, chance: number) =>
    reconnectMs({ failures: 1, nodes: 3, isRefused: false, fleetSize, chance })
  expect([first(10, 1), first(1_000, 1), first(5_000, 1)]).toEqual([4, 400, 2_000])
  expect([first(5_000, 0), first(5_000, 0.5)]).toEqual([0, 1_000])
})

test('a large fleet spreads each round, but does not wait between the nodes of the first', () => {
  const wait = (failures: number) =>
    reconnectMs({ failures, nodes: 3, isRefused: false, fleetSize: 5_000, chance: 1 })
  expect([2, 3, 99].map(wait)).toEqual([0, 2_050, 4_000])
})
