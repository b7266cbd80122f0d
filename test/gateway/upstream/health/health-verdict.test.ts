import { expect, test } from 'vitest'
import { compileHealth } from '#shared/routing/compile/compile-upstream.ts'
import type { ActiveCheck } from '#shared/routing/types.ts'
import { recordVerdict } from '#gateway/upstream/health/health-verdict.ts'
import { LONG_AGO, newTargetState } from '#gateway/upstream/target-state.ts'

const CHECK = compileHealth({ active: { unhealthyAfter: 3, healthyAfter: 2 } }, {})
  .active as ActiveCheck

/** `+` a passed check, `-` a failed one → `u` up, `d` down after each. A capital letter marks a change. */
function course(checks: string): string {
  const state = newTargetState(LONG_AGO)
  return checks
    .split('')
    .map((check, nowMs) => {
      const failure = check === '+' ? null : 'status 503'
      const isTurn = recordVerdict(state, CHECK, { failure, nowMs })
      const letter = state.isUp ? 'u' : 'd'
      return isTurn ? letter.toUpperCase() : letter
    })
    .join('')
}

test.for([
  ['+++', 'uuu'],
  ['--+--+', 'uuuuuu'],
  ['---', 'uuD'],
  ['-----', 'uuDdd'],
  ['---+-++', 'uuDdddU'],
  ['---++---', 'uuDdUuuD'],
] as const)('checks %s leave a target %s', ([checks, expected]) => {
  expect(course(checks)).toBe(expected)
})

test('a target that comes back has no ejection left, and starts now', () => {
  const state = newTargetState(LONG_AGO)
  for (let nowMs = 0; nowMs < 3; nowMs++) recordVerdict(state, CHECK, { failure: 'x', nowMs })
  state.ejectedUntilMs = 50_000
  state.failuresInRow = 4
  recordVerdict(state, CHECK, { failure: null, nowMs: 10 })
  recordVerdict(state, CHECK, { failure: null, nowMs: 20 })
  expect(state).toMatchObject({ isUp: true, upSinceMs: 20, ejectedUntilMs: 0, failuresInRow: 0 })
  expect(state.checkFailure).toBeNull()
})
