import { createHmac } from 'node:crypto'
import { CountSum, type SharedCount } from '#shared/protocols/count-sum.ts'
import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { COUNTS_FORGOTTEN_MS, COUNTS_MS } from '#shared/base/bounds.ts'
import { runInTurn } from '#shared/process/slices.ts'
import type { OwnNotices } from '#shared/protocols/link-protocol.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane } from '../ports.ts'
import { ALL_GROUPS } from '#shared/base/groups.ts'
import { ownerOf, type DroppedKind } from './gateway-gate.ts'
import type { Sender } from './rate-budget.ts'
import { CONSUMERS } from '#shared/routing/groups/references.ts'

/** How far a gateway that polls has read: a round, and the part of it that the gateway knows. */
type RoundPosition = { readonly round: number; readonly known: readonly SharedCount[] }

/** Bytes of shared counts that a node sends to its gateways per second. Beyond this, it sends them less often. */
const COUNTS_BYTES_PER_SECOND_MAX = 64 * 1024 * 1024
/** The same for the number of messages. Even the smallest one costs a write, and with TLS a record. */
const COUNTS_LINES_PER_SECOND_MAX = 6_000
/** Longest time between two rounds of shared counts. */
export const COUNTS_ROUND_MS_MAX = 5_000
const MARKERS_RESEND_MS = 60_000

/**
 * Keeps markers: counts with a limit of 0, which are never summed. Each one revokes a credential, identified by its hash, for the length
 * of its window. Its last element is the account of the gateway that reported it. Times are from a monotonic clock.
 */
export type MarkerStore = {
  /** The position after the newest marker. */
  readonly end: number
  /** Returns false if its account has no room for it. */
  add(marker: SharedCount, nowMs: number): boolean
  /** Adds the markers from `position` on to `sum`, as many as fit. Returns the position to continue from. 0 is the beginning. */
  read(position: number, sum: Pick<CountSum, 'add'>, nowMs: number): number
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: keeps the revocations of credentials that gateways report, and passes them to the others. Without it, they are dropped. */
    countMarkers: MarkerStore
  }
}

type CountExchangeOptions = {
  readonly plane: Pick<ControlPlane, 'gateways' | 'state'>
  readonly clock: Pick<Clock, 'every' | 'monotonic'>
  readonly groups: {
    receives(group: string, key: string): boolean
    groupsSharing(group: string, bucket: string): readonly string[]
  }
  /** Null: markers are dropped. */
  readonly markers: () => MarkerStore | null
  readonly metrics: { onDropped(what: DroppedKind, count: number): void }
}

/** The progress of a receiver of markers: its next position, and when it started. */
type MarkerProgress = { next: number; beganMs: number }

/** The gateways of one group that exchange counts with this node, and the counts that they get. */
type Audience = {
  readonly group: string
  readonly rounds: CountRounds
  readonly polling: Map<string, PollingGateway>
  readonly subscribers: Set<Subscriber>
}

/** A gateway that polls this node. */
type PollingGateway = MarkerProgress & { position: RoundPosition; requestedMs: number }

/** Writes one line in two parts. Other gateways share `rest`. Returns false if the gateway is too slow to get it. */
type SendLine = (head: string, rest: Buffer) => boolean

/** A gateway with a link. The first `closedNotices` of its `notices` are in closed rounds. */
type Subscriber = MarkerProgress & {
  readonly send: SendLine
  requestedMs: number
  notices: number
  closedNotices: number
}

/** The counts of one link. `add` records a notice from the gateway. */
export type CountSubscription = { add(counts: readonly SharedCount[]): void; end(): void }

/**
 * Exchanges the counts of cluster-wide limits between gateways. The node keeps one sum for each group, with the counts of the
 * buckets that the group uses. It encodes that sum once per round, and sends it to the group's gateways with a link. Other gateways poll.
 *
 * The counts stay in memory and are never written to the log. If a node stops, the counts that it has not passed on are lost, which
 * never causes a request to be rejected wrongly. Markers are remembered, and also sent to gateways that connect later.
 */
