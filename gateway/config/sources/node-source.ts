import { setTimeout as sleep } from 'node:timers/promises'
import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { ControlAccess, type AccessDependencies } from '../../control/control-access.ts'
import { Installation } from '../../control/installation.ts'
import { KnownMembers } from '../../control/known-members.ts'
import type { NodeLink } from '../../control/node-link.ts'
import type { Deliveries } from '../../observe/delivery/deliveries.ts'
import { ALL_VALID } from '../validator.ts'
import { ClusterGuard } from './cluster-guard.ts'
import type { ConfigSource, InheritedState, SourceParts } from './config-source.ts'
import { ConfigFollower, type FollowerOptions, type FollowerSink } from './follower.ts'

/** How long a gateway that never had a config waits to learn whether the nodes store analytics. */
const FIRST_QUERY_MS_MAX = 1_000
/** After a failed start: how long a snapshot that has begun may take, before the stored config is loaded. */
const SNAPSHOT_MS_MAX = 60_000

type NodeSourceParts = SourceParts & {
  readonly settings: Omit<AccessDependencies, 'logger'> &
    Required<Pick<FollowerOptions, 'controlUrls' | 'localControlUrls' | 'labels'>> & {
      readonly learnMembers: 'on' | 'off'
      readonly storedConfigAgeMaxMs: number | null
    }
  /** Everything else that the gateway sends to the watched node. */
  readonly uplink: {
    open(access: ControlAccess): Promise<void>
    follow(node: string | null, link: NodeLink | null): void
  }
  readonly deliveries: Pick<Deliveries, 'whenProbed'>
  /** The handlers for what the watch reports besides the config. */
  readonly handlers: Omit<FollowerSink, 'onDelta' | 'onSkipped' | 'onConnection' | 'onAlone'>
  /** The watched node belongs to another cluster than the last one. */
  readonly onCluster: () => void
}

/** Follows the nodes, starting from the last good config, and connects the uplink to the watched one. */
export class NodeSource implements ConfigSource {
  readonly #parts: NodeSourceParts
  /** Resolves when no node can be followed. */
  readonly #alone = Promise.withResolvers<void>()
  #installation: Installation | null = null
  #access: ControlAccess | null = null
  #follower: ConfigFollower | null = null
  #clusterId: string | null = null
  /** The stored config may have ended the last start, so it is loaded only if no node sends one. */
  #isRestoreDeferred = false

  constructor(parts: NodeSourceParts) {
    this.#parts = parts
  }

  get status(): ConfigSource['status'] {
    return this.#follower?.status ?? null
  }

  get configExpiresAtMs(): number | null {
    return this.#follower?.configExpiresAtMs ?? null
  }

  get certificate(): Validity | null {
    return this.#access?.validity ?? null
  }

  get installationId(): string | undefined {
    return this.#installation?.id
  }

  async open(inherited?: InheritedState): Promise<void> {
    const { settings, logger, alarms, pipeline, recovery, uplink } = this.#parts
    const { name, dataDir, storedConfigAgeMaxMs: ageMaxMs } = settings
    const { replica } = pipeline
    const stored = recovery.hasLastStartFailed ? await pipeline.lastGood?.readPosition() : null
    this.#isRestoreDeferred = Boolean(stored)
    if (stored) replica.assume(stored)
    else await pipeline.restore()
    const access = new ControlAccess({ ...settings, logger, alarms })
    this.#access = access
    await uplink.open(access)
    const guard = new ClusterGuard({ name, dataDir, replica, alarms, logger })
    const inheritedExpiryMs = inherited?.configExpiresAtMs
    const storedConfig = { dataDir, ageMaxMs, inheritedExpiryMs, alarms }
    const given = [...settings.localControlUrls, ...settings.controlUrls]
    const members =
      settings.learnMembers === 'on' ? new KnownMembers(dataDir, given, logger) : undefined
    const installation = new Installation(dataDir, logger, inherited?.installationId)
    this.#installation = installation
    const options = { ...settings, access, guard, installation, members, storedConfig, logger }
    this.#follower = new ConfigFollower(options, replica, this.#createHandlers())
    await this.#follower.open()
  }

  async start(): Promise<void> {
    const { pipeline, deliveries } = this.#parts
    // The follower may hold the first requests back. Its first message comes later, so the workers can load their code meanwhile.
    this.#follower?.start(this.#isRestoreDeferred ? 'snapshot' : 'changes')
    if (!pipeline.isEmpty) return
    // A gateway that never had a config opens its ports when it has one, so that its first requests find their routes.
    await pipeline.waitForFirstStep(this.#alone.promise)
    if (this.#isRestoreDeferred) await this.#restoreIfEmpty()
    // Otherwise the first requests would have no records.
    await Promise.race([deliveries.whenProbed(), sleep(FIRST_QUERY_MS_MAX, null, { ref: false })])
  }

  async #restoreIfEmpty(): Promise<void> {
    const { pipeline } = this.#parts
    const { replica, validator } = pipeline
    const endMs = performance.now() + SNAPSHOT_MS_MAX
    while (replica.isReceiving && this.status?.isConnected && performance.now() < endMs)
      await sleep(100)
    if (!pipeline.isEmpty || !validator.isIdle) return
    await this.#follower?.pauseFor(() => {
      replica.assume(null)
      return pipeline.restore()
    })
  }

  listening(): void {
    this.#follower?.listening()
  }

  report(report: GatewayReport, when?: 'later'): void {
    this.#follower?.report(report, when)
  }

  expectSuccessor(isExpected: boolean): void {
    this.#follower?.expectSuccessor(isExpected)
  }

  stopReporting(): void {
    this.#follower?.stopReporting()
  }

  async stop(): Promise<void> {
    await this.#follower?.leave()
  }

  #createHandlers(): FollowerSink {
    const { handlers, pipeline, recovery, uplink, onCluster } = this.#parts
    return {
      ...handlers,
      onDelta: (delta, isTrusted) => pipeline.receive(delta, isTrusted ? ALL_VALID : null),
      onSkipped: () => pipeline.onSkipped(),
      onCaughtUp: () => recovery.onCaughtUp(),
      onConnection: ({ isConnected, clusterId, needsConfirmation, url }, link) => {
        // An unconfirmed cluster gets no usage, counts, keys or records: they belong to the config that is served.
        const node = isConnected && !needsConfirmation ? url : null
        if (node !== null) pipeline.source = 'control-plane'
        if (needsConfirmation) this.#alone.resolve()
        pipeline.rollout.connectionChanged(node !== null)
        uplink.follow(node, link)
        if (clusterId === this.#clusterId) return
        this.#clusterId = clusterId
        onCluster()
      },
      onAlone: this.#alone.resolve,
    }
  }
}
