// @module-tag slow
import { expect, test } from 'vitest'
import { evaluateStep, type Verdict } from '#control-plane/fleet/rollouts/verdict.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import { addCounts, COUNT, type MeasuredTraffic } from '#shared/protocols/rollout-protocol.ts'
import { Random } from '#shared/base/random.ts'
import {
  BAD_CHANGES,
  ModelGateway,
  oneOf,
  STEADY,
  type Behaviour,
} from '../../checkers/traffic-model.ts'

const RUNS = 1_000
const BAKE_MS = 5_000
const SECONDS_MAX = 120

type Plan = {
  readonly gateways: number
  readonly perSecond: number
  readonly changed: Behaviour
  readonly stable?: Behaviour
  /** The traffic before the rollout. */
  readonly past?: Behaviour
  readonly expect?: RolloutSpec['expect']
}

/** Runs the steps 10 % and 50 %, and judges them every second as a leader does. Returns the last verdict. */
function rollOut(random: Random, plan: Plan): Verdict {
  const fleet = Array.from(
    { length: plan.gateways },
    () => new ModelGateway(random, plan.perSecond, 10_000, plan.past),
  )
  const rules = { expect: plan.expect ?? [], bakeMs: BAKE_MS, isNew: false }
  let verdict: Verdict = { type: 'unknown', reason: '' }
  for (const step of [10, 50]) {
    const count = Math.max(1, Math.floor((fleet.length * step) / 100))
    for (const gateway of fleet) gateway.measure('1', step)
    for (let second = 1; second <= SECONDS_MAX; second++) {
      const measured = fleet.map((gateway, at) => {
        gateway.serve(at < count ? plan.changed : (plan.stable ?? STEADY), 1_000)
        return gateway.measure('1', step)
      })
      const sides = { canaries: measured.slice(0, count), others: measured.slice(count) }
      verdict = evaluateStep([{ group: 'default', ...sides }], rules)
      if (verdict.type === 'worse') return verdict
      if (verdict.type === 'same' && second * 1_000 >= BAKE_MS) break
    }
    if (verdict.type !== 'same') return verdict
  }
  return verdict
}

function sizeOf(random: Random): Pick<Plan, 'gateways' | 'perSecond'> {
  return { gateways: oneOf(random, [1, 2, 4, 10]), perSecond: oneOf(random, [20, 50, 100]) }
}

test('in 1,000 runs, a bad change always halts', () => {
  const changes = Object.entries(BAD_CHANGES)
  const missed = Array.from({ length: RUNS }, (_, seed) => {
    const random = new Random(seed)
    const [name, changed] = oneOf(random, changes)
    const size = sizeOf(random)
    return { seed, name, ...size, ...rollOut(random, { ...size, changed }) }
  }).filter(({ type }) => type !== 'worse')
  expect(missed).toEqual([])
})

test('in 1,000 runs at a steady error rate of 2 %, at most 2 % of harmless changes halt, and the others pass', () => {
  const types = Array.from({ length: RUNS }, (_, seed) => {
    const random = new Random(seed)
    return rollOut(random, { ...sizeOf(random), changed: STEADY }).type
  })
  expect(types.filter((type) => type === 'worse').length).toBeLessThanOrEqual(0.02 * RUNS)
  expect(types).not.toContain('unknown')
})

test.each<[string, ReturnType<Behaviour>]>([
  ['an unreachable target', ['orders', 502, 1]],
  ['a key that nobody has', ['orders', 401, 1]],
  ['a missing route', [null, 404, 1]],
])('the repair of %s is not slower, although the failures were fast', (_name, broken) => {
  const halted = Array.from({ length: 200 }, (_, seed) => {
    const random = new Random(seed)
    const share = oneOf(random, [0.3, 0.5, 1])
    const mix =
      (request: ReturnType<Behaviour>): Behaviour =>
      () =>
        random.fraction() < share ? request : ['other', 200, 3]
    const stable = mix(broken)
    return {
      seed,
      ...rollOut(random, {
        ...sizeOf(random),
        past: stable,
        stable,
        changed: mix(['orders', 200, 80]),
      }),
    }
  }).filter(({ type }) => type !== 'same')
  expect(halted).toEqual([])
})

test('a repair halts if it slows down the other APIs too', () => {
  const stable: Behaviour = (random) =>
    random.fraction() < 0.3 ? ['orders', 502, 1] : ['other', 200, 3]
  const changed: Behaviour = (random) => [random.fraction() < 0.3 ? 'orders' : 'other', 200, 80]
  expect(
    rollOut(new Random(1), { gateways: 4, perSecond: 50, past: stable, stable, changed }),
  ).toEqual({
    type: 'worse',
    reason: expect.stringMatching(
      /took longer.* without it, counting the failures that the change repairs/,
    ),
  })
})

