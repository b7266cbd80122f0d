// @module-tag isolated
// @module-tag slow
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { GatewayRegistry } from '#control-plane/fleet/gateway-registry.ts'
import { PropagationTracker, type Propagation } from '#control-plane/fleet/propagation.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { linkedExchanges, type LinkedExchange } from '../fleet/linked-exchanges.ts'

// Gateway registries of several nodes that publish to each other, with fake timers.

const HASH = 'a'.repeat(64)
let nodes: Station[] = []

class Station {
  readonly gateways: GatewayRegistry
  readonly propagation: PropagationTracker
  readonly node: LinkedExchange
  readonly errors: object[] = []

  constructor(node: LinkedExchange) {
    const hashAt = (revision: number): string | null => (revision === 5 ? HASH : null)
    const logger = { ...SILENT, error: (fields: object) => this.errors.push(fields) }
    this.node = node
    this.gateways = new GatewayRegistry({ plane: node, logger, hashAt })
    this.propagation = new PropagationTracker({ gateways: this.gateways, hashAt })
  }
}

beforeEach(() => {
  vi.useFakeTimers({
    toFake: [
      'setTimeout',
      'clearTimeout',
      'setInterval',
      'clearInterval',
      'performance',
      'setImmediate',
    ],
  })
  nodes = linkedExchanges().map((node) => new Station(node))
})

afterEach(() => {
  for (const { gateways, propagation } of nodes) {
    propagation.close()
    gateways.close()
  }
  vi.useRealTimers()
})

function station(at: number): Station {
  const found = nodes[at]
  if (found === undefined) throw new RangeError(`no node ${at}`)
  return found
}

function reportOf(revision: number, more: Partial<GatewayReport> = {}): GatewayReport {
  return { revision, hash: HASH, version: '1', quarantined: [], ...more }
}

function wait(at: number, revision: number, timeoutMs = 1_000): Promise<Propagation> {
  return station(at).propagation.wait({ revision, definitions: new Set(['Api/x']), timeoutMs })
}

async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  const pending = Symbol('pending')
  const turn = vi.advanceTimersByTimeAsync(0).then(() => pending)
  return (await Promise.race([promise, turn])) !== pending
}

test('a report ends the wait in the same tick', async () => {
  const { gateways } = station(0)
  gateways.watchOpened('a', {})
  gateways.watchOpened('b', {})
  const rollout = wait(0, 5)
  gateways.report('a', reportOf(5))
  gateways.report('b', reportOf(4))
  expect(await isSettled(rollout)).toBe(false)
  gateways.report('b', reportOf(6))
  expect(await rollout).toEqual({ revision: 5, gateways: 2, applied: 2, behind: [] })
})

test('gateways of another node count after its next publication', async () => {
  station(1).gateways.watchOpened('far', {})
  await vi.advanceTimersByTimeAsync(20)
  const rollout = wait(0, 5)
  expect(await isSettled(rollout)).toBe(false)
  station(1).gateways.report('far', reportOf(5))
  await vi.advanceTimersByTimeAsync(20)
  expect((await rollout).applied).toBe(1)
})

test('a gateway that disconnects is named and no longer awaited', async () => {
  const { gateways } = station(0)
  const leave = gateways.watchOpened('a', {})
  gateways.report('a', reportOf(3))
  const rollout = wait(0, 5)
  leave()
  expect((await rollout).behind).toEqual([{ name: 'a', revision: 3, reason: 'not connected' }])
  const after = await wait(0, 5)
  expect(after).toMatchObject({ gateways: 0, behind: [] })
})

test('a gateway that connects during the wait is awaited as well', async () => {
  const { gateways } = station(0)
  gateways.watchOpened('a', {})
  const rollout = wait(0, 5)
  gateways.watchOpened('b', {})
  gateways.report('a', reportOf(5))
  expect(await isSettled(rollout)).toBe(false)
  gateways.report('b', reportOf(5))
  expect((await rollout).gateways).toBe(2)
})

