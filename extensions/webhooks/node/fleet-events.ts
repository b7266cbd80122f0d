import { isDeepStrictEqual } from 'node:util'
import { fleetEvents } from '#shared/definitions/events.ts'
import { runAsLeader } from '#control-plane/base/leader-task.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { ControlPlane, FleetEventState, GatewayStatus } from '#control-plane/ports.ts'
import { DEFAULT_TEAM, teamOf } from '#shared/definitions/ownership.ts'
import { FleetPoster, type PosterOptions } from './fleet-poster.ts'
import type { GatewayRegistry } from '#control-plane/fleet/gateway-registry.ts'
import {
  nextMemory,
  type RecentDeliveries,
  type FleetView,
  type ObservedState,
} from './next-memory.ts'

/** How often the leader checks the fleet, and how many consecutive checks must find a member or gateway silent. */
const FLEET_POLL_MS = 500

const NOTHING: RecentDeliveries = { ids: new Set(), revision: 0, dropped: 0 }

type FleetEventsOptions = Omit<PosterOptions, 'plane' | 'clock'> & {
  readonly plane: ControlPlane
  readonly groups: { isCurrent(status: GatewayStatus, revision: number): boolean }
  readonly gateways: GatewayRegistry
  readonly electionMs: number
  readonly clock: Pick<Clock, 'every' | 'now' | 'monotonic'>
}

type Proposal = {
  readonly version: number
  /** A leader loses no entries within its term. */
  readonly term: number
  /** What each Webhook had received by then. */
  readonly delivered: ReadonlyMap<string, RecentDeliveries>
}

/**
 * Sends fleet events to Webhooks, on the leader. An event is first committed with its id, and then sent until the Webhook has received
 * it. The next leader therefore resends it with the same id, unless it knows that it was delivered.
 */
export class FleetEvents {
  readonly #options: FleetEventsOptions
  readonly #stop: () => void
  readonly #posters = new Map<string, FleetPoster>()
  /** Null while this node is not the leader, or no Webhook subscribes to these events. */
  #observer: FleetObserver | null = null
  #proposal: Proposal | null = null

  constructor(options: FleetEventsOptions) {
    this.#options = options
    this.#stop = options.clock.every(FLEET_POLL_MS, () => this.#poll())
  }

  close(): void {
    this.#stop()
  }

  #poll(): void {
    const { plane } = this.#options
    const webhooks = plane.isLeader ? [...listSubscribers(plane.state.view('Webhook'))] : []
    if (webhooks.length === 0) {
      this.#observer = null
      this.#proposal = null
      this.#posters.clear()
      if (plane.isLeader && plane.state.fleet !== null) plane.node.rememberFleet(null)
      return
    }
    this.#observer ??= new FleetObserver(this.#options)
    this.#remember(this.#observer, webhooks)
    for (const name of this.#posters.keys()) {
      if (!webhooks.some((webhook) => webhook.name === name)) this.#posters.delete(name)
    }
    const memory = plane.state.fleet
    if (memory === null) return
    runAsLeader(plane, () => {
      for (const { name, spec } of webhooks) this.#posterOf(name).wake(spec, memory)
    })
  }

  #remember(observer: FleetObserver, webhooks: readonly Webhook[]): void {
    const { plane, clock } = this.#options
    const before = plane.state.fleet
    const nowMs = clock.now()
    const seen = observer.observe(nowMs)
    const { term } = plane.status()
    if (this.#isProposing(before, term)) return
    // The former leader counts as healthy until it has been silent for long enough, and a script would not replace it.
    const isNewLeader = before !== null && before.leader !== plane.self.name
    if (isNewLeader && observer.ageMs < 2 * this.#options.electionMs) return
    const delivered = new Map(
      [...this.#posters].map(([name, poster]) => [name, poster.delivered] as const),
    )
    const view = {
      ...seen,
      nowMs,
      clusterId: plane.identity?.clusterId ?? '',
      leader: plane.self.name,
      term,
      webhooks: webhooks.map(({ name, revision, spec }) => ({
        name,
        revision,
        events: spec.events,
      })),
    }
    const next = nextMemory(before, view, (name) => delivered.get(name) ?? NOTHING)
    const version = before?.version ?? 0
    if (isDeepStrictEqual(before, { ...next, version }) || !plane.node.rememberFleet(next)) return
    this.#proposal = { version: next.version, term, delivered }
  }

  /** Whether a proposed `FleetEventState` may still be committed. Settles one that has been committed. */
  #isProposing(memory: FleetEventState | null, term: number): boolean {
    const proposal = this.#proposal
    if (proposal === null) return false
    const isCommitted = (memory?.version ?? 0) >= proposal.version
    if (!isCommitted && proposal.term === term) return true
    this.#proposal = null
    if (!isCommitted) return false
    for (const [name, delivered] of proposal.delivered) this.#posters.get(name)?.settle(delivered)
    return false
  }

  #posterOf(name: string): FleetPoster {
    const known = this.#posters.get(name)
    if (known !== undefined) return known
    const poster = new FleetPoster(name, this.#options)
    this.#posters.set(name, poster)
    return poster
  }
}

