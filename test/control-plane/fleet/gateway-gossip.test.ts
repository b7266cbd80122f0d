// Goal: nodes send each other only what has changed, and still agree after a loss. Method: registries of two nodes, with fake timers.
// No test lasts until the regular list, which would hide a fault.
// @module-tag isolated
// @module-tag slow
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { GatewayRegistry } from '#control-plane/fleet/gateway-registry.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { linkedExchanges, type LinkedExchange } from './linked-exchanges.ts'

const NAMES = Array.from({ length: 200 }, (_, at) => `gw-${at}`)

let nodes: readonly [LinkedExchange, LinkedExchange]
let near: GatewayRegistry
let far: GatewayRegistry

function registryOf(at: 0 | 1): GatewayRegistry {
  return new GatewayRegistry({ plane: nodes[at], logger: SILENT, hashAt: () => null })
}

function reportOf(revision: number, more: Partial<GatewayReport> = {}): GatewayReport {
  const hash = String(revision).repeat(64)
  return { revision, hash, routes: revision, version: '1', quarantined: [], ...more }
}

const settle = () => vi.advanceTimersByTimeAsync(200)
const reportsOf = (registry: GatewayRegistry) => registry.list().map(({ status }) => status.report)

beforeEach(async () => {
  vi.useFakeTimers()
  nodes = linkedExchanges()
  near = registryOf(0)
  far = registryOf(1)
  for (const name of NAMES) {
    near.watchOpened(name, {})
    near.report(name, reportOf(1))
  }
  await settle()
})

afterEach(() => {
  for (const registry of [near, far]) registry.close()
  vi.useRealTimers()
})

test('after a change, a node sends the revision once and the names, and no list', async () => {
  const notes: unknown[] = []
  nodes[1].gateways.onGateways((_, list) => notes.push(list))
  nodes[1].gateways.onDelta((_, { changed, progressed }) => notes.push([changed, progressed]))
  for (const name of NAMES) near.report(name, reportOf(2))
  await settle()
  const progress = { revision: 2, hash: reportOf(2).hash, routes: 2 }
  expect(notes).toEqual([[[], [{ progress, names: NAMES }]]])
  expect(reportsOf(far)).toEqual(NAMES.map(() => reportOf(2)))
})

test('regular reports without a change share one message per second', async () => {
  let notes = 0
  nodes[1].gateways.onDelta(() => notes++)
  for (const name of NAMES) {
    near.report(name, reportOf(1))
    await vi.advanceTimersByTimeAsync(10)
  }
  expect(notes).toBe(2)
  expect(far.status('gw-150')?.lastReportMs).toBeLessThan(1_000)
})

test.each<Partial<GatewayReport>>([
  { quarantined: [{ kind: 'Api', name: 'pets', reason: 'no key' }] },
  { status: 'stopped' },
  { labels: { zone: 'a' } },
  { routes: undefined },
])('other nodes receive %j together with the revision', async (more) => {
  near.report('gw-7', reportOf(2, more))
  await settle()
  expect(far.status('gw-7')?.report).toEqual(reportOf(2, more))
  expect(far.status('gw-7')?.connected).toBe(more.status !== 'stopped')
})

test('a node that missed a delta requests the full list', async () => {
  nodes[0].isMute = true
  near.report('gw-1', reportOf(2))
  await settle()
  nodes[0].isMute = false
  near.report('gw-2', reportOf(2))
  await settle()
  expect(reportsOf(far)).toEqual(reportsOf(near))
})

test('a restarted node receives the full list with the first delta', async () => {
  far.close()
  far = registryOf(1)
  near.report('gw-1', reportOf(2))
  await settle()
  expect(reportsOf(far)).toEqual(reportsOf(near))
})
