// Goal: every change of the fleet becomes one event with a stable id, and what was received is forgotten. Method: a
// series of views, without clock and network.
import { expect, test } from 'vitest'
import {
  FLEET_EVENTS_WAITING_MAX,
  nextMemory,
  type RecentDeliveries,
  type FleetView,
} from '../node/next-memory.ts'
import type { FleetEventState } from '#control-plane/ports.ts'
import { fleetEvents } from '#shared/definitions/events.ts'

const AT = Date.parse('2026-12-24T18:00:00.000Z')
const SINCE = '2026-12-24T17:59:50.000Z'
const QUIET: FleetView = {
  nowMs: AT,
  clusterId: '1a2b3c4d5e6f',
  leader: 'n1',
  term: 2,
  members: [],
  membership: [],
  gateways: [],
  backups: [],
  webhooks: [{ name: 'on-call', revision: 5, events: fleetEvents() }],
}
const NOTHING = (): RecentDeliveries => ({ ids: new Set(), revision: 0, dropped: 0 })
const BASE = nextMemory(null, QUIET, NOTHING)

function eventsOf({ waiting }: FleetEventState) {
  return waiting.map(({ event }) => event)
}

test('a new event state reports nothing about a healthy fleet, and tracks changes from the creation of the Webhook', () => {
  expect(BASE).toEqual({
    version: 1,
    leader: 'n1',
    members: {},
    gateways: {},
    backups: {},
    waiting: [],
    webhooks: { 'on-call': { revision: 5, dropped: 0 } },
  })
})

test('a leader change is reported once', () => {
  const view = { ...QUIET, leader: 'n2', term: 3 }
  const memory = nextMemory(BASE, view, NOTHING)
  expect(eventsOf(memory)).toEqual([
    {
      id: '1a2b3c4d/leader-changed/3',
      event: 'leader-changed',
      leader: 'n2',
      previous: 'n1',
      term: 3,
      members: [],
      at: '2026-12-24T18:00:00.000Z',
    },
  ])
  expect(eventsOf(nextMemory(memory, view, NOTHING))).toHaveLength(1)
})

test('a lost member is reported once, whatever time later checks show, and so is its return', () => {
  const seen = (state: 'lost' | null | undefined, sinceMs: number): FleetView => ({
    ...QUIET,
    members: [{ name: 'n3', state, sinceMs }],
  })
  const lost = nextMemory(BASE, seen('lost', AT - 10_000), NOTHING)
  const still = nextMemory(lost, seen('lost', AT - 9_998), NOTHING)
  const unsure = nextMemory(still, seen(undefined, AT), NOTHING)
  const back = nextMemory(unsure, seen(null, AT), NOTHING)
  expect(eventsOf(back)).toMatchObject([
    { id: `1a2b3c4d/member-lost/n3/${SINCE}`, member: 'n3', since: SINCE },
    { id: `1a2b3c4d/member-back/n3/${SINCE}`, member: 'n3', since: SINCE },
  ])
  expect(back.members).toEqual({})
  // A member that was removed is neither lost nor back.
  expect(eventsOf(nextMemory(lost, QUIET, NOTHING))).toHaveLength(1)
})

test('a gateway that is lost, then behind, recovers when it serves the current config again', () => {
  let memory = BASE
  for (const state of ['gone', undefined, 'behind', 'behind', null] as const) {
    const gateways = [{ name: 'gw1', state, sinceMs: AT }]
    memory = nextMemory(memory, { ...QUIET, gateways }, NOTHING)
  }
  expect(eventsOf(memory).map(({ event }) => event)).toEqual([
    'gateway-gone',
    'gateway-behind',
    'gateway-back',
  ])
  expect(eventsOf(memory)[2]).toMatchObject({ gateway: 'gw1', was: 'behind' })
})

test('a series of failed backups is one event', () => {
  const failing = (atMs: number | null): FleetView => ({
    ...QUIET,
    backups: [
      { node: 'n1', to: '/b', failure: atMs === null ? null : { atMs, reason: 'disk full' } },
    ],
  })
  const first = nextMemory(BASE, failing(AT), NOTHING)
  const good = nextMemory(nextMemory(first, failing(AT), NOTHING), failing(null), NOTHING)
  const second = nextMemory(good, failing(AT + 1), NOTHING)
  expect(eventsOf(second)).toMatchObject([
    { event: 'backup-failed', node: 'n1', to: '/b', reason: 'disk full' },
    { event: 'backup-failed' },
  ])
})

test('an event is kept for each subscribed Webhook until it is delivered or the Webhook is deleted', () => {
  const webhooks = [
    { name: 'a', revision: 1, events: ['leader-changed'] },
    { name: 'b', revision: 1, events: ['leader-changed'] },
    { name: 'c', revision: 1, events: ['member-lost'] },
  ]
  const view = { ...QUIET, webhooks, leader: 'n2', term: 3 }
  const memory = nextMemory(nextMemory(null, { ...QUIET, webhooks }, NOTHING), view, NOTHING)
  expect(memory.waiting.map((each) => each.for)).toEqual([['a', 'b']])
  const [event] = eventsOf(memory)
  const hasIt = (name: string): RecentDeliveries =>
    name === 'a' ? { ids: new Set([event!.id]), revision: 0, dropped: 0 } : NOTHING()
  const left = nextMemory(memory, view, hasIt)
  expect(left.waiting.map((each) => each.for)).toEqual([['b']])
  expect(nextMemory(left, { ...view, webhooks: webhooks.slice(2) }, NOTHING).waiting).toEqual([])
})

test('the oldest events beyond the limit are dropped, counted, and the count is reported once', () => {
  let memory = BASE
  const changes = FLEET_EVENTS_WAITING_MAX + 3
  for (let term = 3; term < changes + 3; term++) {
    memory = nextMemory(memory, { ...QUIET, leader: `n${term}`, term }, NOTHING)
  }
  expect(memory.waiting).toHaveLength(FLEET_EVENTS_WAITING_MAX)
  expect(memory.webhooks['on-call']?.dropped).toBe(3)
  const view = { ...QUIET, leader: memory.leader }
  const told = nextMemory(memory, view, () => ({ ...NOTHING(), dropped: 3 }))
  expect(told.webhooks['on-call']?.dropped).toBe(0)
})

test('a Webhook that subscribes to changes later does not receive earlier ones', () => {
  const ask = (revision: number, events: readonly string[]): FleetView => ({
    ...QUIET,
    webhooks: [{ name: 'on-call', revision, events }],
  })
  const without = nextMemory(null, ask(5, ['member-lost']), NOTHING)
  expect(without.webhooks['on-call']?.revision).toBe(null)
  const asking = nextMemory(without, ask(9, ['definition-changed']), NOTHING)
  expect(asking.webhooks['on-call']?.revision).toBe(9)
})
