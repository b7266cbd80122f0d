// Goal: each gateway receives each count of the others once, at a cost that grows with the fleet and not with its square. Method: the
// exchange of one node without a cluster, on a manual clock.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { COUNTS_ROUND_MS_MAX, CountExchange } from '#control-plane/fleet/count-exchange.ts'
import { LocalControlPlane } from '#control-plane/node/local-control-plane.ts'
import { COUNTS_FORGOTTEN_MS, COUNTS_MS } from '#shared/base/bounds.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import { CountSum, type SharedCount } from '#shared/protocols/count-sum.ts'
import { ManualClock } from '../manual-clock.ts'

let clock: ManualClock
let exchange: CountExchange

beforeEach(() => {
  clock = new ManualClock()
  const plane = new LocalControlPlane(() => ({ id: 1, name: 'n1', api: '', peer: '' }))
  exchange = new CountExchange({
    plane,
    clock,
    groups: { receives: () => true, groupsSharing: (group) => [group] },
    markers: () => null,
    metrics: { onDropped() {} },
  })
})

afterEach(() => {
  exchange.close()
  vi.restoreAllMocks()
})

function counted(key: number, count: number): SharedCount {
  return [key, -key, 0, 100, 60_000, 100, count]
}

function senderOf(name: string, token: string | null = null) {
  return { name, group: 'default', token }
}

function subscribe() {
  const lines: { readonly head: string; readonly rest: Buffer }[] = []
  return {
    lines,
    ...exchange.subscribe((head, rest) => lines.push({ head, rest }) > 0, senderOf('linked')),
  }
}

async function pass(ms: number): Promise<void> {
  clock.pass(ms)
  await yieldToEventLoop()
}

test('a count is added twice, for this node and for the others, and all gateways share one text', async () => {
  const gateways = Array.from({ length: 300 }, subscribe)
  const add = vi.spyOn(CountSum.prototype, 'add')
  for (const gateway of gateways) gateway.add([counted(1, 2)])
  await pass(COUNTS_MS)
  expect(add).toHaveBeenCalledTimes(2 * 300)
  const lines = gateways.flatMap((gateway) => gateway.lines)
  expect(lines).toHaveLength(300)
  expect(new Set(lines.map(({ rest }) => rest)).size).toBe(1)
  expect(JSON.parse(`${lines[0]?.head}${String(lines[0]?.rest)}`)).toEqual({
    link: 'counts',
    own: [0, 1],
    body: { seed: null, counts: [counted(1, 600)] },
  })
})

test('a poll costs the same few additions, however many gateways poll', () => {
  const add = vi.spyOn(CountSum.prototype, 'add')
  for (let turn = 0; turn < 3; turn++) {
    for (let at = 0; at < 300; at++) exchange.exchange(senderOf(`gw-${at}`), [counted(1, 1)])
    clock.pass(COUNTS_MS)
  }
  expect(add.mock.calls.length).toBeLessThanOrEqual(4 * 3 * 300)
})

test('gateways that poll at different rates each receive all counts of the others', () => {
  const heard = [0, 0, 0]
  const poll = (at: number, ...counts: SharedCount[]): void => {
    for (const each of exchange.exchange(senderOf(`gw-${at}`), counts).counts)
      heard[at] = (heard[at] ?? 0) + each[6]
  }
  for (const at of [0, 1, 2]) poll(at)
  for (let step = 1; step <= 42; step++) {
    poll(0, counted(step % 3, 1))
    if (step % 2 === 0) poll(1, counted(step % 5, 100))
    if (step % 7 === 0) poll(2, counted(1, 10_000))
    clock.pass(COUNTS_MS / 2.5)
  }
  for (const at of [0, 1, 2]) poll(at)
  expect(heard).toEqual([2_100 + 60_000, 42 + 60_000, 42 + 2_100])
})

test('nothing is sent without counts, or to a gateway that has stopped polling', async () => {
  const [silent, busy] = [subscribe(), subscribe()]
  silent.add([])
  await pass(COUNTS_FORGOTTEN_MS + COUNTS_MS)
  busy.add([counted(1, 1)])
  await pass(COUNTS_MS)
  // The one line of the silent gateway is the seed.
  expect([silent.lines.length, busy.lines.length]).toEqual([1, 1])
})

test('many keys for many gateways make a round longer, and no count is lost', async () => {
  const gateways = Array.from({ length: 1_000 }, subscribe)
  for (const [at, gateway] of gateways.entries()) gateway.add([counted(at, 1)])
  await pass(COUNTS_MS)
  gateways[0]?.add([counted(1, 7)])
  await pass(COUNTS_MS)
  expect(gateways[1]?.lines).toHaveLength(1)
  await pass(COUNTS_ROUND_MS_MAX)
  expect(JSON.parse(`{"body":${String(gateways[1]?.lines[1]?.rest)}`).body.counts).toEqual([
    counted(1, 7),
  ])
})

test.each([
  [500, 20],
  [1_000, 10],
  [5_000, 3],
])('%i gateways with one key get %i sums in two seconds, and every count', async (size, sums) => {
  const gateways = Array.from({ length: size }, subscribe)
  const { lines = [] } = gateways.at(-1) ?? {}
  for (const gateway of gateways) gateway.add([counted(1, 1)])
  for (let tick = 1; tick < 20; tick++) {
    await pass(COUNTS_MS)
    gateways[0]?.add([counted(1, 1)])
  }
  await pass(COUNTS_MS)
  expect(lines).toHaveLength(sums)
  await pass(1_000)
  const heard = lines.map(({ rest }) => JSON.parse(`{"body":${String(rest)}`).body.counts[0][6])
  expect(heard.reduce((sum, count) => sum + count)).toBe(size + 19)
})
