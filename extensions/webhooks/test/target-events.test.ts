import { expect, test } from 'vitest'
import { TargetEvents } from '../gateway/polled-events.ts'
import type { TargetReport, UpstreamReport } from '#gateway/upstream/report.ts'

const URL = 'http://10.0.0.1:80'

function look(
  state: TargetReport['state'],
  breaker: UpstreamReport['breaker'] = null,
  failure: string | null = null,
  denied: string | null = null,
): readonly UpstreamReport[] {
  const counts = { weight: 1, workersUp: 1, inFlight: 0, requests: 0, failures: 0, ejectedForMs: 0 }
  const target = {
    url: URL,
    state,
    denied,
    ...counts,
    lastCheck: { agoMs: 1, failure },
    lastFailure: null,
    lastBadAnswer: null,
  }
  const rest = { panic: false, mirrorsDropped: 0, discovery: null }
  return [{ upstream: 'Upstream/pets', breaker, ...rest, targets: [target] }]
}

test('a target is reported when it goes down and when it is back, not in between', () => {
  const events = new TargetEvents()
  const about = { upstream: 'Upstream/pets', target: URL }
  expect(events.poll(look('up'))).toEqual([])
  expect(events.poll(look('down', null, 'status 500'))).toEqual([
    { ...about, event: 'target-down', reason: 'status 500' },
  ])
  const denied = new TargetEvents().poll(look('down', null, 'status 500', 'it may not be called'))
  expect(denied).toMatchObject([{ event: 'target-down', reason: 'it may not be called' }])
  expect(events.poll(look('ejected'))).toEqual([])
  expect(events.poll(look('starting'))).toEqual([{ ...about, event: 'target-up', reason: null }])
  expect(events.poll(look('out'))).toEqual([])
})

test('a target that is down at the first check is reported, and a deleted one is forgotten', () => {
  const events = new TargetEvents()
  expect(events.poll(look('down'))).toHaveLength(1)
  expect(events.poll([])).toEqual([])
  expect(events.poll(look('up'))).toEqual([])
})

test('a breaker is reported when it opens and when it closes, not while it is half open', () => {
  const events = new TargetEvents()
  const seen = (
    ['closed', 'open', 'half-open', 'open', 'half-open', 'closed', 'half-open'] as const
  )
    .flatMap((breaker) => events.poll(look('up', breaker)))
    .map(({ event, target }) => [event, target])
  expect(seen).toEqual([
    ['breaker-open', null],
    ['breaker-closed', null],
  ])
})
