import { setTimeout as sleep } from 'node:timers/promises'
import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { AffinityKey } from '../base/affinity-key.ts'
import { ClusterGuard } from '../config/cluster-guard.ts'
import { ConfigFollower, type FollowerSink } from '../config/follower.ts'
import { ControlAccess } from '../control/control-access.ts'
import { Installation } from '../control/installation.ts'
import { KnownMembers } from '../control/known-members.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import type { ConfigSource, SourceParts } from './config-source.ts'
import type { GatewayExtensions } from './extensions.ts'
import type { Inheritance } from './handover.ts'
import { TestRequests, type GatewayPorts } from './test-requests.ts'
import type { Uplink } from './uplink.ts'
import type { WorkerPool } from './worker-pool.ts'

/** How long a gateway that never had a config waits to learn whether the nodes store analytics. */
const FIRST_QUERY_MS_MAX = 1_000

type NodeSourceParts = SourceParts & {
  readonly uplink: Uplink
  readonly extensions: Pick<GatewayExtensions, 'findHooks'>
  readonly pool: Pick<WorkerPool, 'hold' | 'expire'>
  readonly deliveries: Pick<Deliveries, 'whenProbed'>
  readonly affinityKey: Pick<AffinityKey, 'adopt'>
  /** The watched node belongs to another cluster than the last one. */
  readonly onCluster: () => void
}

/** Follows the nodes, starting from the last good config, and connects the uplink to the watched one. */
export class NodeSource implements ConfigSource {
  readonly #parts: NodeSourceParts
  /** Resolves when no node can be watched. */
  readonly #alone = Promise.withResolvers<void>()
  #installation: Installation | null = null
  #access: ControlAccess | null = null
  #follower: ConfigFollower | null = null
  #ports: GatewayPorts | null = null
  #clusterId: string | null = null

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

  async open(inherited?: Inheritance): Promise<void> {
    const { settings, logger, alarms, pipeline, uplink } = this.#parts
    const { name, dataDir, storedConfigAgeMaxMs: ageMaxMs } = settings
    const { replica } = pipeline
    await pipeline.restore()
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
    this.#follower?.start()
    if (!pipeline.isEmpty) return
    // A gateway that never had a config opens its ports when it has one, so that its first requests find their routes.
    await pipeline.waitForFirstStep(this.#alone.promise)
    // Otherwise the first requests would have no records.
    await Promise.race([deliveries.whenProbed(), sleep(FIRST_QUERY_MS_MAX, null, { ref: false })])
  }

  listening(ports: GatewayPorts): void {
    this.#ports = ports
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
    const { settings, pipeline, uplink, pool, affinityKey, onCluster } = this.#parts
    const tests = new TestRequests(settings, uplink.createCalls(), () => this.#ports)
    return {
      onDelta: (delta, isTrusted) => pipeline.receive({ delta, isTrusted }),
      onSkipped: () => pipeline.onSkipped(),
      onConnection: ({ isConnected, clusterId, needsConfirmation, url }, link) => {
        // An unconfirmed cluster gets no usage, counts, keys or records: they belong to the config that is served.
        const node = isConnected && !needsConfirmation ? url : null
        if (node !== null) pipeline.source = 'control-plane'
        pipeline.rollout.connectionChanged(node !== null)
        uplink.follow(node, link)
        if (clusterId === this.#clusterId) return
        this.#clusterId = clusterId
        onCluster()
      },
      onHold: (isHeld) => pool.hold(isHeld),
      onExpired: (isExpired) => pool.expire(isExpired),
      onAlone: this.#alone.resolve,
      // It handles its own failures.
      onAffinityKey: (key) => void affinityKey.adopt(key),
      onTestRequest: (line) => tests.start(line),
      onExtensionLine: ({ name, body }) =>
        this.#parts.extensions.findHooks(name)?.onNodeMessage?.(body),
    }
  }
}
