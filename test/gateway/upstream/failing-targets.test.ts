import { expect, test } from 'vitest'
import { failingTargets, FailingTargetWatch } from '#gateway/upstream/failing-targets.ts'
import type { TargetReport, UpstreamReport } from '#gateway/upstream/report.ts'
import { FAILING_TARGETS_MAX } from '#shared/base/bounds.ts'

const TARGET: TargetReport = {
  url: 'http://10.0.0.1:9000',
  weight: 1,
  state: 'up',
  denied: null,
  workersUp: 1,
  inFlight: 0,
  requests: 0,
  failures: 0,
  ejectedForMs: 0,
  lastCheck: null,
  lastFailure: null,
  lastBadAnswer: null,
}

function upstream(targets: readonly TargetReport[]): UpstreamReport {
  const name = 'Upstream/pets'
  return {
    upstream: name,
    panic: false,
    breaker: null,
    mirrorsDropped: 0,
    discovery: null,
    targets,
  }
}

test('a target that failed is reported with its reason, and healthy ones are not', () => {
  const lastCheck = { agoMs: 5, failure: 'status 503' }
  const targets: TargetReport[] = [
    TARGET,
    { ...TARGET, url: 'http://a', state: 'down', lastCheck },
    { ...TARGET, url: 'http://b', state: 'ejected' },
    { ...TARGET, url: 'http://c', state: 'down', denied: 'is in a denied network' },
    { ...TARGET, url: 'http://d', state: 'out' },
    { ...TARGET, url: 'http://e', state: 'failing', lastFailure: { time: '', reason: 'refused' } },
  ]
  expect(failingTargets([upstream(targets)]).map(({ url, reason }) => [url, reason])).toEqual([
    ['http://a', 'status 503'],
    ['http://b', 'too many requests failed'],
    ['http://c', 'is in a denied network'],
    ['http://e', 'refused'],
  ])
})

test('a failure keeps its start time through a short recovery, and has none while the target is up', async () => {
  let state: TargetReport['state'] = 'failing'
  const watch = new FailingTargetWatch(
    async () => [upstream([{ ...TARGET, state }])],
    () => {},
  )
  const poll = async (next: TargetReport['state']) => {
    state = next
    await watch.poll()
    return watch.latest.targets?.[0]?.failingSince
  }
  const since = await poll('failing')
  await expect.poll(() => Date.now()).toBeGreaterThan(Date.parse(since ?? ''))
  expect([await poll('up'), await poll('down')]).toEqual([undefined, since])
})

test('thousands of failing targets do not produce a large report', () => {
  const targets = Array.from({ length: 5_000 }, () => ({ ...TARGET, state: 'down' as const }))
  expect(failingTargets([upstream(targets), upstream(targets)])).toHaveLength(FAILING_TARGETS_MAX)
})