test('a gateway that reconnects has applied nothing until it reports', async () => {
  const { gateways } = station(0)
  gateways.watchOpened('a', {})()
  gateways.report('a', reportOf(5))
  gateways.watchOpened('a', {})
  const rollout = wait(0, 5, 100)
  expect(await isSettled(rollout)).toBe(false)
  await vi.advanceTimersByTimeAsync(100)
  expect((await rollout).behind).toEqual([
    { name: 'a', revision: 0, reason: 'has not reported yet' },
  ])
})

test('a gateway with another config hash, or one that quarantined a written definition, does not count as applied', async () => {
  const { gateways, errors } = station(0)
  for (const name of ['a', 'b', 'c']) gateways.watchOpened(name, {})
  gateways.report('a', reportOf(5, { hash: 'b'.repeat(64) }))
  gateways.report('a', reportOf(5, { hash: 'b'.repeat(64) }))
  gateways.report('b', reportOf(5, { quarantined: [{ kind: 'Api', name: 'x', reason: 'no' }] }))
  gateways.report('c', reportOf(5, { quarantined: [{ kind: 'Api', name: 'y', reason: 'no' }] }))
  expect(await wait(0, 5)).toEqual({
    revision: 5,
    gateways: 3,
    applied: 1,
    behind: [
      { name: 'a', revision: 5, reason: 'its config hash at revision 5 differs' },
      { name: 'b', revision: 5, reason: 'quarantined Api/x: no' },
    ],
  })
  expect(errors).toEqual([{ gateway: 'a', revision: 5, hash: 'b'.repeat(64), expected: HASH }])
})

test('the gateways of a silent node disappear with it, and return with it', async () => {
  station(1).gateways.watchOpened('far', {})
  await vi.advanceTimersByTimeAsync(20)
  expect(station(0).gateways.status('far')?.connected).toBe(true)
  station(1).node.isMute = true
  const rollout = wait(0, 5, 60_000)
  await vi.advanceTimersByTimeAsync(25_000)
  expect((await rollout).behind[0]?.reason).toBe('not connected')
  station(1).node.isMute = false
  await vi.advanceTimersByTimeAsync(6_000)
  expect(station(0).gateways.status('far')?.connected).toBe(true)
})

test('a gateway that moves between nodes is reported by its current node', async () => {
  const leave = station(0).gateways.watchOpened('mover', {})
  station(0).gateways.report('mover', reportOf(4))
  await vi.advanceTimersByTimeAsync(20)
  leave()
  station(1).gateways.watchOpened('mover', {})
  station(1).gateways.report('mover', reportOf(5))
  await vi.advanceTimersByTimeAsync(20)
  for (const at of [0, 1]) {
    expect(station(at).gateways.status('mover')).toMatchObject({
      node: 'n2',
      connected: true,
      report: { revision: 5 },
    })
  }
})

test('without a named watch, a gateway counts as connected while it reports', async () => {
  const { gateways } = station(0)
  gateways.report('reporter', reportOf(4))
  expect(gateways.status('reporter')?.connected).toBe(true)
  const rollout = wait(0, 5, 60_000)
  await vi.advanceTimersByTimeAsync(21_000)
  expect((await rollout).behind[0]?.reason).toBe('not connected')
  await vi.advanceTimersByTimeAsync(3_700_000)
  expect(gateways.status('reporter')).toBeNull()
  expect(station(1).gateways.status('reporter')).toBeNull()
})

test('the number of remembered gateways is bounded, and the longest silent one is dropped first', async () => {
  const { gateways } = station(0)
  const leave = gateways.watchOpened('connected', {})
  for (let i = 0; i < 10_000; i++) {
    gateways.report(`g${i}`, reportOf(1))
    if (i === 0) await vi.advanceTimersByTimeAsync(10)
  }
  expect(gateways.list()).toHaveLength(10_000)
  expect(gateways.status('g0')).toBeNull()
  expect(gateways.status('connected')?.connected).toBe(true)
  leave()
})

