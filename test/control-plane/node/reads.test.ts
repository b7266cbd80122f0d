import { expect, test } from 'vitest'
import { Reads } from '#control-plane/node/reads.ts'
import { ManualClock } from '../manual-clock.ts'

function setUp(): { clock: ManualClock; asked: string[]; reads: Reads } {
  const clock = new ManualClock()
  const asked: string[] = []
  return { clock, asked, reads: new Reads(clock, 'n1', (context) => asked.push(context)) }
}

test('a read starts a round immediately and gets its index', async () => {
  const { asked, reads } = setUp()
  const point = reads.point(100)
  expect(asked).toEqual(['n1-1'])
  reads.onReadState({ context: 'n1-1', index: 42 })
  expect(await point).toBe(42)
})

test('a read that arrives during a round waits for the next one, because that round started too early for it', async () => {
  const { asked, reads } = setUp()
  const first = reads.point(100)
  const late = [reads.point(100), reads.point(100)]
  expect(asked).toEqual(['n1-1'])
  reads.onReadState({ context: 'n1-1', index: 5 })
  expect(await first).toBe(5)
  // Both late reads share one round.
  expect(asked).toEqual(['n1-1', 'n1-2'])
  reads.onReadState({ context: 'n1-2', index: 8 })
  expect(await Promise.all(late)).toEqual([8, 8])
})

test('the response to another round is ignored', async () => {
  const { reads } = setUp()
  const point = reads.point(100)
  reads.onReadState({ context: 'n2-1', index: 1 })
  reads.onReadState({ context: 'n1-1', index: 2 })
  expect(await point).toBe(2)
})

test('an unanswered round is repeated with the same context', async () => {
  const { clock, asked, reads } = setUp()
  const point = reads.point(1_000)
  clock.pass(99)
  reads.onTick()
  expect(asked).toHaveLength(1)
  clock.pass(1)
  reads.onTick()
  expect(asked).toEqual(['n1-1', 'n1-1'])
  reads.onReadState({ context: 'n1-1', index: 3 })
  expect(await point).toBe(3)
})

test('without a leader a read fails with NO_LEADER, and does not block later reads', async () => {
  const { clock, asked, reads } = setUp()
  const point = reads.point(50)
  clock.pass(50)
  await expect(point).rejects.toMatchObject({ code: 'NO_LEADER' })
  const next = reads.point(500)
  clock.pass(100)
  reads.onTick()
  expect(asked).toEqual(['n1-1', 'n1-2'])
  reads.onReadState({ context: 'n1-2', index: 4 })
  expect(await next).toBe(4)
})
