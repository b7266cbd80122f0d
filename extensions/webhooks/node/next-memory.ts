import { historyEvents, type FleetEventName } from '#shared/definitions/events.ts'
import type { FleetEventState, MemberStatus } from '#control-plane/ports.ts'
import type { FleetCondition } from './fleet-state.ts'

/** Maximum events queued for Webhooks. Beyond this, the oldest are dropped and counted. */
export const FLEET_EVENTS_WAITING_MAX = 500

/** The fleet as the leader sees it now. Times are in milliseconds since 1970. */
export type FleetView = {
  readonly nowMs: number
  readonly clusterId: string
  readonly leader: string
  readonly term: number
  /** `since`: when the state began. */
  readonly members: readonly ObservedState<'lost'>[]
  /** The members as `leader-changed` lists them. */
  readonly membership: readonly Pick<MemberStatus, 'name' | 'role' | 'api' | 'peer' | 'healthy'>[]
  readonly gateways: readonly ObservedState<'behind' | 'gone'>[]
  readonly backups: readonly {
    readonly node: string
    readonly to: string
    readonly failure: { readonly atMs: number; readonly reason: string } | null
  }[]
  /** The Webhooks for fleet events. `revision`: when each was last changed. */
  readonly webhooks: readonly {
    readonly name: string
    readonly revision: number
    readonly events: readonly string[]
  }[]
}

/** `state` is null if healthy. It is undefined if unknown, in which case the last reported state still applies. */
export type ObservedState<S extends string> = {
  readonly name: string
  readonly state: S | null | undefined
  readonly sinceMs: number
}

/** Deliveries to a Webhook that the `FleetEventState` does not record yet. */
export type RecentDeliveries = {
  readonly ids: ReadonlySet<string>
  readonly revision: number
  /** The number of dropped events that were reported to it. */
  readonly dropped: number
}

/** Computes the next `FleetEventState`. If nothing has happened, the result differs only in its version. */
export function nextMemory(
  before: FleetEventState | null,
  view: FleetView,
  deliveredTo: (webhook: string) => RecentDeliveries,
): FleetEventState {
  const news = new NewEvents(view)
  // Without an earlier state, only future changes are reported.
  if (before !== null && before.leader !== view.leader) {
    const { leader, term, membership: members } = view
    news.add('leader-changed', String(term), { leader, previous: before.leader, term, members })
  }
  const members = diffStates(view.members, before?.members ?? {}, {
    began: (name, { since }) =>
      news.add('member-lost', `${name}/${since}`, { member: name, since }),
    ended: (name, { since }) =>
      news.add('member-back', `${name}/${since}`, { member: name, since }),
  })
  const gateways = diffStates(view.gateways, before?.gateways ?? {}, {
    began: (name, { state, since }) =>
      news.add(`gateway-${state}`, `${name}/${since}`, { gateway: name, since }),
    ended: (name, { state, since }) =>
      news.add('gateway-back', `${name}/${since}`, { gateway: name, was: state, since }),
  })
  const backups: Record<string, string> = {}
  for (const { node, to, failure } of view.backups) {
    if (failure === null) continue
    const since = formatTime(failure.atMs)
    backups[node] = since
    if (before?.backups[node] === since) continue
    news.add('backup-failed', `${node}/${since}`, { node, to, reason: failure.reason })
  }
  const { waiting, lost } = keepBounded([
    ...(before?.waiting ?? []).flatMap((each) => stillFor(each, view, deliveredTo)),
    ...news.events,
  ])
  const webhooks = view.webhooks.map(({ name, revision: asked, events }) => {
    const known = before?.webhooks[name]
    const delivered = deliveredTo(name)
    const dropped = (known?.dropped ?? 0) - delivered.dropped + (lost.get(name) ?? 0)
    const revision = historyEvents().some((event) => events.includes(event))
      ? Math.max(known?.revision ?? asked, delivered.revision)
      : null
    return [name, { revision, dropped }] as const
  })
  return {
    version: (before?.version ?? 0) + 1,
    leader: view.leader,
    members,
    gateways,
    backups,
    waiting,
    webhooks: Object.fromEntries(webhooks),
  }
}

type PendingEvent = FleetEventState['waiting'][number]

/** The id of an event, derived from the event and its cluster. */
export function eventId(clusterId: string, event: FleetEventName, what: string): string {
  return `${clusterId.slice(0, 8)}/${event}/${what}`
}

class NewEvents {
  readonly events: PendingEvent[] = []
  readonly #view: FleetView

  constructor(view: FleetView) {
    this.#view = view
  }

  add(event: FleetEventName, what: string, about: Readonly<Record<string, unknown>>): void {
    const { clusterId, nowMs, webhooks } = this.#view
    const subscribers = webhooks
      .filter(({ events }) => events.includes(event))
      .map(({ name }) => name)
    if (subscribers.length === 0) return
    const id = eventId(clusterId, event, what)
    this.events.push({ event: { id, event, ...about, at: formatTime(nowMs) }, for: subscribers })
  }
}

/** Compares the observed state with the recorded one. Drops names that no longer exist. */
function diffStates<S extends string>(
  seen: readonly ObservedState<S>[],
  known: Readonly<Record<string, FleetCondition<S>>>,
  tell: {
    readonly began: (name: string, condition: FleetCondition<S>) => void
    readonly ended: (name: string, condition: FleetCondition<S>) => void
  },
): Record<string, FleetCondition<S>> {
  const next: Record<string, FleetCondition<S>> = {}
  for (const { name, state, sinceMs } of seen) {
    const before = known[name]
    if (state === undefined || state === before?.state) {
      if (before !== undefined) next[name] = before
    } else if (state !== null) {
      next[name] = { state, since: formatTime(sinceMs) }
      tell.began(name, next[name])
    } else if (before !== undefined) tell.ended(name, before)
  }
  return next
}

/** The event without the Webhooks that have received it, or that no longer exist. Empty if none is left. */
function stillFor(
  waiting: PendingEvent,
  { webhooks }: FleetView,
  deliveredTo: (webhook: string) => RecentDeliveries,
): readonly PendingEvent[] {
  const left = waiting.for.filter(
    (name) =>
      webhooks.some((webhook) => webhook.name === name) &&
      !deliveredTo(name).ids.has(waiting.event.id),
  )
  if (left.length === waiting.for.length) return [waiting]
  return left.length === 0 ? [] : [{ ...waiting, for: left }]
}

/** Drops the oldest events beyond the limit. `lost`: how many each Webhook misses. */
function keepBounded(all: readonly PendingEvent[]): {
  readonly waiting: readonly PendingEvent[]
  readonly lost: ReadonlyMap<string, number>
} {
  const lost = new Map<string, number>()
  for (const { for: names } of all.slice(0, -FLEET_EVENTS_WAITING_MAX)) {
    for (const name of names) lost.set(name, (lost.get(name) ?? 0) + 1)
  }
  return { waiting: all.slice(-FLEET_EVENTS_WAITING_MAX), lost }
}

function formatTime(ms: number): string {
  return new Date(ms).toISOString()
}
