// Goal: nodes tell each other only what has changed, and still agree after a loss. Method: registries of two nodes
// without consensus, with fake timers. No test lasts until the regular list, which would hide a fault.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { GatewayRegistry } from '../../../../control-plane/api/gateways/gateway-registry.ts'
import { SILENT } from '../../../../shared/logger.ts'
import type { GatewayReport } from '../../../../shared/protocols/watch-protocol.ts'
import { LoneCluster } from '../lone-cluster.ts'

const NAMES = Array.from({ length: 200 }, (_, at) => `gw-${at}`)

let cluster: LoneCluster
let near: GatewayRegistry
let far: GatewayRegistry

function registryOf(at: number): GatewayRegistry {
  return new GatewayRegistry({ plane: cluster.node(at), logger: SILENT, hashAt: () => null })
}

function reportOf(revision: number, more: Partial<GatewayReport> = {}): GatewayReport {
  const hash = String(revision).repeat(64)
  return { revision, hash, routes: revision, version: '1', quarantined: [], ...more }
}

const settle = () => vi.advanceTimersByTimeAsync(200)
const reportsOf = (registry: GatewayRegistry) => registry.list().map(({ status }) => status.report)

beforeEach(async () => {
  vi.useFakeTimers()
  cluster = new LoneCluster(2)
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
  cluster.node(1).gateways.onGateways((_, list) => notes.push(list))
  cluster.node(1).gateways.onNews((_, { changed, progressed }) => notes.push([changed, progressed]))
  for (const name of NAMES) near.report(name, reportOf(2))
  await settle()
  const progress = { revision: 2, hash: reportOf(2).hash, routes: 2 }
  expect(notes).toEqual([[[], [{ progress, names: NAMES }]]])
  expect(reportsOf(far)).toEqual(NAMES.map(() => reportOf(2)))
})

test('regular reports without a change share one note a second', async () => {
  let notes = 0
  cluster.node(1).gateways.onNews(() => notes++)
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
])('other nodes hear %j together with the revision', async (more) => {
  near.report('gw-7', reportOf(2, more))
  await settle()
  expect(far.status('gw-7')?.report).toEqual(reportOf(2, more))
  expect(far.status('gw-7')?.connected).toBe(more.status !== 'stopped')
})

test('a node that has missed news asks for the list', async () => {
  cluster.node(0).isMute = true
  near.report('gw-1', reportOf(2))
  await settle()
  cluster.node(0).isMute = false
  near.report('gw-2', reportOf(2))
  await settle()
  expect(reportsOf(far)).toEqual(reportsOf(near))
})

test('a restarted node gets the list with the first news', async () => {
  far.close()
  far = registryOf(1)
  near.report('gw-1', reportOf(2))
  await settle()
  expect(reportsOf(far)).toEqual(reportsOf(near))
})