export class CountExchange {
  readonly #options: CountExchangeOptions
  readonly #audiences = new Map<string, Audience>()
  /** Counts for the other nodes, by the sender's group, so that no group can displace or alter those of another. */
  readonly #outgoing = new Map<string, CountSum>()
  readonly #others: MarkerProgress = { next: 0, beganMs: 0 }
  readonly #stops: readonly (() => void)[]
  /** The open round lasts at least until this time. */
  #roundEndMs = 0
  #knownSeed: { readonly secret: string; readonly seed: [number, number] } | null = null

  constructor(options: CountExchangeOptions) {
    this.#options = options
    this.#stops = [
      options.plane.gateways.onCounts((counts) => void this.#record(counts)),
      options.clock.every(COUNTS_MS, () => this.#passOn()),
    ]
  }

  /** Records the counts of a gateway that polls, and returns those of the others. */
  exchange(sender: Sender, counts: readonly SharedCount[]): CountsResponse {
    const { name: gateway, group } = sender
    const { rounds, polling: all } = this.#audienceOf(group)
    const nowMs = this.#options.clock.monotonic()
    const before = all.get(gateway)
    const others = before === undefined ? new CountSum() : rounds.since(before.position)
    this.#recordOwn(counts, sender)
    const { next = 0, beganMs = nowMs } = before ?? {}
    const polling = { next, beganMs, position: rounds.position(), requestedMs: nowMs }
    all.set(gateway, polling)
    if (this.#usesMarkers(group)) this.#addMarkers(polling, withoutAccounts(others), nowMs)
    return { seed: this.#seed(), counts: others.drain() }
  }

  /** Serves the counts of a link, as `shared/protocols/link-protocol.ts` describes. */
  subscribe(send: SendLine, sender: Sender): CountSubscription {
    const { group } = sender
    const { clock } = this.#options
    const beganMs = clock.monotonic()
    const subscriber = { send, next: 0, beganMs, requestedMs: 0, notices: 0, closedNotices: 0 }
    return {
      add: (counts) => {
        subscriber.requestedMs = clock.monotonic()
        subscriber.notices++
        this.#audienceOf(group).subscribers.add(subscriber)
        if (counts.length > 0) this.#recordOwn(counts, sender)
        else this.#sendMarkers(subscriber, group, subscriber.requestedMs)
      },
      end: () => void this.#audiences.get(group)?.subscribers.delete(subscriber),
    }
  }

  close(): void {
    for (const stop of this.#stops) stop()
  }

  #audienceOf(group: string): Audience {
    const known = this.#audiences.get(group)
    if (known !== undefined) return known
    const audience = {
      group,
      rounds: new CountRounds(),
      polling: new Map(),
      subscribers: new Set<Subscriber>(),
    }
    this.#audiences.set(group, audience)
    return audience
  }

  /** Only groups that authenticate clients exchange markers. */
  #usesMarkers(group: string): boolean {
    return this.#options.groups.receives(group, CONSUMERS)
  }

  /** Between nodes, the bucket of a count is preceded by the sender's group and a space, because that decides who gets it. */
  #recordOwn(given: readonly SharedCount[], sender: Sender): void {
    const { group } = sender
    const { metrics } = this.#options
    const withGroup = memoized((bucket) => `${group} ${bucket}`)
    const all = this.#usesMarkers(group) ? given : given.filter((each) => !isMarker(each))
    if (all.length < given.length) metrics.onDropped('logouts', given.length - all.length)
    for (const counted of all)
      counted[7] = isMarker(counted) ? ownerOf(sender) : withGroup(counted[7] ?? '')
    const outgoing = this.#outgoing.get(group) ?? new CountSum()
    this.#outgoing.set(group, outgoing)
    for (const counted of this.#record(all)) outgoing.add(counted)
  }

  #findAudiences(origin: string): readonly Audience[] {
    const [sender = '', bucket = ''] = origin.split(' ', 2)
    const groups = bucket === '' ? [sender] : this.#options.groups.groupsSharing(sender, bucket)
    if (groups.includes(ALL_GROUPS)) return [...this.#audiences.values()]
    return [...new Set(groups)].flatMap((group) => this.#audiences.get(group) ?? [])
  }

  /** Records counts and markers. Returns the counts. */
  #record(all: readonly SharedCount[]): readonly SharedCount[] {
    const nowMs = this.#options.clock.monotonic()
    const markers = this.#options.markers()
    const counts = all.filter((counted) => {
      if (!isMarker(counted)) return true
      if (markers?.add(counted, nowMs) !== true) this.#options.metrics.onDropped('logouts', 1)
      return false
    })
    const audiencesOf = memoized((bucket) => this.#findAudiences(bucket))
    for (const [a, b, algorithm, limit, windowMs, burst, count, bucket = ''] of counts)
      for (const { rounds } of audiencesOf(bucket))
        rounds.add([a, b, algorithm, limit, windowMs, burst, count])
    return counts
  }

  /** Restarts from the beginning periodically, so that lost messages are resent. */
  #rewind(listening: MarkerProgress, nowMs: number): void {
    if (nowMs - listening.beganMs < MARKERS_RESEND_MS) return
    listening.next = 0
    listening.beganMs = nowMs
  }

  #addMarkers(listening: MarkerProgress, sum: Pick<CountSum, 'add'>, nowMs: number): void {
    this.#rewind(listening, nowMs)
    listening.next = this.#options.markers()?.read(listening.next, sum, nowMs) ?? 0
  }

  /** Sends the seed, and the markers that the gateway lacks. */
  #sendMarkers(subscriber: Subscriber, group: string, nowMs: number): void {
    const sum = new CountSum()
    const next = this.#usesMarkers(group)
      ? (this.#options.markers()?.read(subscriber.next, withoutAccounts(sum), nowMs) ?? 0)
      : 0
    if (subscriber.send(formatLineHead([0, 0]), this.#encodeRest(sum.drain())))
      subscriber.next = next
  }

  #passOn(): void {
    const nowMs = this.#options.clock.monotonic()
    const markers = new CountSum()
    this.#addMarkers(this.#others, markers, nowMs)
    const outgoing = [markers, ...this.#outgoing.values()].flatMap((sum) => sum.drain())
    this.#outgoing.clear()
    if (outgoing.length > 0) this.#options.plane.gateways.publishCounts(outgoing)
    const isDue = nowMs >= this.#roundEndMs
    let paidMs = 0
    for (const audience of this.#audiences.values()) {
      const { group, rounds, polling, subscribers } = audience
      let oldestNeeded = Number.POSITIVE_INFINITY
      for (const [gateway, { requestedMs, position }] of polling) {
        if (nowMs - requestedMs > COUNTS_FORGOTTEN_MS) polling.delete(gateway)
        else oldestNeeded = Math.min(oldestNeeded, position.round)
      }
      if (isDue) paidMs += this.#sendRound(subscribers, rounds.close(oldestNeeded))
      for (const subscriber of subscribers) {
        this.#rewind(subscriber, nowMs)
        if (nowMs - subscriber.requestedMs > COUNTS_FORGOTTEN_MS) subscribers.delete(subscriber)
        else if (subscriber.next < (this.#options.markers()?.end ?? 0) && this.#usesMarkers(group))
          runInTurn(() => this.#sendMarkers(subscriber, group, nowMs))
      }
      if (polling.size + subscribers.size === 0) this.#audiences.delete(group)
    }
    // Many keys or many gateways make the next round longer, not the node busier.
    if (isDue) this.#roundEndMs = nowMs + Math.min(COUNTS_ROUND_MS_MAX, paidMs)
  }

  /** Returns how long the node must wait to stay within its limits, in milliseconds. */
  #sendRound(subscribers: ReadonlySet<Subscriber>, counts: readonly SharedCount[]): number {
    if (counts.length === 0 || subscribers.size === 0) return 0
    const rest = this.#encodeRest(counts)
    for (const subscriber of subscribers) {
      const head = formatLineHead([subscriber.closedNotices, subscriber.notices])
      subscriber.closedNotices = subscriber.notices
      runInTurn(() => void subscriber.send(head, rest))
    }
    const secondsEach = Math.max(
      rest.length / COUNTS_BYTES_PER_SECOND_MAX,
      1 / COUNTS_LINES_PER_SECOND_MAX,
    )
    return 1_000 * secondsEach * subscribers.size
  }

  #encodeRest(counts: readonly SharedCount[]): Buffer {
    const body: CountsResponse = { seed: this.#seed(), counts }
    return Buffer.from(`${JSON.stringify(body)}}\n`)
  }

  /** The same in the whole cluster, but secret, so that clients cannot choose keys that collide. */
  #seed(): [number, number] | null {
    const secret = this.#options.plane.state.access?.clusterSecret
    if (secret === undefined) return null
    if (this.#knownSeed?.secret !== secret) {
      const digest = createHmac('sha256', secret).update('raftway counters').digest()
      this.#knownSeed = { secret, seed: [digest.readInt32LE(0), digest.readInt32LE(4)] }
    }
    return this.#knownSeed.seed
  }
}

function isMarker(counted: SharedCount): boolean {
  return counted[3] === 0
}

/** Gateways do not learn which token has reported a marker. */
function withoutAccounts(sum: CountSum): Pick<CountSum, 'add'> {
  return {
    add: ([a, b, algorithm, limit, windowMs, burst, count]) =>
      sum.add([a, b, algorithm, limit, windowMs, burst, count]),
  }
}

function memoized<T>(compute: (key: string) => T): (key: string) => T {
  const known = new Map<string, T>()
  return (key) => {
    const value = known.get(key) ?? compute(key)
    known.set(key, value)
    return value
  }
}

/** The beginning of a `counts` line, up to its body. */
function formatLineHead([after, through]: OwnNotices): string {
  return `{"link":"counts","own":[${after},${through}],"body":`
}

/** Counts of past rounds that a node keeps for gateways that poll. */
const COUNTS_KEPT_MAX = 200_000

/** The counts of all gateways, summed up by round. A count is added once, however many gateways read it. */
class CountRounds {
  readonly #open = new CountSum()
  /** Oldest first. The last one directly precedes the open round. */
  readonly #closed: (readonly SharedCount[])[] = []
  #closedCounts = 0
  #round = 0

  add(counted: SharedCount): void {
    this.#open.add(counted)
  }

  /** The position of a gateway that has received all counts so far. */
  position(): RoundPosition {
    return { round: this.#round, known: this.#open.copy() }
  }

  /** The counts since a position, if they are still stored. */
  since({ round, known }: RoundPosition): CountSum {
    const sum = new CountSum()
    const first = this.#closed.length - (this.#round - round)
    for (const counts of [...this.#closed.slice(Math.max(0, first)), this.#open.copy()])
      for (const counted of counts) sum.add(counted)
    if (first >= 0) for (const counted of known) sum.subtract(counted)
    return sum
  }

  /** Ends the open round and returns its counts. Forgets the rounds before `oldestNeeded`. */
  close(oldestNeeded: number): readonly SharedCount[] {
    const counts = this.#open.drain()
    this.#closed.push(counts)
    this.#closedCounts += counts.length
    this.#round++
    const needed = Math.max(0, this.#round - oldestNeeded)
    while (this.#closed.length > needed || this.#closedCounts > COUNTS_KEPT_MAX)
      this.#closedCounts -= this.#closed.shift()?.length ?? 0
    return counts
  }
}
