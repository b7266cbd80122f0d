import { expect, test } from 'vitest'
import { inSlices } from '#control-plane/node/slices.ts'
import { ManualClock } from '../manual-clock.ts'

/** A computation of `steps` steps that each take `ms` of the clock. */
function* work(clock: ManualClock, steps: number, ms: number): Generator<undefined, string> {
  for (let i = 0; i < steps; i++) {
    clock.pass(ms)
    yield
  }
  return 'done'
}

test('a short computation ends without yielding to the event loop', async () => {
  const clock = new ManualClock()
  const result = inSlices(clock, work(clock, 5, 1))
  expect(clock.pending).toBe(0)
  expect(await result).toBe('done')
})

test('a long computation yields to the event loop after each time slice', async () => {
  const clock = new ManualClock()
  let turns = 0
  const result = inSlices(clock, work(clock, 30, 3))
  const over = Symbol('over')
  for (;;) {
    turns += clock.pending
    clock.pass(0)
    const turn = new Promise<symbol>((resolve) => {
      setImmediate(() => resolve(over))
    })
    // An already resolved result wins the race.
    if ((await Promise.race([result, turn])) !== over) break
  }
  expect(await result).toBe('done')
  // 90 ms of work in slices of 8 ms. Each slice ends with the step that exceeds it.
  expect(turns).toBe(10)
})

test('an error in the computation is thrown to the caller', async () => {
  const clock = new ManualClock()
  await expect(
    inSlices(
      clock,
      (function* fail(): Generator<undefined, string> {
        yield
        throw new Error('refused')
      })(),
    ),
  ).rejects.toThrow('refused')
})