type Webhook = Extract<Definition, { kind: 'Webhook' }>

/** Fleet events concern all teams, so only the default team gets them. */
function* listSubscribers(definitions: Iterable<Definition>): Generator<Webhook> {
  for (const definition of definitions) {
    if (definition.kind !== 'Webhook' || teamOf(definition) !== DEFAULT_TEAM) continue
    const { events } = definition.spec
    if (fleetEvents().some((event) => events.includes(event))) yield definition
  }
}

const POLLS_UNTIL_LOST = 10
/** A gateway is behind if it lacks the revision from this many checks ago. */
const POLLS_UNTIL_BEHIND = 20

type ObserverOptions = Pick<FleetEventsOptions, 'groups'> & {
  readonly plane: Pick<ControlPlane, 'status' | 'state'>
  readonly gateways: Pick<GatewayRegistry, 'list'>
}

/**
 * Detects unhealthy members and gateways. Counts consecutive checks instead of time, so that a node that was frozen does not report
 * all the others.
 */
class FleetObserver {
  readonly #options: ObserverOptions
  /** Number of consecutive checks that found a member or gateway silent. */
  #silent: ReadonlyMap<string, number> = new Map()
  /** The config revision at the most recent checks, oldest first. */
  #revisions: readonly number[] = []

  #polls = 0

  constructor(options: ObserverOptions) {
    this.#options = options
  }

  /** Time since the first check. */
  get ageMs(): number {
    return (this.#polls - 1) * FLEET_POLL_MS
  }

  observe(nowMs: number): Pick<FleetView, 'members' | 'membership' | 'gateways' | 'backups'> {
    const { plane, gateways } = this.#options
    this.#polls++
    const silent = new Map<string, number>()
    const countPolls = (key: string, isSilent: boolean): number => {
      const polls = isSilent ? (this.#silent.get(key) ?? 0) + 1 : 0
      if (isSilent) silent.set(key, polls)
      return polls
    }
    const { members } = plane.status()
    // A gateway that shut down cleanly is not a problem.
    const running = gateways
      .list()
      .flatMap(({ status }) => (status.gone === undefined ? [status] : []))
    const seen = {
      members: members.map(({ name, healthy, lastHeardMs }): ObservedState<'lost'> => {
        const polls = countPolls(`member ${name}`, !healthy)
        return { name, state: stateAt(polls, 'lost'), sinceMs: nowMs - (lastHeardMs ?? 0) }
      }),
      membership: members.map(({ name, role, api, peer, healthy }) => ({
        name,
        role,
        api,
        peer,
        healthy,
      })),
      gateways: running.map((status): ObservedState<'behind' | 'gone'> => {
        const polls = countPolls(`gateway ${status.name}`, !status.connected)
        const state = polls === 0 ? this.#detectLag(status) : stateAt(polls, 'gone')
        return { name: status.name, state, sinceMs: nowMs - status.lastReportMs }
      }),
      backups: members.flatMap(({ name: node, backup }) =>
        backup === null ? [] : [{ node, to: backup.to, failure: backup.failure }],
      ),
    }
    this.#silent = silent
    this.#revisions = [...this.#revisions, plane.state.revision].slice(-POLLS_UNTIL_BEHIND)
    return seen
  }

  /** Whether a gateway lacks a revision that is several seconds old. */
  #detectLag(status: GatewayStatus): 'behind' | null | undefined {
    const [old] = this.#revisions
    if (status.report === null || old === undefined) return undefined
    if (this.#options.groups.isCurrent(status, old)) return null
    return this.#revisions.length < POLLS_UNTIL_BEHIND ? undefined : 'behind'
  }
}

function stateAt<S extends string>(polls: number, state: S): S | null | undefined {
  if (polls === 0) return null
  return polls < POLLS_UNTIL_LOST ? undefined : state
}
