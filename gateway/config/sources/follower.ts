import type { Alarms } from '#shared/base/alarms.ts'
import { unreachable } from '#shared/base/assert.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { AWAY_MS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { VERSION } from '#shared/base/version.ts'
import type { ComparisonReport } from '#shared/protocols/comparison-protocol.ts'
import type { TestRequestLine } from '#shared/protocols/test-request-protocol.ts'
import { isOfCluster, readMemberUrls } from '#shared/protocols/watch-format.ts'
import type { ExtensionLine, GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { Delta, ConfigReplica } from '../config-replica.ts'
import { CatchUp } from './catch-up.ts'
import type { ClusterGuard } from './cluster-guard.ts'
import { ConfigComparison } from './config-comparison.ts'
import { NodeCalls } from '../../control/node-calls.ts'
import { ControlAccess } from '../../control/control-access.ts'
import { StartupWarning } from '../../control/startup-warning.ts'
import type { Installation } from '../../control/installation.ts'
import type { KnownMembers } from '../../control/known-members.ts'
import type { NodeLink } from '../../control/node-link.ts'
import { nodeOrder } from '../../control/node-order.ts'
import { ReadyNodeSearch } from '../../control/ready-node-search.ts'
import { reconnectMs } from '../../control/reconnect.ts'
import { Reporter } from '../../control/reporter.ts'
import { StoredConfigAge } from './stored-config-age.ts'
import { WatchReader, type LineResult } from './watch-reader.ts'
import { WatchStream, type WatchedNode, type WatchEnd } from './watch-stream.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'

export type FollowerOptions = {
  readonly name: string
  /** Default: the node decides by the token. */
  readonly group?: string
  /** Addresses of nodes, at least one. Each gateway tries them in its own order. */
  readonly controlUrls: readonly string[]
  /** Addresses of the nodes in the gateway's region. It prefers them to all others. Default: none. */
  readonly localControlUrls?: readonly string[]
  /** Default: only the given addresses are used. */
  readonly members?: KnownMembers | undefined
  /** Default: the name alone identifies the gateway. */
  readonly installation?: Installation
  /** Credentials for nodes. Default: none. */
  readonly access?: ControlAccess
  /** Default: every cluster is followed. */
  readonly guard?: ClusterGuard
  /** Default: a stored config is served at any age. */
  readonly storedConfig?: {
    readonly dataDir: string
    readonly ageMaxMs: number | null
    readonly inheritedExpiryMs?: number | null | undefined
    readonly alarms: Alarms
  }
  readonly labels: Readonly<Record<string, string>>
  readonly logger: Logger
}

/** The owner of the config replica. */
export type FollowerSink = {
  /**
   * The replica changed. `isTrusted`: the node runs this version, so it has validated the definitions with the same
   * schemas.
   */
  onDelta(delta: Delta, isTrusted: boolean): void
  /** The replica has a later revision, which did not change its config. Optional. */
  onSkipped?(): void
  /** A watch opened, or the last one ended. `link` is null if the watch has none. */
  onConnection(status: ConnectionStatus, link: NodeLink | null): void
  /** Holds new requests while a node has changes that this gateway may lack, or releases them. Optional. */
  onHold?(isHeld: boolean): void
  /** The stored config is too old to be served, or a node has replaced it. Optional. */
  onExpired?(isExpired: boolean): void
  /** The replica has the config of the watched node. Optional. */
  onCaughtUp?(): void
  /** No node can be watched. The gateway keeps trying. Optional. */
  onAlone?(): void
  /** The cluster's session affinity key. Optional. */
  onAffinityKey?(key: string): void
  /** The watched node passes on an operator's test request. Optional. */
  onTestRequest?(line: TestRequestLine): void
  /** An extension on the watched node has a message for its part in this gateway. Optional. */
  onExtensionLine?(line: ExtensionLine): void
}

export type ConnectionStatus = {
  readonly isConnected: boolean
  /** The cluster of the watched node, or of the last one. Null if unknown. */
  readonly clusterId: string | null
  /** The gateway only reports to that cluster, and keeps its config until an operator confirms. */
  readonly needsConfirmation: boolean
  /** The watched node, or the last one. */
  readonly url: string
  /** Milliseconds since 1970. Null if there never was a watch. */
  readonly lastConnectedAtMs: number | null
  /** Why the last attempt failed. Null while a watch is open. */
  readonly reason: string | null
}

/** After this many rounds of failed attempts, an earlier link no longer proves that upgrades get through. */
const LINK_ROUNDS_MAX = 3

const COMPARISON_BOUNDS = { silenceMs: 10_000, responseBytesMax: 16 * 1024 }

const SILENT_WATCH =
  'the watch is open, but no data arrives: a proxy in between may buffer responses'

/**
 * Keeps the config replica equal to the control plane. It watches one node, and switches to the next one if that node
 * fails or no longer follows the cluster. A new watch continues where the last one ended, or starts with a snapshot if
 * the hashes differ. Also reports the applied config to the watched node. Needs no workers, so tests can run many
 * followers in one process.
 */
export class ConfigFollower {
  readonly #options: FollowerOptions
  /** The addresses in the options, in this gateway's order. */
  readonly #given: readonly string[]
  /** Those, and then the learned ones. */
  #urls: readonly string[]
  readonly #replica: ConfigReplica
  readonly #sink: FollowerSink
  readonly #reporter: Reporter
  readonly #access: ControlAccess
  readonly #search: ReadyNodeSearch
  readonly #catchUp: CatchUp
  readonly #age: StoredConfigAge | null
  #firstWord: StartupWarning | null = null
  #stream: WatchStream | null = null
  #timer: NodeJS.Timeout | null = null
  #at = 0
  #failures = 0
  /** Refusals of nodes since the last watch. Each one is logged once. */
  readonly #refusals = new Set<string>()
  /** Addresses whose last watch had a link. */
  readonly #linked = new Set<string>()
  #needsSnapshot = false
  /** No watch opens until it resolves. */
  #pause: Promise<void> | null = null
  /** Why the watched node may miss changes. Null while it follows the cluster. */
  #stale: string | null = null
  /** Start of the last outage of all nodes that was logged as a warning. */
  #absence: number | null = null
  #isStopped = false
  #isReporting = true
  #expectsSuccessor = false
  #lastReport: GatewayReport | null = null
  #status: ConnectionStatus

  constructor(options: FollowerOptions, replica: ConfigReplica, sink: FollowerSink) {
    this.#options = options
    const local = options.localControlUrls ?? []
    const remote = options.controlUrls.filter((url) => !local.includes(url))
    this.#given = this.#urls = [local, remote].flatMap((urls) => nodeOrder(options.name, urls))
    this.#replica = replica
    this.#sink = sink
    this.#status = {
      isConnected: false,
      clusterId: null,
      needsConfirmation: false,
      url: this.#urls[0] ?? '',
      lastConnectedAtMs: null,
      reason: null,
    }
    const { name, logger } = options
    const { storedConfig: stored } = options
    const onExpired = (isExpired: boolean) => sink.onExpired?.(isExpired)
    this.#age =
      typeof stored?.ageMaxMs === 'number'
        ? new StoredConfigAge({ ...stored, ageMaxMs: stored.ageMaxMs, replica, logger, onExpired })
        : null
    const onCaughtUp = (): void => {
      this.#age?.refresh()
      sink.onCaughtUp?.()
    }
    this.#catchUp = new CatchUp({ hold: (isHeld) => sink.onHold?.(isHeld), onCaughtUp, logger })
    this.#access =
      options.access ?? new ControlAccess({ name, dataDir: '', token: null, ca: null, logger })
    this.#reporter = new Reporter({ name, access: this.#access }, (failure) => {
      const { reason, isSilence } = failure
      logger.debug({ url: this.#status.url, reason }, 'a report did not arrive')
      // A watch on a frozen node or a broken network looks like an idle one.
      if (isSilence) this.#handleStale(`it does not respond to reports: ${reason}`)
    })
    this.#search = new ReadyNodeSearch({
      urls: () => this.#urls,
      localCount: local.length,
      agent: (origin) => this.#access.agent(origin, { keepAlive: false }),
      fleetSize: () => this.#reporter.fleetSize,
      mayFollow: (url, { cluster, headers }) =>
        this.#isVerified(url, headers) &&
        (cluster === null || options.guard?.mayFollow(cluster) !== false),
      onFound: (at) => this.#moveTo(at),
    })
  }

  get status(): ConnectionStatus {
    return this.#status
  }

  /** When the stored config expires, in milliseconds since 1970. Null: never. */
  get configExpiresAtMs(): number | null {
    return this.#age?.expiresAtMs ?? null
  }

  /** Reads what the last process has stored. Call it before `start`. */
  async open(): Promise<void> {
    const { guard, installation, members } = this.#options
    await Promise.all([guard?.open(), installation?.open(), members?.open(), this.#age?.open()])
    this.#useMembers()
  }

  /** `snapshot`: the replica has a revision, but not its definitions. */
  start(first: 'changes' | 'snapshot' = 'changes'): void {
    this.#needsSnapshot = first === 'snapshot'
    const { logger } = this.#options
    this.#firstWord = new StartupWarning({
      logger,
      hasConfig: () => this.#replica.revision !== null,
      why: () => {
        const { url, isConnected, reason } = this.#status
        return { url, reason: reason ?? (isConnected ? SILENT_WATCH : 'it has not responded yet') }
      },
    })
    this.#catchUp.started(this.#replica.revision)
    this.#connect()
  }

  /** Closes the watch while `restore` fills the replica, and then continues from its revision. */
  async pauseFor(restore: () => Promise<void>): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#pause = promise
    this.#search.end()
    if (this.#stream !== null) this.#moveTo(this.#at)
    await restore()
    this.#needsSnapshot = false
    this.#pause = null
    resolve()
  }

  /** Clients can connect from now on. */
  listening(): void {
    this.#catchUp.listening()
  }

  /** Notifies the node that this gateway has stopped serving, then stops. */
  async leave(): Promise<void> {
    await this.#reporter.reportStopped()
    this.stop()
    await Promise.all([
      this.#options.guard?.close(),
      this.#options.members?.close(),
      this.#age?.close(),
    ])
  }

  /** During a reload, a second process with this name and data directory is not a duplicate. */
  expectSuccessor(isExpected: boolean): void {
    this.#expectsSuccessor = isExpected
    // The successor has claimed the id before it failed. This never rejects.
    if (!isExpected) void this.#options.installation?.claim()
  }

  /** Another process reports under this name from now on. The config is still followed, because a change may revoke a key. */
  stopReporting(): void {
    this.#isReporting = false
    this.#reporter.close()
  }

  stop(): void {
    this.#isStopped = true
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#search.end()
    this.#catchUp.alone()
    this.#firstWord?.end()
    this.#stream?.close()
    this.#reporter.close()
    this.#access.close()
  }

  /** Reports the applied config to the node: now unless it is `later`, and again every REPORT_MS until the next call. */
  report(report: GatewayReport, when: 'now' | 'later' = 'now'): void {
    this.#catchUp.applied(report.revision)
    this.#lastReport = report
    const installation = this.#options.installation?.id
    if (this.#isReporting) this.#reporter.report({ ...report, installation }, when)
  }

  #connect(): void {
    const url = this.#urls[this.#at % this.#urls.length] ?? ''
    if (
      !this.#access.hasTokenFile &&
      !this.#access.needsPreparing(url) &&
      this.#given.includes(url)
    ) {
      this.#watch(url)
      return
    }
    // Both outcomes are handled, and neither handler throws.
    void this.#prepare(url).then(
      () => this.#watch(url),
      (error: unknown) => {
        const isRefused = isRaftwayError(error, 'PEER_REFUSED')
        this.#ended(url, { reason: describeError(error), isRefused })
      },
    )
  }

  /** A learned address gets the gateway's credentials only after it has shown that it is still a node of the same cluster. */
  async #prepare(url: string): Promise<void> {
    await this.#access.prepare(url)
    if (this.#given.includes(url)) return
    const node = await this.#search.probe(url)
    if (!this.#isVerified(url, node?.headers ?? {}))
      throw new Error('it was a member, but is not a ready node of this cluster now')
  }

  #isVerified(url: string, headers: Parameters<typeof isOfCluster>[0]): boolean {
    const clusterId = this.#options.members?.clusterId ?? null
    return this.#given.includes(url) || (clusterId !== null && isOfCluster(headers, clusterId))
  }

  /** Adds the learned addresses. The one in use keeps its turn. */
  #useMembers(): void {
    const { members, name } = this.#options
    const current = this.#urls[this.#at % this.#urls.length] ?? ''
    this.#urls = [...new Set([...this.#given, ...nodeOrder(name, members?.urls ?? []), current])]
    this.#at = this.#urls.indexOf(current)
  }

  #learnMembers(urls: unknown): void {
    const { clusterId, url } = this.#status
    if (clusterId === null || !this.#isReporting) return
    this.#options.members?.learn(clusterId, readMemberUrls(urls, url))
    this.#useMembers()
  }

  /** The nodes take a later process for this one, which is still running. It connects again as a gateway of its own. */
  #onDuplicate(other: string): void {
    const { installation, logger } = this.#options
    const report = this.#lastReport
    const isOlder = report?.instance !== undefined && report.instance < other
    if (!isOlder || installation === undefined || this.#expectsSuccessor) return
    logger.warn(
      {},
      'another gateway with this name runs in the same place, or is a clone of this machine: give each its own --name',
    )
    // It handles its own failures.
    void installation.renew()
    this.#reporter.follow(null)
    this.report(report)
    this.#moveTo(this.#at)
  }

  #watch(url: string): void {
    if (this.#isStopped) return
    if (this.#pause !== null) return void this.#pause.then(() => this.#watch(url))
    let reader: WatchReader | ConfigComparison | null = null
    let isTrusted = false
    const { token } = this.#access
    const agent = this.#access.agent(url, { keepAlive: false })
    const stream = new WatchStream(
      { origin: url, path: this.#path(), token, agent, hadLink: this.#linked.has(url) },
      {
        onOpen: (node) => {
          isTrusted = node.version === VERSION
          reader = this.#begin(url, node)
        },
        onLine: (line) => reader === null || this.#handleResult(reader.read(line), isTrusted),
        onEnd: (end) => {
          if (end.isRefused) this.#access.refused()
          if (this.#stream === stream) this.#ended(url, end)
        },
      },
    )
    this.#stream = stream
    stream.open()
  }

  #path(): string {
    const query = new URLSearchParams({ gateway: this.#options.name })
    const { revision, hash, secrets } = this.#replica
    if (this.#options.group !== undefined) query.set('group', this.#options.group)
    if (this.#options.installation) query.set('installation', this.#options.installation.id)
    if (this.#options.members) query.set('members', 'true')
    if (revision !== null && !this.#needsSnapshot) {
      query.set('from', String(revision))
      // A hash that matches nothing makes the node send a snapshot, which may bring the missing secrets.
      query.set('hash', secrets?.isComplete === false ? 'incomplete' : hash)
    }
    for (const [key, value] of Object.entries(this.#options.labels))
      query.set(`label.${key}`, value)
    return `/v1/watch?${query.toString()}`
  }

  /** A node has responded. Returns the reader for its lines, or null if the gateway has closed this watch. */
  #begin(url: string, node: WatchedNode): WatchReader | ConfigComparison | null {
    const { clusterId, revision, ancestors, affinityKey } = node
    const isKnown = clusterId !== null && revision !== null
    if (isKnown && this.#options.guard?.admit({ clusterId, revision, ancestors }) === false) {
      this.#catchUp.alone()
      this.#opened(url, { ...node, needsConfirmation: true })
      // Other addresses may still lead to the gateway's own cluster.
      this.#search.begin(this.#at % this.#urls.length)
      return new ConfigComparison(this.#replica, (report) => this.#sendComparison(url, report))
    }
    if (this.#replica.isOfOtherCluster(clusterId) && !this.#needsSnapshot) {
      this.#loadSnapshot()
      return null
    }
    if (affinityKey !== null) this.#sink.onAffinityKey?.(affinityKey)
    this.#replica.secrets?.useWatchKey(node.secretsKey)
    this.#catchUp.onResponse(revision, this.#needsSnapshot)
    this.#opened(url, { ...node, needsConfirmation: false })
    this.#search.searchForLocal(this.#at % this.#urls.length)
    return new WatchReader(this.#replica, clusterId)
  }

  #sendComparison(url: string, report: ComparisonReport): void {
    const { name, logger } = this.#options
    const calls = new NodeCalls(name, () => this.#access)
    calls.follow(url)
    // The node tells the operator if no report arrives.
    void calls
      .post('differences', report, COMPARISON_BOUNDS)
      .catch((error: unknown) =>
        logger.warn({ url, reason: describeError(error) }, 'a comparison was not delivered'),
      )
      .finally(() => calls.follow(null))
  }

  /** Watches the same node again. Changes of another cluster cannot be applied to the replica. */
  #loadSnapshot(): void {
    this.#needsSnapshot = true
    this.#search.end()
    this.#moveTo(this.#at)
  }

  #opened(url: string, node: WatchedNode & { readonly needsConfirmation: boolean }): void {
    const { clusterId, needsConfirmation, fleetSize, link } = node
    this.#reporter.noteFleetSize(fleetSize)
    if (link === null) this.#linked.delete(url)
    else this.#linked.add(url)
    this.#status = {
      isConnected: true,
      clusterId,
      needsConfirmation,
      url,
      lastConnectedAtMs: Date.now(),
      reason: null,
    }
    this.#refusals.clear()
    this.#options.logger.info({ url, revision: this.#replica.revision }, 'watching a node')
    this.#access.follow(url)
    // The sink updates the report first, because its content depends on the node's cluster.
    this.#sink.onConnection(this.#status, link)
    this.#reporter.follow(url, link)
  }

  #handleResult(result: LineResult, isTrusted: boolean): boolean {
    this.#firstWord?.end()
    switch (result.type) {
      case 'step':
        this.#failures = 0
        this.#needsSnapshot = false
        this.#sink.onDelta(result.delta, isTrusted)
        if (result.delta.isSnapshot) this.#sink.onCaughtUp?.()
        if (this.#stale === null) this.#age?.refresh()
        return true
      case 'alive':
        this.#failures = 0
        if (result.hasSkipped === true) this.#sink.onSkipped?.()
        this.#handleStale(result.stale)
        if (result.stale === null && !this.#status.needsConfirmation) this.#age?.refresh()
        return true
      case 'nothing':
        return true
      case 'test-request':
        this.#sink.onTestRequest?.(result)
        return true
      case 'extension':
        this.#sink.onExtensionLine?.(result)
        return true
      case 'members':
        this.#learnMembers(result.urls)
        return true
      case 'duplicate':
        this.#onDuplicate(result.instance)
        return true
      case 'crowded':
        if (this.#stale === null) this.#search.searchForCapacity(this.#at % this.#urls.length)
        return true
      case 'confirmed':
        if (this.#status.clusterId !== null) this.#options.guard?.confirm(this.#status.clusterId)
        this.#loadSnapshot()
        return true
      case 'closed':
        this.#options.logger.info({ reason: result.reason }, 'the node closed the watch')
        return true
      case 'broken':
        if (result.needsSnapshot) this.#needsSnapshot = true
        this.#options.logger.warn({ reason: result.reason }, 'the watch cannot be followed')
        return false
      default:
        return unreachable(result)
    }
  }

  /** The node may miss changes. A gateway that stayed with it might accept a revoked key. */
  #handleStale(reason: string | null): void {
    if (reason === this.#stale) return
    this.#stale = reason
    const { url } = this.#status
    if (reason === null) {
      if (!this.#status.needsConfirmation) this.#search.searchForLocal(this.#at % this.#urls.length)
      this.#options.logger.info({ url }, 'the node is in sync with the cluster again')
      return
    }
    const text =
      'the node may be missing changes: looking for one that is in sync with the cluster; still serving'
    this.#options.logger.warn({ url, reason }, text)
    this.#search.begin(this.#at % this.#urls.length)
  }

  #moveTo(at: number): void {
    this.#stream?.close()
    this.#stream = null
    this.#stale = null
    this.#at = at
    this.#connect()
  }

  #ended(url: string, { reason, isRefused }: WatchEnd): void {
    this.#stream = null
    this.#stale = null
    this.#search.end()
    if (this.#isStopped) return
    const { isConnected, lastConnectedAtMs } = this.#status
    this.#status = {
      ...this.#status,
      isConnected: false,
      url,
      lastConnectedAtMs: isConnected ? Date.now() : lastConnectedAtMs,
      reason,
    }
    if (isConnected) {
      this.#reporter.follow(null)
      this.#options.logger.info({ url, reason }, 'the watch ended; still serving')
      this.#sink.onConnection(this.#status, null)
    } else {
      this.#logFailure(url, { reason, isRefused })
      this.#logAbsence(reason)
      if (isRefused) this.#checkCluster(url)
    }
    this.#at += 1
    this.#failures += 1
    const nodes = this.#urls.length
    if (isConnected || this.#failures >= nodes) this.#catchUp.alone()
    if (this.#failures >= nodes) this.#sink.onAlone?.()
    // A proxy may have been added between this gateway and the node.
    if (this.#failures > LINK_ROUNDS_MAX * nodes) this.#linked.delete(url)
    const { fleetSize } = this.#reporter
    const failed = { failures: this.#failures, nodes, isRefused, fleetSize, chance: Math.random() }
    this.#timer = setTimeout(() => this.#connect(), reconnectMs(failed))
  }

  /** A new cluster knows none of the old tokens. The guard must still see it before its revision grows. */
  #checkCluster(url: string): void {
    const { guard } = this.#options
    if (guard === undefined) return
    // It never rejects.
    void this.#search
      .probe(url)
      .then(
        (node) =>
          node?.cluster &&
          !this.#status.isConnected &&
          !this.#isStopped &&
          guard.admit(node.cluster),
      )
  }

  /** Restarts and replacements of nodes are normal. Warn only after a long absence of all nodes. */
  #logAbsence(reason: string): void {
    const { lastConnectedAtMs } = this.#status
    if (lastConnectedAtMs === null || lastConnectedAtMs === this.#absence) return
    const awayMs = Date.now() - lastConnectedAtMs
    if (awayMs < AWAY_MS_MAX) return
    this.#absence = lastConnectedAtMs
    this.#options.logger.warn({ awayMs, reason }, 'no node can be watched; still serving')
  }

  #logFailure(url: string, { reason, isRefused }: WatchEnd): void {
    const { logger, name, group = DEFAULT_GROUP } = this.#options
    // A refusal lasts until an operator acts, so log it as a warning.
    if (!isRefused || this.#refusals.has(reason)) {
      logger.debug({ url, reason }, 'a node cannot be watched')
      return
    }
    this.#refusals.add(reason)
    const cure = `raftway token create --role gateway --names ${name}${group === DEFAULT_GROUP ? '' : ` --groups ${group}`}`
    logger.warn(
      { url, reason },
      `the control plane rejects this gateway; it keeps serving its current config. To reconnect it, ` +
        `give it another token: ${cure}`,
    )
  }
}
