// Method: the test controls clock and timers, so it need not wait ten seconds.
// @module-tag isolated
// @module-tag slow
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Deadlines } from '#gateway/base/deadlines.ts'
import type { UpstreamFailure } from '#gateway/upstream/connections/upstream-connection.ts'
import { CALL_WAIT_MS_MAX, WaitQueue } from '#gateway/upstream/connections/wait-queue.ts'

class Call {
  waitingSince = 0
  failure: UpstreamFailure | null = null

  onError(failure: UpstreamFailure): void {
    this.failure = failure
  }
}

beforeEach(() => {
  vi.useFakeTimers()
})
afterEach(() => {
  vi.useRealTimers()
})

function queue(connectMs: number): {
  readonly calls: WaitQueue<Call>
  readonly events: { late: number }
} {
  const events = { late: 0 }
  const deadlines = new Deadlines(() => performance.now())
  const calls = new WaitQueue<Call>({ deadlines, connectMs, onLate: () => (events.late += 1) })
  return { calls, events }
}

test('calls are dequeued in order; a replayed one goes first, and a cancelled one is gone', () => {
  const { calls } = queue(1)
  const [a, b, c] = [new Call(), new Call(), new Call()]
  calls.add(a)
  calls.add(b)
  calls.addFirst(c)
  calls.forget(a)
  expect(calls.length).toBe(2)
  expect([calls.dequeue(), calls.dequeue(), calls.dequeue()]).toEqual([c, b, undefined])
  calls.close()
})

test('each call waits for its own time, whatever came before it', () => {
  const { calls, events } = queue(1)
  const [first, second] = [new Call(), new Call()]
  calls.add(first)
  vi.advanceTimersByTime(500)
  calls.add(second)
  vi.advanceTimersByTime(CALL_WAIT_MS_MAX - 400)
  expect(first.failure?.code).toBe('UPSTREAM_BUSY')
  expect(second.failure).toBeNull()
  expect(events.late).toBe(1)
  vi.advanceTimersByTime(500)
  expect(second.failure).not.toBeNull()
  expect(calls.length).toBe(0)
  calls.close()
})

test('with a long connect timeout, calls wait longer', () => {
  const { calls } = queue(CALL_WAIT_MS_MAX)
  const call = new Call()
  calls.add(call)
  vi.advanceTimersByTime(2 * CALL_WAIT_MS_MAX - 10)
  const other = new Call()
  calls.add(other)
  vi.advanceTimersByTime(50)
  expect(call.failure).not.toBeNull()
  expect(other.failure).toBeNull()
  calls.close()
})