test('a thousand simultaneous reports cause one publication', async () => {
  const published = vi.spyOn(station(0).node.gateways, 'publishDelta')
  for (let i = 0; i < 1_000; i++) station(0).gateways.report(`g${i}`, reportOf(1))
  await vi.advanceTimersByTimeAsync(5)
  expect(published).toHaveBeenCalledTimes(1)
  expect(published.mock.calls[0]?.[0].changed).toHaveLength(1_000)
})

test('a gateway that just connected to another node counts before that node publishes it', async () => {
  const other = station(1)
  other.node.isMute = true
  other.gateways.watchOpened('elsewhere', {})
  expect(await wait(0, 5, 0)).toMatchObject({ gateways: 0 })
  await station(0).gateways.refresh(1_000)
  const rollout = wait(0, 5)
  expect(await isSettled(rollout)).toBe(false)
  other.node.isMute = false
  other.gateways.report('elsewhere', reportOf(5))
  await vi.advanceTimersByTimeAsync(50)
  expect(await rollout).toEqual({ revision: 5, gateways: 1, applied: 1, behind: [] })
})

const LOST = /^no report for \d+ s, and may still serve requests\. .*raftway gateway forget/

/** A gateway that reports `serving`, so it will also report when it stops. Returns a function that ends its watch. */
function serve(at: number, name: string, revision: number): () => void {
  const { gateways } = station(at)
  const leave = gateways.watchOpened(name, {})
  gateways.report(name, reportOf(revision, { status: 'serving' }))
  return leave
}

test('a gateway that disappears without a report is named by every node, and no longer awaited', async () => {
  const leave = serve(0, 'lost', 4)
  serve(0, 'here', 5)
  const rollout = wait(0, 5, 60_000)
  leave()
  expect(await isSettled(rollout)).toBe(false)
  await vi.advanceTimersByTimeAsync(2_100)
  const behind = [{ name: 'lost', revision: 4, reason: expect.stringMatching(LOST) }]
  expect(await rollout).toEqual({ revision: 5, gateways: 2, applied: 1, behind })
  for (const at of [0, 1]) expect((await wait(at, 5)).behind).toEqual(behind)
  await vi.advanceTimersByTimeAsync(3_600_000)
  for (const at of [0, 1]) expect((await wait(at, 5)).behind).toEqual([])
})

test('the time for which a lost gateway is named can be set', async () => {
  const { node, propagation, gateways: usual } = station(0)
  propagation.close()
  usual.close()
  const options = { plane: node, logger: SILENT, hashAt: () => null }
  const gateways = new GatewayRegistry({ ...options, forgetGatewaysAfterMs: 600_000 })
  gateways.watchOpened('lost', {})()
  gateways.report('lost', reportOf(4, { status: 'serving' }))
  await vi.advanceTimersByTimeAsync(590_000)
  expect(gateways.status('lost')).toMatchObject({ name: 'lost', connected: false })
  await vi.advanceTimersByTimeAsync(20_000)
  expect(gateways.status('lost')).toBeNull()
  gateways.close()
})

test('a lost pod stops counting on every node after its own --forget-after', async () => {
  const { gateways } = station(0)
  const leaves = Object.entries({ pod: { forgetAfterMs: 180_000 }, machine: {} }).map(
    ([name, more]) => {
      const leave = gateways.watchOpened(name, {})
      gateways.report(name, reportOf(4, { status: 'serving', ...more }))
      return leave
    },
  )
  for (const leave of leaves) leave()
  const behind = async (at: number) => (await wait(at, 5)).behind.map(({ name }) => name)
  await vi.advanceTimersByTimeAsync(170_000)
  for (const at of [0, 1]) expect(await behind(at)).toEqual(['machine', 'pod'])
  await vi.advanceTimersByTimeAsync(30_000)
  for (const at of [0, 1]) expect(await behind(at)).toEqual(['machine'])
})

test('a gateway that changes nodes during the wait is awaited', async () => {
  const leave = serve(0, 'mover', 4)
  const rollout = wait(0, 5, 60_000)
  leave()
  await vi.advanceTimersByTimeAsync(500)
  serve(1, 'mover', 5)
  await vi.advanceTimersByTimeAsync(50)
  expect(await rollout).toEqual({ revision: 5, gateways: 1, applied: 1, behind: [] })
})