const OUTAGE: Behaviour = (random) => ['orders', random.fraction() < 0.5 ? 503 : 200, 3]

test.each<[string, Partial<Plan>, Verdict['type'], string]>([
  ['an expected status passes', { changed: () => ['orders', 401, 1], expect: [401] }, 'same', ''],
  [
    'a removed route passes if 404 is expected',
    { changed: () => [null, 404, 1], expect: [404] },
    'same',
    '',
  ],
  [
    'another status still halts',
    { changed: () => ['orders', 429, 1], expect: [401] },
    'worse',
    'got 429',
  ],
  [
    'an older outage on both sides passes',
    { changed: OUTAGE, stable: OUTAGE, past: OUTAGE },
    'same',
    '',
  ],
  [
    'a new outage on both sides never passes',
    { changed: OUTAGE, stable: OUTAGE },
    'suspect',
    'both sides got worse',
  ],
  ['the repair of a new outage passes', { stable: OUTAGE }, 'same', ''],
  ['requests that stop arriving halt', { changed: () => null }, 'worse', 'completed 0 requests'],
  [
    'silence on both sides is unknown',
    { changed: () => null, stable: () => null },
    'unknown',
    'too few',
  ],
  [
    'silence on the only gateway is unknown',
    { changed: () => null, gateways: 1 },
    'unknown',
    'too few',
  ],
  ['one gateway is compared with its past', { changed: OUTAGE, gateways: 1 }, 'worse', 'before it'],
])('%s', (_name, plan, type, reason) => {
  expect(rollOut(new Random(1), { gateways: 4, perSecond: 50, changed: STEADY, ...plan })).toEqual({
    type,
    reason: expect.stringContaining(reason),
  })
})

/** A group with one gateway, which has served a change for five seconds. */
function alone(group: string, changed: Behaviour, perSecond: number, pastMs: number) {
  const gateway = new ModelGateway(new Random(1), perSecond, pastMs)
  gateway.measure('1', 1)
  gateway.serve(changed, BAKE_MS)
  return { group, canaries: [gateway.measure('1', 1)], others: [] }
}

test('failures never pass for lack of a reference, or because another group is busy', () => {
  const rules = { expect: [], bakeMs: BAKE_MS, isNew: false }
  const halfLost: Behaviour = (random) => (random.below(2) ? ['orders', 200, 3] : [null, 404, 1])
  expect(evaluateStep([alone('a', halfLost, 100, 0)], rules).type).toBe('unknown')
  expect(evaluateStep([alone('a', STEADY, 100, 0)], rules).type).toBe('same')
  const busy = alone('busy', STEADY, 100, 10_000)
  const quiet = (pastMs: number) => alone('quiet', () => ['orders', 502, 1], 2, pastMs)
  expect(evaluateStep([busy, quiet(0)], rules).type).toBe('unknown')
  expect(evaluateStep([busy, quiet(5_000)], rules).type).toBe('worse')
})

test.each<[string, Behaviour, Verdict['type']]>([
  ['passes if it recovers', STEADY, 'same'],
  ['halts after 10 seconds', () => ['orders', 200, 300], 'worse'],
])('a slow canary %s', (_name, later, type) => {
  const gateway = new ModelGateway(new Random(1), 100)
  const judge = () =>
    evaluateStep([{ group: 'a', canaries: [gateway.measure('1', 1)], others: [] }], {
      expect: [],
      bakeMs: 0,
      isNew: false,
    }).type
  judge()
  gateway.serve(() => ['orders', 200, 300], 500)
  expect(judge()).toBe('suspect')
  gateway.serve(later, 9_500)
  expect(judge()).toBe(type)
})

function measure(failures: number, requests: number): MeasuredTraffic {
  const counts = addCounts([], [])
  counts[COUNT.requests] = requests
  counts[COUNT.latency] = requests
  counts[COUNT.errors] = failures
  const none = addCounts([], [])
  return {
    now: { ms: BAKE_MS, all: counts, affected: counts },
    past: { ms: 0, all: none, affected: none },
  }
}

test.each([
  [30, 100, 'worse'],
  [5, 100, 'unknown'],
  [0, 20, 'unknown'],
  [2, 200, 'same'],
])('beside 1 percent of failures, %i of %i on the canaries is %s', (failures, requests, type) => {
  const cohorts = {
    group: 'a',
    canaries: [measure(failures, requests)],
    others: [measure(10, 1_000)],
  }
  expect(evaluateStep([cohorts], { expect: [], bakeMs: BAKE_MS, isNew: false }).type).toBe(type)
})
