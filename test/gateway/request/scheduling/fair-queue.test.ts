// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { FairQueue } from '#gateway/request/scheduling/fair-queue.ts'

type Item = { readonly party: number; readonly bytes: number }

const ONE = { team: '', api: '', caller: '' }

const party = fc.record({
  stepMs: fc.integer({ min: 1, max: 50 }),
  connections: fc.integer({ min: 1, max: 40 }),
})

test.each(['team', 'api', 'caller'])(
  'each %s gets the same time, however long and many its steps are',
  (level) => {
    fc.assert(
      fc.property(fc.array(party, { minLength: 2, maxLength: 5 }), (parties) => {
        const queue = new FairQueue<Item>()
        // Below its own level, a party has an API and a caller for each of its connections.
        const add = (at: number, connection: number): void => {
          const [own, many] = [`${at}`, `${at} ${connection}`]
          const key = {
            ...ONE,
            ...(level !== 'caller' && { caller: many }),
            ...(level === 'team' && { api: many }),
            [level]: own,
          }
          queue.add(key, { party: at, bytes: 1 + connection })
        }
        for (const [at, { connections }] of parties.entries())
          for (let n = 0; n < connections; n++) add(at, n)
        const usedMs = parties.map(() => 0)
        for (let turn = 0; turn < 500; turn++) {
          const { item, charge } = queue.dequeue()!
          const { stepMs } = parties[item.party]!
          usedMs[item.party] = (usedMs[item.party] ?? 0) + stepMs
          add(item.party, item.bytes - 1)
          charge(stepMs)
        }
        expect(Math.max(...usedMs) - Math.min(...usedMs)).toBeLessThanOrEqual(50)
      }),
    )
  },
)

test('an API that returns after a long step waits until the others have had as much time', () => {
  const queue = new FairQueue<Item>()
  const order: number[] = []
  queue.add({ ...ONE, api: 'long' }, { party: 0, bytes: 1 })
  for (let n = 0; n < 20; n++) queue.add({ ...ONE, api: 'short' }, { party: 1, bytes: 1 })
  for (let turn = 0; turn < 12; turn++) {
    const { item, charge } = queue.dequeue()!
    order.push(item.party)
    charge(item.party === 0 ? 10 : 1)
    if (item.party === 0) queue.add({ ...ONE, api: 'long' }, item)
  }
  expect(order.join('')).toBe('011111111110')
})

test('thousands of callers are all served, and leave nothing behind', () => {
  const queue = new FairQueue<Item>()
  for (let at = 0; at < 2_000; at++) queue.add({ ...ONE, caller: `${at}` }, { party: at, bytes: 2 })
  const served = new Set<number>()
  for (let next = queue.dequeue(); next !== null; next = queue.dequeue()) {
    served.add(next.item.party)
    next.charge(1)
  }
  expect([served.size, queue.bytes]).toEqual([2_000, 0])
})
