// @module-tag slow
/** Goal: backups, zones and latency decide which target gets a request. Method: a selector with a virtual clock. */
import { describe, expect, test } from 'vitest'
import { Selector } from '#gateway/upstream/selector.ts'
import { callBegan, callEnded } from '#gateway/upstream/target-state.ts'
import type { Balance } from '#shared/definitions/upstreams/upstream.ts'
import { Random } from '#shared/base/random.ts'
import { compileHealth } from '#shared/routing/compile/compile-upstream.ts'
import { candidate, candidates, type Named } from './candidates.ts'

const HEALTH = compileHealth({ passive: { failuresInRow: 1, ejectionTime: '1s' } }, {})

function createSelector(
  targets: readonly Named[],
  options: { balance?: Balance; zone?: string; panicPercent?: number } = {},
): Selector<Named> {
  const { balance = 'round-robin', zone = null, panicPercent = 10 } = options
  return new Selector(
    { balance, zone, health: { ...HEALTH, panicPercent } },
    targets,
    new Random(1),
  )
}

function backup(name: string): Named {
  return { ...candidate(name), isBackup: true }
}

function inZone(zone: string, count: number): Named[] {
  return Array.from({ length: count }, (_, at) => ({ ...candidate(`${zone}${at}`), zone }))
}

function chooseMany(selector: Selector<Named>, nowMs = 0, count = 10_000): (Named | null)[] {
  return Array.from({ length: count }, (_, at) => selector.choose(`client ${at}`, [], nowMs))
}

function chosenNames(selector: Selector<Named>, nowMs = 0): string[] {
  return [...new Set(chooseMany(selector, nowMs, 200).map((each) => each?.name ?? '-'))].toSorted()
}

function zoneShare(selector: Selector<Named>, zone: string): number {
  return chooseMany(selector).filter((target) => target?.zone === zone).length / 10_000
}

const BALANCES: readonly Balance[] = [
  'round-robin',
  'least-connections',
  'random-two-choices',
  'latency',
  'hash',
]

describe('backups', () => {
  test.for(BALANCES)('with %s, they serve only while all other targets are ejected', (balance) => {
    const [a, b] = [candidate('a'), candidate('b')]
    const selector = createSelector([a, b, backup('y'), backup('z')], { balance })
    expect(chosenNames(selector)).toEqual(['a', 'b'])
    selector.failed(a, 0)
    expect(chosenNames(selector)).toEqual(['b'])
    selector.failed(b, 0)
    expect([chosenNames(selector), selector.isPanic]).toEqual([['y', 'z'], false])
    expect(chosenNames(selector, 1_000)).toEqual(['a', 'b'])
  })

  test('a retry reaches one after all other targets', () => {
    const [a, b, z] = [candidate('a'), candidate('b'), backup('z')]
    const selector = createSelector([a, b, z])
    expect([selector.choose('', [a], 0), selector.choose('', [a, b], 0)]).toEqual([b, z])
    expect(selector.choose('', [a, b, z], 0)?.isBackup).toBe(false)
  })

  test('a sticky session stays with one only while it is needed', () => {
    const [a, z] = [candidate('a'), backup('z')]
    const selector = createSelector([a, z])
    selector.failed(a, 0)
    expect([selector.mayChoose(z, 999), selector.mayChoose(z, 1_000)]).toEqual([true, false])
  })

  test('they help out when fewer targets than panicPercent are healthy', () => {
    const [a, b, c] = [candidate('a'), candidate('b'), candidate('c')]
    const selector = createSelector([a, b, c, backup('z')], { panicPercent: 50 })
    for (const target of [a, b]) selector.failed(target, 0)
    expect([chosenNames(selector), selector.isPanic]).toEqual([['c', 'z'], false])
  })

  test('if they are down too, all targets get requests, or none without panic', () => {
    const targets = [candidate('a'), backup('z')]
    for (const { state } of targets) state.isUp = false
    expect(chosenNames(createSelector(targets))).toEqual(['a', 'z'])
    expect(chosenNames(createSelector(targets, { panicPercent: 0 }))).toEqual(['-'])
  })

  test('one that is down does not allow more ejections', () => {
    const [a, b, z] = [candidate('a'), candidate('b'), backup('z')]
    z.state.isUp = false
    const selector = createSelector([a, b, z])
    for (const target of [a, b]) selector.failed(target, 0)
    expect(chosenNames(selector)).toEqual(['b'])
  })
})