test('a frozen gateway counts as disconnected after three missed reports, and is named at once', async () => {
  serve(0, 'frozen', 4)
  await vi.advanceTimersByTimeAsync(14_000)
  expect(station(0).gateways.status('frozen')?.connected).toBe(true)
  const early = wait(0, 5, 60_000)
  await vi.advanceTimersByTimeAsync(6_100)
  expect((await early).behind).toHaveLength(1)
  for (const at of [0, 1]) {
    expect(station(at).gateways.status('frozen')?.connected).toBe(false)
    expect((await wait(at, 5, 60_000)).behind[0]?.reason).toMatch(LOST)
  }
  station(0).gateways.report('frozen', reportOf(5, { status: 'serving' }))
  expect(await wait(0, 5, 60_000)).toMatchObject({ applied: 1, behind: [] })
})

test('a gateway that stops gracefully is listed as stopped instead of behind, and its applied revision counts', async () => {
  serve(0, 'late', 4)
  const leave = serve(0, 'early', 5)
  const rollout = wait(0, 5, 60_000)
  for (const name of ['late', 'early']) {
    station(0).gateways.report(name, reportOf(4, { status: 'stopped' }))
  }
  leave()
  expect(await rollout).toEqual({
    revision: 5,
    gateways: 1,
    applied: 1,
    behind: [],
    stopped: [{ name: 'late', revision: 4 }],
  })
  await vi.advanceTimersByTimeAsync(100)
  for (const at of [0, 1]) {
    expect(await wait(at, 5)).toMatchObject({ gateways: 0 })
    expect(station(at).gateways.status('late')).toMatchObject({ connected: false, gone: 'stopped' })
  }
})

test('when two processes share a name, the second one stays connected after the first one stops', async () => {
  const leave = serve(0, 'twin', 4)
  serve(0, 'twin', 5)
  station(0).gateways.report('twin', reportOf(4, { status: 'stopped' }))
  leave()
  expect(await wait(0, 5)).toMatchObject({ gateways: 1, applied: 1 })
})

test('a restarted node learns from the others which gateways are lost and which stopped', async () => {
  serve(0, 'lost', 4)()
  serve(1, 'stopped', 4)()
  await vi.advanceTimersByTimeAsync(20)
  const leave = serve(0, 'stopped', 4)
  await vi.advanceTimersByTimeAsync(20)
  station(0).gateways.report('stopped', reportOf(4, { status: 'stopped' }))
  leave()
  await vi.advanceTimersByTimeAsync(100)
  const before = station(0)
  before.propagation.close()
  before.gateways.close()
  nodes[0] = new Station(before.node)
  expect(station(0).gateways.list()).toEqual([])
  await vi.advanceTimersByTimeAsync(6_000)
  for (const at of [0, 1]) {
    expect((await wait(at, 5)).behind.map(({ name }) => name)).toEqual(['lost'])
  }
})

test('a forgotten gateway disappears from the list of every node until it reconnects', async () => {
  serve(1, 'lost', 4)()
  await vi.advanceTimersByTimeAsync(3_000)
  station(0).gateways.forget('lost')
  await vi.advanceTimersByTimeAsync(10_000)
  for (const at of [0, 1]) {
    expect(await wait(at, 5)).toMatchObject({ gateways: 0 })
    expect(station(at).gateways.list()).toEqual([])
  }
  serve(1, 'lost', 4)()
  await vi.advanceTimersByTimeAsync(3_000)
  for (const at of [0, 1]) expect((await wait(at, 5)).behind).toHaveLength(1)
})

test('a gateway that is lost again before its first report may still serve its old revision', async () => {
  serve(0, 'flapping', 4)()
  station(0).gateways.watchOpened('flapping', {})()
  await vi.advanceTimersByTimeAsync(100)
  station(1).gateways.watchOpened('flapping', {})()
  await vi.advanceTimersByTimeAsync(3_000)
  for (const at of [0, 1]) {
    expect((await wait(at, 5)).behind).toMatchObject([{ name: 'flapping', revision: 4 }])
  }
})
