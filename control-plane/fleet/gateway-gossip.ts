import type { Progress } from '#shared/protocols/link-protocol.ts'
import type { ControlPlane, GatewayDelta, GatewayStatus } from '../ports.ts'

/** Shortest time between two publications of a node's gateways to the other nodes. */
const GATEWAYS_PUBLISH_MS_MIN = 10

/** The time between two notes grows with the number of gateways, in milliseconds for each. */
const LIST_MS_EACH = 1 / 10
const UPDATE_MS_EACH = 1 / 100
/** How long an unchanged report may be delayed until the next note. No caller waits for it. */
const UNCHANGED_MS = 1_000

/** Supplies the gateways that a node publishes, and receives those that other nodes publish. */
export type GossipSource = {
  readonly plane: Pick<ControlPlane, 'gateways'>
  /** Number of gateways of this node. */
  size(): number
  list(): readonly GatewayStatus[]
  /** One entry of `list`, or null. */
  entry(id: string): GatewayStatus | null
  onList(node: string, gateways: readonly GatewayStatus[]): void
  /** Returns false if the delta is based on a state that this node does not have. */
  onDelta(node: string, news: GatewayDelta): boolean
}

/**
 * Publishes this node's gateways to the other nodes. Sends deltas immediately, and the full list only every few seconds, or when a
 * node has missed a delta.
 */
export class GatewayGossip {
  readonly #source: GossipSource
  /** The sequence number of each node's last delta. */
  readonly #heard = new Map<string, number>()
  readonly #changed = new Set<string>()
  readonly #progressed = new Map<string, Progress>()
  readonly #stops: (() => void)[]
  #sequence = 0
  #isListDue = false
  #wantsLists = false
  #timer: NodeJS.Timeout | null = null
  #newsAtMs = Number.NEGATIVE_INFINITY
  #listAtMs = Number.NEGATIVE_INFINITY

  constructor(source: GossipSource) {
    this.#source = source
    const { gateways } = source.plane
    const timer = setInterval(() => this.#progressed.size > 0 && this.#sendSoon(), UNCHANGED_MS)
    this.#stops = [
      () => clearInterval(timer),
      gateways.onGateways((node, list) => source.onList(node, list)),
      gateways.onDelta((node, news) => this.#onDelta(node, news)),
    ]
  }

  /** Any field of this gateway may have changed. */
  changed(id: string): void {
    this.#changed.add(id)
    this.#progressed.delete(id)
    this.#sendSoon()
  }

  /** This gateway has reported, and only its progress may have changed. */
  progressed(id: string, before: Progress, progress: Progress): void {
    if (this.#changed.has(id)) return
    this.#progressed.set(id, progress)
    // A new revision with the same hash comes from a bookmark.
    if (before.hash !== progress.hash || before.routes !== progress.routes) this.#sendSoon()
  }

  /** Sends the whole list now. */
  sendList(): void {
    this.#isListDue = false
    this.#listAtMs = performance.now()
    this.#changed.clear()
    this.#progressed.clear()
    this.#sendDelta()
    this.#source.plane.gateways.publish(this.#source.list())
  }

  close(): void {
    for (const stop of this.#stops) stop()
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  #onDelta(node: string, news: GatewayDelta): void {
    const isNext = this.#heard.get(node) === news.sequence - 1
    this.#heard.set(node, news.sequence)
    const isUnderstood = this.#source.onDelta(node, news)
    this.#wantsLists ||= !isNext || !isUnderstood
    this.#isListDue ||= news.wantsLists
    if (this.#wantsLists || this.#isListDue) this.#sendSoon()
  }

  #sendSoon(): void {
    if (this.#timer === null) this.#sendIn(this.#leftMs(this.#newsAtMs, UPDATE_MS_EACH))
  }

  #sendIn(ms: number): void {
    this.#timer = setTimeout(() => {
      this.#timer = null
      this.#send()
    }, ms)
  }

  #leftMs(lastAtMs: number, msEach: number): number {
    const gapMs = Math.max(GATEWAYS_PUBLISH_MS_MIN, this.#source.size() * msEach)
    return Math.max(0, lastAtMs + gapMs - performance.now())
  }

  #send(): void {
    if (!this.#isListDue) return this.#sendDelta()
    const leftMs = this.#leftMs(this.#listAtMs, LIST_MS_EACH)
    if (leftMs === 0) this.sendList()
    else this.#sendIn(leftMs)
  }

  #sendDelta(): void {
    this.#newsAtMs = performance.now()
    this.#source.plane.gateways.publishDelta({
      sequence: ++this.#sequence,
      wantsLists: this.#wantsLists,
      changed: [...this.#changed].flatMap((id) => this.#source.entry(id) ?? []),
      progressed: this.#progress(),
    })
    this.#wantsLists = false
    this.#changed.clear()
    this.#progressed.clear()
  }

  /** Groups adjacent gateways with the same progress. After a change, nearly all have the same progress. */
  #progress(): GatewayDelta['progressed'] {
    const groups: { readonly progress: Progress; readonly names: string[] }[] = []
    for (const [id, progress] of this.#progressed) {
      const last = groups.at(-1)
      const { revision, hash, routes } = progress
      if (last !== undefined && isSameProgress(last.progress, progress)) last.names.push(id)
      else groups.push({ progress: { revision, hash, routes }, names: [id] })
    }
    return groups
  }
}

function isSameProgress(a: Progress, b: Progress): boolean {
  return a.revision === b.revision && a.hash === b.hash && a.routes === b.routes
}
