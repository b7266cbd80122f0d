// @module-tag slow
import { performance } from 'node:perf_hooks'
import { expect, test } from 'vitest'
import { parseBody } from '#control-plane/api/bodies/body-syntax.ts'
import { runInSlices, runInTurn, yieldToEventLoop } from '#shared/process/slices.ts'
import { ManualClock } from '#test/control-plane/manual-clock.ts'

const WORK_MS = 3
/** Calls that fit into one event-loop turn, plus the one that begins just before its end. */
const AT_ONCE_MAX = 5

/** A list of objects that all differ. */
function objects(of: number): string {
  const all = Array.from({ length: 10_000 }, (_, at) => `{"${of}-${at}":1}`)
  return `[${all.join(',')}]`
}

function work(): void {
  const end = performance.now() + WORK_MS
  while (performance.now() < end);
}

/** Returns the most calls finished within one event-loop turn while `all` was running. */
async function mostInOneTurn(all: (done: () => void) => Promise<unknown>): Promise<number> {
  const calls = new Map<number, number>()
  // Immediates are the last phase of a turn. Calls that begin there share their turn with no later ones.
  await new Promise((resolve) => void setImmediate(resolve))
  await all(() => {
    work()
    const turn = performance.nodeTiming.uvMetricsInfo.loopCount
    calls.set(turn, (calls.get(turn) ?? 0) + 1)
  })
  return Math.max(...calls.values())
}

test('the event loop turns between calls, however many arrive at once', async () => {
  const order: number[] = []
  const most = await mostInOneTurn((done) => {
    const asks = Array.from({ length: 50 }, (_, at) => {
      const { promise, resolve } = Promise.withResolvers<void>()
      runInTurn(() => {
        done()
        order.push(at)
        resolve()
      })
      return promise
    })
    return Promise.all(asks)
  })
  expect(most).toBeLessThanOrEqual(AT_ONCE_MAX)
  expect(order).toEqual(order.toSorted((a, b) => a - b))
})

test('long work in pieces takes turns with other such work', async () => {
  const worker = async (done: () => void): Promise<void> => {
    for (let piece = 0; piece < 5; piece++) {
      await yieldToEventLoop()
      done()
    }
  }
  const most = await mostInOneTurn((done) =>
    Promise.all(Array.from({ length: 20 }, () => worker(done))),
  )
  expect(most).toBeLessThanOrEqual(AT_ONCE_MAX)
})

test.each([
  ['json', `[${Array.from({ length: 20 }, (_, at) => objects(at)).join(',')}]`, 5],
  ['yaml', Array.from({ length: 2_000 }, (_, at) => `n${at}: ${at}`).join('\n'), 20],
] as const)(
  'others have their turn while a long body is parsed: %s',
  async (syntax, text, turnsMin) => {
    let turns = 0
    let isOver = false
    const look = (): void => {
      turns++
      if (!isOver) setImmediate(look)
    }
    setImmediate(look)
    await parseBody(Buffer.from(text), syntax)
    isOver = true
    expect(turns).toBeGreaterThan(turnsMin)
  },
)

/** A computation of `steps` steps that each take `ms` of the clock. */
function* computation(clock: ManualClock, steps: number, ms: number): Generator<undefined, string> {
  for (let i = 0; i < steps; i++) {
    clock.pass(ms)
    yield
  }
  return 'done'
}

test('a short computation ends without yielding to the event loop', async () => {
  const clock = new ManualClock()
  const result = runInSlices(computation(clock, 4, 1), clock)
  expect(clock.pending).toBe(0)
  expect(await result).toBe('done')
})

test('a long computation yields to the event loop after each time slice', async () => {
  const clock = new ManualClock()
  let turns = 0
  const result = runInSlices(computation(clock, 30, 3), clock)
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
  // 90 ms of work in slices of 5 ms. Each slice ends with the step that exceeds it.
  expect(turns).toBe(15)
})

test('an error in the computation is thrown to the caller', async () => {
  const clock = new ManualClock()
  await expect(
    runInSlices(
      (function* fail(): Generator<undefined, string> {
        yield
        throw new Error('refused')
      })(),
      clock,
    ),
  ).rejects.toThrow('refused')
})
