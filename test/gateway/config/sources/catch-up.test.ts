// @module-tag isolated
// @module-tag slow
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { CatchUp } from '#gateway/config/sources/catch-up.ts'
import { SILENT } from '#shared/base/logger.ts'

let isHeld: boolean
let told: boolean[]
let warnings: string[]
let catchUp: CatchUp

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  isHeld = false
  told = []
  warnings = []
  catchUp = new CatchUp({
    hold: (now) => {
      isHeld = now
      told.push(now)
    },
    logger: { ...SILENT, warn: (_, message) => void warnings.push(message) },
  })
})

afterEach(() => void vi.useRealTimers())

/** A gateway that serves revision 5 and has just lost its node. */
function cutOff(): void {
  catchUp.started(5)
  catchUp.listening()
  catchUp.onResponse(5, false)
  catchUp.alone()
  expect(isHeld).toBe(false)
  told = []
}

test('requests wait from the response of a node until its newest revision is served', () => {
  cutOff()
  catchUp.onResponse(8, false)
  expect(isHeld).toBe(true)
  catchUp.applied(7)
  expect(isHeld).toBe(true)
  catchUp.applied(8)
  expect(isHeld).toBe(false)
})

test('requests do not wait if no change was missed, or while no node responds', () => {
  cutOff()
  catchUp.onResponse(5, false)
  catchUp.applied(6)
  expect(told).toEqual([])
  catchUp.onResponse(8, false)
  catchUp.alone()
  expect(told).toEqual([true, false])
})

test('a gateway that never had a config delays no request', () => {
  catchUp.started(null)
  catchUp.onResponse(8, false)
  expect(told).toEqual([])
})

test('a gateway with a saved config waits a second for a node, and then for the missed changes', () => {
  catchUp.started(5)
  // No client can connect yet, and workers may be slow to load their code.
  vi.advanceTimersByTime(10_000)
  expect(isHeld).toBe(true)
  catchUp.listening()
  vi.advanceTimersByTime(900)
  catchUp.onResponse(8, false)
  vi.advanceTimersByTime(900)
  expect(told).toEqual([true])
  catchUp.applied(5)
  expect(isHeld).toBe(true)
  catchUp.applied(8)
  expect(isHeld).toBe(false)
  catchUp.started(8)
  vi.advanceTimersByTime(1_000)
  expect(isHeld).toBe(false)
  expect(warnings).toEqual([])
})

test('a cluster restored from a backup also has changes to load', () => {
  cutOff()
  catchUp.onResponse(3, false)
  catchUp.applied(5)
  expect(isHeld).toBe(true)
  catchUp.applied(3)
  expect(isHeld).toBe(false)
  catchUp.onResponse(3, true)
  expect(isHeld).toBe(true)
  catchUp.applied(3)
  expect(isHeld).toBe(false)
})

test('a node that never sends its changes delays requests for 5 s in all, however often it responds', () => {
  cutOff()
  for (let at = 0; at < 4; at++) {
    catchUp.onResponse(8, false)
    vi.advanceTimersByTime(1_000)
    catchUp.alone()
    vi.advanceTimersByTime(60_000)
  }
  catchUp.onResponse(8, false)
  vi.advanceTimersByTime(500)
  // Another node does not restart the time limit.
  catchUp.onResponse(9, false)
  vi.advanceTimersByTime(499)
  expect(isHeld).toBe(true)
  vi.advanceTimersByTime(1)
  expect(isHeld).toBe(false)
  expect(warnings).toHaveLength(1)
  catchUp.onResponse(9, false)
  expect(isHeld).toBe(false)
  // Once the gateway has caught up, requests may wait again.
  catchUp.applied(9)
  catchUp.onResponse(10, false)
  expect(isHeld).toBe(true)
})
