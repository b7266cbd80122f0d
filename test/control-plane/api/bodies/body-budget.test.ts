import { expect, test } from 'vitest'
import {
  API_BODY_BYTES_PER_SECOND_MIN,
  API_BODY_GRACE_MS,
  BodyBudget,
} from '#control-plane/api/bodies/body-budget.ts'
import { isRaftwayError } from '#shared/base/errors.ts'
import { until } from '#test/kit/until.ts'

const KIB = 1024

function codeOf(body: { readonly whole: Promise<Buffer> }): Promise<string> {
  return body.whole.then(
    () => 'whole',
    (error: unknown) => (isRaftwayError(error) ? error.code : String(error)),
  )
}

test.each([100, null])(
  'chunks are joined into one body, with a known length: %s',
  async (length) => {
    const body = new BodyBudget(KIB).open(length)
    for (let at = 0; at < 100; at++) body.add(Buffer.from([at]))
    body.end()
    expect([...(await body.whole)]).toEqual(Array.from({ length: 100 }, (_, at) => at))
  },
)

test('all bodies share one budget, and released bodies free their share', async () => {
  const room = new BodyBudget(3 * KIB)
  const first = room.open(2 * KIB)
  first.add(Buffer.alloc(2 * KIB))
  first.end()
  const second = room.open(2 * KIB)
  second.add(Buffer.alloc(2 * KIB))
  expect(await codeOf(second)).toBe('OVERLOADED')
  first.release()
  const third = room.open(3 * KIB)
  third.add(Buffer.alloc(3 * KIB))
  third.end()
  expect(await codeOf(third)).toBe('whole')
})

test('when the budget is exhausted, the slowest sender is rejected', async () => {
  const room = new BodyBudget(10 * KIB)
  const [slow, quick] = [room.open(null), room.open(null)]
  slow.add(Buffer.alloc(KIB))
  quick.add(Buffer.alloc(8 * KIB))
  const late = room.open(null)
  // A sender that has just started does not count as slow.
  late.add(Buffer.alloc(2 * KIB))
  expect(await codeOf(late)).toBe('OVERLOADED')
  // A timer may fire a little before its time, by the clock that the budget reads.
  await until('both bodies are a second old', () => performance.now() - quick.beganMs >= 1_000)
  quick.add(Buffer.alloc(2 * KIB))
  quick.end()
  expect([await codeOf(slow), await codeOf(quick)]).toEqual(['OVERLOADED', 'whole'])
})

test('a body has a time limit, which is extended while data arrives fast enough', async () => {
  const room = new BodyBudget(10 * 1024 * KIB)
  const dripping = room.open(null)
  const steady = room.open(null)
  dripping.add(Buffer.alloc(KIB))
  steady.add(Buffer.alloc((2 * API_BODY_GRACE_MS * API_BODY_BYTES_PER_SECOND_MIN) / 1_000))
  room.sweep(dripping.beganMs + API_BODY_GRACE_MS - 1)
  room.sweep(dripping.beganMs + API_BODY_GRACE_MS + 1_000)
  steady.end()
  expect([await codeOf(dripping), await codeOf(steady)]).toEqual(['REQUEST_TIMEOUT', 'whole'])
})
