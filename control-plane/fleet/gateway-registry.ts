import { encodeLine, type GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { GATEWAYS_MAX, REPORT_MS } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { isSameButProgress } from '#shared/protocols/link-protocol.ts'
import type {
  ControlPlane,
  GatewayDelta,
  GatewayStatus,
  ConnectedGateways,
  RelayedLine,
} from '../ports.ts'
import { AbsentGateways } from './absent-gateways.ts'
import { GatewayGossip } from './gateway-gossip.ts'
import type { Sender } from './rate-budget.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { gatewayId, parseGatewayId } from './gateway-id.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { GATEWAY_FORGOTTEN_MS } from '../base/peer-bounds.ts'

/** If a node publishes nothing for this long, its gateways count as disconnected. */
const GATEWAYS_NODE_SILENT_MS = 15_000
/** A gateway that did not move may know no other node, so it is not asked again for this long. */
const SENT_ON_AGAIN_MS = 60_000
/** Disconnected gateways with one name that are listed. A token for one name must not fill the list. */
const ABSENT_NAMESAKES_MAX = 32
const CROWDED = encodeLine({ type: 'crowded' })

type Labels = Readonly<Record<string, string>>

/** A gateway that is or was connected to this node. Times are from the monotonic clock, in milliseconds. */
type OwnGateway = {
  /** See `gatewayId`. */
  readonly id: string
  /** Number of open watches with its id. */
  watches: number
  /**
   * Whether it has ever opened a watch with its id. Then its watches show whether it is connected, otherwise its
   * reports do.
   */
  isWatcher: boolean
  labels: Labels
  token: string | null
  group: string
  report: GatewayReport | null
  heardAt: number
  /** When its last watch was opened. */
  openedAt: number
  readonly watchers: Set<GatewayWatcher>
  resyncedAt: number
  /** When it was asked to move to another node, unless it has connected again since. */
  sentOnAt: number
}

/** An open watch of a gateway. It can be restarted with a snapshot, and can send lines that are not changes. */
export type GatewayWatcher = { reset(): void; mark(line: Buffer): void }

type RemoteGateway = { readonly status: GatewayStatus; readonly heardAt: number }

type RemoteNode = {
  heardAt: number
  readonly gateways: Map<string, RemoteGateway>
}

/** `id` is a `gatewayId`. `status` is null if the gateway is no longer known. */
export type GatewayListener = (id: string, status: GatewayStatus | null) => void

export type GatewayRegistryOptions = {
  readonly plane: Pick<ControlPlane, 'gateways' | 'self'>
  readonly logger: Logger
  /** The config hash of a group at a revision, or null if unknown. */
  readonly hashAt: (revision: number, group: string) => string | null
  /** Called every few seconds with the group of each gateway in the cluster. */
  readonly onGroups?: (groups: readonly string[]) => void
  /** How long a disconnected gateway stays in the list. Default: GATEWAY_FORGOTTEN_MS. */
  readonly forgetGatewaysAfterMs?: number
}

/**
 * The gateways of the cluster. Those of this node are known from their watches and reports, the others from notes of the other nodes.
 * After a restart, a node recovers them from the others and from its disk (`kept-gateways.ts`). They are keyed by `gatewayId`, so two
 * processes with one name are two gateways.
 */
export class GatewayRegistry {
  readonly #options: GatewayRegistryOptions
  readonly #own = new Map<string, OwnGateway>()
  readonly #nodes = new Map<string, RemoteNode>()
  readonly #absent = new AbsentGateways()
  /** The ids by name, with some that are no longer known. */
  #ids = new Map<string, Set<string>>()
  readonly #listeners = new Set<GatewayListener>()
  readonly #forgetAfterMs: number
  readonly #stops: (() => void)[]
  readonly #gossip: GatewayGossip

  constructor(options: GatewayRegistryOptions) {
    this.#options = options
    this.#forgetAfterMs = options.forgetGatewaysAfterMs ?? GATEWAY_FORGOTTEN_MS
    options.plane.gateways.respondWith(() => this.#connectedHere())
    options.plane.gateways.relayWith((relayed) => this.#relayHere(relayed))
    this.#gossip = new GatewayGossip({
      plane: options.plane,
      size: () => this.#own.size,
      list: () => this.#published(),
      entry: (id) => this.#buildEntry(id, performance.now()),
      onList: (node, gateways) => this.#onList(node, gateways),
      onDelta: (node, news) => this.#onDelta(node, news),
    })
    const refresh = setInterval(() => this.#refresh(), REPORT_MS)
    this.#stops = [
      () => this.#gossip.close(),
      () => options.plane.gateways.respondWith(() => []),
      () => clearInterval(refresh),
    ]
  }

  /** Records that a gateway has opened a watch with this token. Call the returned function when the watch ends. */
  watchOpened(
    id: string,
    labels: Labels,
    token: string | null = null,
    group = DEFAULT_GROUP,
  ): () => void {
    const gateway = this.#register(id)
    gateway.isWatcher = true
    gateway.labels = labels
    gateway.token = token
    gateway.group = group
    gateway.heardAt = gateway.openedAt = performance.now()
    const before = gateway.report
    // The process may have restarted, so the report of an earlier connection is obsolete.
    if (gateway.watches === 0 || hasStopped(gateway)) gateway.report = null
    gateway.watches++
    this.#changed(id)
    return () => {
      gateway.watches--
      // It has reported nothing newer, so the earlier report is valid again.
      if (gateway.watches === 0) gateway.report ??= before
      gateway.heardAt = performance.now()
      this.#changed(id)
    }
  }

  /** Registers the watch of a gateway. Call the returned function when the watch ends. */
  watchedBy(id: string, watcher: GatewayWatcher): () => void {
    const gateway = this.#register(id)
    const { watchers } = gateway
    watchers.add(watcher)
    gateway.sentOnAt = Number.NEGATIVE_INFINITY
    return () => watchers.delete(watcher)
  }

  /** Sends a line to one gateway, if it watches this node. Only one of its watches gets it, so that it acts once. */
  sendTo(id: string, line: Buffer): void {
    const watchers = [...(this.#own.get(id)?.watchers ?? [])]
    watchers.at(-1)?.mark(line)
  }

  /** The open watches of a gateway on this node. During a reload it has two. */
  watchersOf(id: string): Iterable<GatewayWatcher> {
    return this.#own.get(id)?.watchers ?? []
  }

  /** Asks `count` of the connected gateways to move to another node. Skips those that were asked recently. */
  sendOn(count: number): void {
    const now = performance.now()
    let left = count
    for (const gateway of this.#own.values()) {
      if (left === 0) return
      if (gateway.watchers.size === 0 || now - gateway.sentOnAt < SENT_ON_AGAIN_MS) continue
      gateway.sentOnAt = now
      left--
      for (const watcher of gateway.watchers) watcher.mark(CROWDED)
    }
  }

  /** Number of gateways that watch this node, their sum over all available nodes, and the average. */
  spread(): { readonly here: number; readonly all: number; readonly share: number } {
    const now = performance.now()
    let here = 0
    for (const { watchers } of this.#own.values()) if (watchers.size > 0) here++
    let all = here
    let nodes = 1
    for (const { heardAt, gateways } of this.#nodes.values()) {
      if (now - heardAt > GATEWAYS_NODE_SILENT_MS) continue
      nodes++
      for (const { status } of gateways.values()) if (status.connected) all++
    }
    return { here, all, share: all / nodes }
  }

  /** Records the report of a gateway. If its config differs from this node's, the gateway gets a new snapshot. */
  report(name: string, report: GatewayReport, sender?: Sender): void {
    const id = gatewayId({ name, installation: report.installation })
    const gateway = this.#register(id)
    if (!gateway.isWatcher && sender !== undefined) {
      gateway.group = sender.group
      gateway.token = sender.token
    }
    // Another process with the same name is still running.
    if (report.status === 'stopped' && gateway.watches > 1) return
    const expected = this.#options.hashAt(report.revision, gateway.group)
    if (report.otherCluster === undefined && expected !== null && expected !== report.hash) {
      const fields = { gateway: name, revision: report.revision, hash: report.hash, expected }
      this.#resync(gateway, fields)
    }
    const now = performance.now()
    const before = isConnected(gateway, now) ? gateway.report : null
    if (gateway.watches > 1 && before?.instance !== report.instance)
      announceInstance(gateway, report)
    gateway.report = report
    gateway.heardAt = now
    if (before !== null && isSameButProgress(before, report))
      this.#gossip.progressed(id, before, report)
    else this.#gossip.changed(id)
    this.#notify(id)
    if (before === null && this.countNamesakes(name) > 1)
      this.#options.logger.warn(
        { gateway: name, http: report.http },
        'several gateways have this name: give each its own --name',
      )
  }

  /** All known gateways of the cluster, by name. */
  list(): { readonly status: GatewayStatus; readonly labels: Labels }[] {
    const sorted = this.statuses().toSorted((a, b) => (a.name < b.name ? -1 : 1))
    return sorted.map((status) => ({
      status,
      labels: { ...this.#own.get(gatewayId(status))?.labels, ...status.report?.labels },
    }))
  }

  /** All known gateways of the cluster, in any order. */
  statuses(): readonly GatewayStatus[] {
    const ids = new Set([...this.#own.keys(), ...this.#absent.ids()])
    for (const { gateways } of this.#nodes.values()) for (const id of gateways.keys()) ids.add(id)
    return [...ids].map((id) => this.status(id)).filter((status) => status !== null)
  }

  /**
   * The status of a gateway, from the node that it is connected to, or that last received a message from it. Null if it was removed or
   * has expired.
   */
  status(id: string): GatewayStatus | null {
    const status = this.#statusIfKept(id)
    if (status?.gone !== 'stopped') return status
    // A gateway that was started with another data directory, or on another machine, replaces one that has stopped.
    const others = [...(this.#ids.get(status.name) ?? [])].filter((each) => each !== id)
    const isReplaced = others
      .flatMap((each) => this.#statusIfKept(each) ?? [])
      .some((other) => other.gone === undefined || other.lastReportMs < status.lastReportMs)
    return isReplaced ? null : status
  }

  /** The gateways with a name, connected ones first. Usually there is at most one. */
  named(name: string): readonly GatewayStatus[] {
    const all = [...(this.#ids.get(name) ?? [])].flatMap((id) => this.status(id) ?? [])
    return all.toSorted((a, b) => (isBetter(a, b) ? -1 : 1))
  }

  /** The number of gateways with a name that are connected or may still serve. */
  countNamesakes(name: string): number {
    return this.named(name).filter((status) => status.connected || mayServe(status)).length
  }

  #statusIfKept(id: string): GatewayStatus | null {
    const best = this.#selectBestStatus(id, performance.now())
    if (best === null || best.connected) return best
    const keptMs = Math.min(this.#forgetAfterMs, best.report?.forgetAfterMs ?? Infinity)
    return best.gone === 'forgotten' || best.lastReportMs > keptMs ? null : best
  }

  /** Removes the disconnected gateways with a name from the list on every node. */
  forget(name: string): void {
    for (const id of this.#ids.get(name) ?? []) {
      const status = this.#statusIfKept(id)
      if (status === null || status.connected) continue
      this.#own.delete(id)
      this.#absent.note({ ...status, gone: 'forgotten' }, performance.now())
      this.#changed(id)
    }
  }

  /** Sends a line to the gateways with a name, whichever nodes they watch. Never rejects. */
  async relay(relayed: RelayedLine): Promise<void> {
    this.#relayHere(relayed)
    await this.#options.plane.gateways.relay(relayed, GATEWAYS_NODE_SILENT_MS)
  }

  #relayHere({ gateway, line }: RelayedLine): void {
    for (const id of this.#ids.get(gateway) ?? [])
      for (const watcher of this.watchersOf(id)) watcher.mark(encodeLine(line))
  }

  #selectBestStatus(id: string, now: number): GatewayStatus | null {
    const own = this.#own.get(id)
    let best = own === undefined ? null : this.#buildStatus(own, now)
    const absent = this.#absent.get(id, now)
    if (absent !== null && (best === null || isBetter(absent, best))) best = absent
    for (const node of this.#nodes.values()) {
      const entry = node.gateways.get(id)
      if (entry === undefined) continue
      const isSilent = now - node.heardAt > GATEWAYS_NODE_SILENT_MS
      const status = {
        ...entry.status,
        connected: entry.status.connected && !isSilent,
        lastReportMs: Math.round(now - entry.heardAt),
      }
      if (best === null || isBetter(status, best)) best = status
    }
    return best
  }

  /**
   * Queries the other nodes for their connected gateways now, without waiting for their next notes. Resolves when all available nodes
   * have responded, or on timeout.
   */
  async refresh(timeoutMs: number): Promise<void> {
    for (const [node, names] of await this.#options.plane.gateways.query(timeoutMs)) {
      const now = performance.now()
      const remote = this.#nodes.get(node) ?? { heardAt: now, gateways: new Map() }
      remote.heardAt = now
      this.#nodes.set(node, remote)
      for (const [id, group] of names) {
        if (remote.gateways.get(id)?.status.connected === true) continue
        // The node's next note contains what the gateway serves.
        this.#index(id)
        const status = {
          ...parseGatewayId(id),
          group,
          node,
          connected: true,
          lastReportMs: 0,
          report: null,
        }
        remote.gateways.set(id, { status, heardAt: now })
        this.#notify(id)
      }
    }
  }

  /** Called for every gateway whose status has changed. Returns a function that unregisters it. */
  onChange(listener: GatewayListener): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  close(): void {
    for (const stop of this.#stops) stop()
    this.#listeners.clear()
  }

  #resync(gateway: OwnGateway, fields: Readonly<Record<string, unknown>>): void {
    const now = performance.now()
    // The gateway may not have received the last snapshot yet.
    if (now - gateway.resyncedAt < REPORT_MS) return
    gateway.resyncedAt = now
    this.#options.logger.error(
      fields,
      'the config of a gateway differs from that of this node: resending the config',
    )
    for (const watcher of gateway.watchers) watcher.reset()
  }

  #register(id: string): OwnGateway {
    const known = this.#own.get(id)
    if (known !== undefined) return known
    if (this.#own.size >= GATEWAYS_MAX) this.#forgetLongestSilent()
    const gateway: OwnGateway = {
      id,
      watches: 0,
      isWatcher: false,
      labels: {},
      token: null,
      group: DEFAULT_GROUP,
      report: null,
      heardAt: performance.now(),
      openedAt: performance.now(),
      watchers: new Set(),
      resyncedAt: Number.NEGATIVE_INFINITY,
      sentOnAt: Number.NEGATIVE_INFINITY,
    }
    this.#own.set(id, gateway)
    this.#index(id)
    return gateway
  }

  #index(id: string): void {
    getOrCreate(this.#ids, parseGatewayId(id).name, () => new Set()).add(id)
  }

  /** Drops the ids that are no longer known, and the oldest of too many disconnected gateways with one name. */
  #reindex(now: number): void {
    const all = [...this.#ids.values()]
    this.#ids = new Map()
    for (const ids of all) {
      const known = [...ids].flatMap((id) => this.#selectBestStatus(id, now) ?? [])
      const absent = known
        .filter(({ connected }) => !connected)
        .toSorted((a, b) => a.lastReportMs - b.lastReportMs)
      const dropped = new Set(absent.slice(ABSENT_NAMESAKES_MAX).map(gatewayId))
      for (const id of known.map(gatewayId)) {
        this.#index(id)
        if (!dropped.has(id)) continue
        if (this.#own.get(id)?.watches === 0) this.#own.delete(id)
        this.#absent.delete(id)
      }
    }
  }

  #buildStatus(own: OwnGateway, now: number): GatewayStatus {
    const status = {
      ...parseGatewayId(own.id),
      node: this.#options.plane.self.name,
      token: own.token,
      group: own.group,
      connected: isConnected(own, now),
      lastReportMs: Math.round(now - own.heardAt),
      report: own.report,
    }
    return hasStopped(own) ? { ...status, gone: 'stopped' } : status
  }

  #connectedHere(): ConnectedGateways {
    const now = performance.now()
    return [...this.#own.values()]
      .filter((own) => isConnected(own, now))
      .map(({ id, group }) => [id, group])
  }

  #changed(id: string): void {
    this.#gossip.changed(id)
    this.#notify(id)
  }

  #notify(id: string): void {
    if (this.#listeners.size === 0) return
    const status = this.status(id)
    for (const listener of this.#listeners) listener(id, status)
  }

  /** What this node publishes: its own gateways, and the disconnected ones of all nodes. */
  #published(): readonly GatewayStatus[] {
    const now = performance.now()
    const ids = new Set([...this.#own.keys(), ...this.#absent.ids()])
    return [...ids].flatMap((id) => this.#buildEntry(id, now) ?? [])
  }

  #buildEntry(id: string, now: number): GatewayStatus | null {
    const own = this.#own.get(id)
    const absent = this.#absent.get(id, now)
    if (own === undefined) return absent
    const status = this.#buildStatus(own, now)
    // Another node may have newer data about a gateway.
    return absent !== null && isBetter(absent, status) ? absent : status
  }

  #onList(node: string, gateways: readonly GatewayStatus[]): void {
    const now = performance.now()
    const before = this.#nodes.get(node)?.gateways
    const wasSilent = now - (this.#nodes.get(node)?.heardAt ?? now) > GATEWAYS_NODE_SILENT_MS
    const remote: RemoteNode = { heardAt: now, gateways: new Map() }
    this.#nodes.set(node, remote)
    for (const status of gateways.slice(0, GATEWAYS_MAX)) {
      const entry = this.#noteEntry(node, status, now)
      if (entry !== null) remote.gateways.set(gatewayId(status), entry)
    }
    for (const [id, { status }] of remote.gateways) {
      const old = before?.get(id)?.status
      if (wasSilent || old === undefined || isChanged(old, status)) this.#notify(id)
    }
    // A node that no longer lists a gateway has lost it in a restart.
    for (const [id, { status, heardAt }] of before ?? []) {
      if (remote.gateways.has(id)) continue
      this.#absent.note(status, heardAt)
      this.#notify(id)
    }
  }

  /** Returns false if this node lacks the list that the delta is based on. */
  #onDelta(node: string, { changed, progressed }: GatewayDelta): boolean {
    const now = performance.now()
    const gateways = this.#nodes.get(node)?.gateways
    if (gateways === undefined) return false
    for (const status of changed) {
      const old = gateways.get(gatewayId(status))
      const entry = this.#noteEntry(node, status, now)
      if (entry === null) gateways.delete(gatewayId(status))
      else if (old !== undefined || gateways.size < GATEWAYS_MAX)
        gateways.set(gatewayId(status), entry)
      if (entry === null && old !== undefined) this.#absent.note(old.status, old.heardAt)
      if (entry === null || old === undefined || isChanged(old.status, status))
        this.#notify(gatewayId(status))
    }
    let isUnderstood = true
    for (const { progress, names } of progressed) {
      const { revision, hash, routes } = progress
      for (const id of names) {
        const old = gateways.get(id)?.status
        if (old === undefined || old.report === null || !old.connected) {
          isUnderstood = false
          continue
        }
        const status = { ...old, report: { ...old.report, revision, hash, routes } }
        gateways.set(id, { status, heardAt: now })
        if (isChanged(old, status)) this.#notify(id)
      }
    }
    return isUnderstood
  }

  /** Remembers a disconnected gateway from the list of a node. Returns an entry if the gateway belongs to that node. */
  #noteEntry(node: string, status: GatewayStatus, now: number): RemoteGateway | null {
    const heardAt = now - status.lastReportMs
    const isOwn = status.node === node && status.gone !== 'forgotten'
    const id = gatewayId(status)
    const here = this.#own.get(id)
    this.#index(id)
    if (status.connected && status.report !== null && here !== undefined && heardAt > here.openedAt)
      announceInstance(here, status.report)
    if (!status.connected && isOwn) this.#absent.note(status, heardAt)
    if (!status.connected && !isOwn) this.remember(status)
    return isOwn ? { status, heardAt } : null
  }

  /** Records a disconnected gateway that another node, or an earlier process of this one, remembers. */
  remember(status: GatewayStatus): void {
    this.#index(gatewayId(status))
    const wasKnown = this.status(gatewayId(status)) !== null
    this.#absent.noteReported(status, performance.now() - status.lastReportMs)
    if (wasKnown !== (this.status(gatewayId(status)) !== null)) this.#notify(gatewayId(status))
  }

  /** Called every few seconds. Publishes the list again, and detects silent gateways and nodes. */
  #refresh(): void {
    const now = performance.now()
    for (const own of this.#own.values()) {
      const silentMs = now - own.heardAt
      if (own.watches === 0 && silentMs > this.#forgetAfterMs) this.#own.delete(own.id)
      if (silentMs > GATEWAYS_NODE_SILENT_MS) this.#notify(own.id)
    }
    this.#absent.sweep(now, this.#forgetAfterMs)
    for (const [name, node] of this.#nodes) {
      const silentMs = now - node.heardAt
      if (silentMs > GATEWAY_FORGOTTEN_MS) this.#nodes.delete(name)
      if (silentMs <= GATEWAYS_NODE_SILENT_MS) continue
      for (const [gateway, { status, heardAt }] of node.gateways) {
        this.#absent.note(status, heardAt)
        this.#notify(gateway)
      }
    }
    this.#reindex(now)
    this.#gossip.sendList()
    this.#options.onGroups?.(this.statuses().map(({ group = DEFAULT_GROUP }) => group))
  }

  /** Takes it from the token with the most disconnected gateways, so that invented names do not displace the gateways of others. */
  #forgetLongestSilent(): void {
    const silent = this.#own.values().filter(({ watches }) => watches === 0)
    const byToken = [...Map.groupBy(silent, ({ token }) => token).values()]
    const [most = []] = byToken.toSorted((a, b) => b.length - a.length)
    let oldest: OwnGateway | null = null
    for (const own of most) if (oldest === null || own.heardAt < oldest.heardAt) oldest = own
    if (oldest === null) return // All gateways are connected, and the number of watches has its own limit.
    this.#own.delete(oldest.id)
    this.#changed(oldest.id)
  }
}

/** Whether a disconnected gateway may still serve requests. */
export function mayServe({ gone, report }: GatewayStatus): boolean {
  return gone === undefined && report?.status === 'serving'
}

/** Tells the processes with one id about one of them. Only they know whether it is a reload, or a copy of their machine. */
function announceInstance({ watchers }: OwnGateway, { instance, status }: GatewayReport): void {
  if (instance === undefined || status === 'stopped') return
  for (const watcher of watchers) watcher.mark(encodeLine({ type: 'duplicate', instance }))
}

function isConnected(own: OwnGateway, now: number): boolean {
  const isHeard = now - own.heardAt <= GATEWAYS_NODE_SILENT_MS
  // A frozen process keeps its connections open. A gateway without a report may still be reading its first config.
  const isWatching = own.watches > 0 && (isHeard || own.report === null)
  return !hasStopped(own) && (isWatching || (!own.isWatcher && isHeard))
}

function hasStopped({ report }: OwnGateway): boolean {
  return report?.status === 'stopped'
}

/** Prefers the status of a connected gateway, then one with a report, then the latest one. */
function isBetter(a: GatewayStatus, b: GatewayStatus): boolean {
  if (a.connected !== b.connected) return a.connected
  if (!a.connected && (a.report === null) !== (b.report === null)) return a.report !== null
  return a.lastReportMs < b.lastReportMs
}

function isChanged(a: GatewayStatus, b: GatewayStatus): boolean {
  return (
    a.connected !== b.connected ||
    a.group !== b.group ||
    a.gone !== b.gone ||
    a.report?.revision !== b.report?.revision ||
    a.report?.otherCluster !== b.report?.otherCluster ||
    a.report?.hash !== b.report?.hash ||
    a.report?.quarantined.length !== b.report?.quarantined.length ||
    JSON.stringify(a.report?.extensions) !== JSON.stringify(b.report?.extensions)
  )
}