describe('zones', () => {
  test.for([
    [[3, 3, 3], 1],
    [[30, 30, 30], 1],
    [[1, 2], 0.8],
    [[1, 4, 4], 0.4],
    [[0, 4, 4], 0],
  ] as const)('of zones with %j targets, the first keeps %d of its requests', ([sizes, share]) => {
    const targets = sizes.flatMap((count, at) => inZone('abc'.charAt(at), count))
    expect(zoneShare(createSelector(targets, { zone: 'a' }), 'a')).toBeCloseTo(share, 1)
  })

  test('with equal requests from each zone, no target gets much more than an even share', () => {
    const targets = [...inZone('a', 1), ...inZone('b', 4), ...inZone('c', 4)]
    const chosen = ['a', 'b', 'c'].flatMap((zone) => chooseMany(createSelector(targets, { zone })))
    const counts = [...Map.groupBy(chosen, (target) => target).values()].map(({ length }) => length)
    expect(counts).toHaveLength(9)
    expect(Math.max(...counts) / (chosen.length / 9)).toBeLessThan(1.25)
  })

  test('requests spill over as local targets fail, and return with them', () => {
    const local = inZone('a', 3)
    const selector = createSelector([...local, ...inZone('b', 3)], { zone: 'a' })
    const shares = local.map(({ state }) => {
      state.isUp = false
      selector.changed()
      return Number(zoneShare(selector, 'a').toFixed(1))
    })
    for (const { state } of local) state.isUp = true
    selector.changed()
    expect([...shares, zoneShare(selector, 'a')]).toEqual([1, 0.6, 0, 1])
  })

  test('a retry leaves the zone after its targets, and a backup comes last', () => {
    const targets = [...inZone('a', 2), ...inZone('b', 1), { ...backup('z'), zone: 'a' }]
    const selector = createSelector(targets, { zone: 'a' })
    const retries = [1, 2, 3].map((count) => selector.choose('', targets.slice(0, count), 0))
    expect(retries).toEqual(targets.slice(1))
  })

  test('a hash leads to the same target from every zone', () => {
    const targets = [...inZone('a', 2), ...inZone('b', 2)]
    const from = (zone: string) =>
      chooseMany(createSelector(targets, { balance: 'hash', zone }), 0, 100)
    expect(from('a')).toEqual(from('b'))
  })
})

/** Sends a request every 5 ms. Returns the target of each. A negative latency is a failure after that time. */
function simulate(
  selector: Selector<Named>,
  latencyMs: (target: Named, nowMs: number) => number,
  seconds: number,
): Named[] {
  const ends = new Map<number, (() => void)[]>()
  const chosen: Named[] = []
  for (let nowMs = 0; nowMs < seconds * 1_000; nowMs++) {
    for (const end of ends.get(nowMs) ?? []) end()
    const target = nowMs % 5 === 0 ? selector.choose('', [], nowMs) : null
    if (target === null) continue
    chosen.push(target)
    callBegan(target.state)
    const ms = latencyMs(target, nowMs)
    const endMs = nowMs + Math.abs(ms)
    const end = (): void => {
      selector.responded(target, ms < 0 ? 500 : 200, nowMs, endMs)
      if (ms < 0) selector.failed(target, endMs)
      callEnded(target.state)
    }
    ends.set(endMs, [...(ends.get(endMs) ?? []), end])
  }
  return chosen
}

function shareOfFirst(targets: readonly Named[], chosen: readonly Named[]): number {
  return chosen.filter((target) => target === targets[0]).length / chosen.length
}

function byLatency(targets: readonly Named[], zone: string | null = null): Selector<Named> {
  const health = compileHealth(undefined, {})
  return new Selector({ balance: 'latency', health, zone }, targets, new Random(1))
}

describe('latency', () => {
  test.for([5, 40])('a slow one of %i targets gets a tenth of its share at most', (count) => {
    const targets = candidates(count)
    const chosen = simulate(byLatency(targets), (each) => (each === targets[0] ? 110 : 10), 60)
    expect(shareOfFirst(targets, chosen)).toBeLessThan(0.1 / count)
    expect(new Set(chosen).size).toBe(count)
  })

  test('a target that becomes slow is avoided, and used again after it has recovered', () => {
    const targets = candidates(3)
    const isSlow = (each: Named, nowMs: number) =>
      each === targets[0] && nowMs >= 10_000 && nowMs < 20_000
    const chosen = simulate(byLatency(targets), (...args) => (isSlow(...args) ? 500 : 20), 90)
    const during = (from: number, to: number) =>
      shareOfFirst(targets, chosen.slice(from * 200, to * 200))
    expect(during(1, 10)).toBeCloseTo(1 / 3, 1)
    expect(during(11, 20)).toBeLessThan(0.01)
    expect(during(80, 90)).toBeGreaterThan(0.2)
  })

  test('a target that fails quickly does not attract requests', () => {
    const targets = candidates(3)
    const chosen = simulate(byLatency(targets), (each) => (each === targets[0] ? -1 : 50), 60)
    expect(shareOfFirst(targets, chosen)).toBeLessThan(0.01)
  })

  test.for([
    [10, 1],
    [200, 0],
  ] as const)('beside remote targets with 12 ms, a local one with %i ms gets %d', ([ms, share]) => {
    const targets = [...inZone('a', 1), ...inZone('b', 1)]
    const chosen = simulate(byLatency(targets, 'a'), ({ zone }) => (zone === 'a' ? ms : 12), 60)
    expect(shareOfFirst(targets, chosen)).toBeCloseTo(share, 1)
  })
})
