import type { X509Certificate } from 'node:crypto'
import type { CertificateSeries } from '#shared/definitions/certificate-expiry.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { ComparisonReport } from '#shared/protocols/comparison-protocol.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { ApiBounds } from './bounds.ts'
import type { BackupReport, ControlPlane, ScrubReport } from '../ports.ts'
import type { BodyBudgets } from './bodies/body-budget.ts'
import type { CountExchange } from '../fleet/count-exchange.ts'
import type { Forwarder } from './cluster/forward.ts'
import type { AdmittedCaller, Authenticator } from './authenticator.ts'
import type { FaultBarrier } from '../base/fault-barrier.ts'
import type { GatewayGate } from '../fleet/gateway-gate.ts'
import type { GatewayBalance } from '../fleet/gateway-balance.ts'
import type { GatewayRegistry } from '../fleet/gateway-registry.ts'
import type { LeaderlessPeriod } from '../fleet/leaderless-period.ts'
import type { Metrics } from './metrics.ts'
import type { PropagationTracker } from '../fleet/propagation.ts'
import type { UnauthenticatedConnections } from '../base/unauthenticated-connections.ts'
import type { UsageRelay } from './gateways/usage-relay.ts'
import type { TestResult } from '#shared/api/test-requests.ts'
import type { ServiceRegistry } from '#shared/registry/extension.ts'
import type { ApiTls } from './tls.ts'
import type { WatchHub } from './watch/watch-hub.ts'
import type { Safeguards } from '../admission/safeguards.ts'

/** Everything that the calls of a node's API share. Lives as long as the server. */
export type ApiContext = {
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly logger: Logger
  readonly version: string
  readonly bounds: ApiBounds
  /** How long a call searches for a leader: two election timeouts, but at least a second. */
  readonly leaderWaitMs: number
  readonly authenticator: Authenticator
  readonly bodies: BodyBudgets
  readonly strangers: UnauthenticatedConnections
  /** Null without TLS. */
  readonly certificateService: CertificateService | null
  /** Keys for sealing secrets. If empty, secrets cannot be written. */
  readonly sealKeys: SealKeys
  readonly hub: WatchHub
  readonly safeguards: Pick<Safeguards, 'untilReady'>
  readonly gateways: GatewayRegistry
  /** Everything that a gateway sends must pass it. */
  readonly gate: GatewayGate
  readonly barrier: Pick<FaultBarrier, 'report'>
  readonly balance: GatewayBalance
  readonly propagation: PropagationTracker
  readonly leaderless: LeaderlessPeriod
  readonly forwarder: Forwarder
  readonly counts: CountExchange
  readonly usage: UsageRelay
  /** Receivers of the results of pending test requests, by `GATEWAY ID`. */
  readonly testRequests: Map<string, (result: TestResult) => void>
  /** Receivers of the reports for pending comparisons, by `GATEWAY ID`. */
  readonly comparisons: Map<string, (report: ComparisonReport) => void>
  /** Null without TLS. */
  readonly tls: ApiTls | null
  /** The certificates in the files that the node's options name. */
  readonly optionCertificates: readonly CertificateSeries[]
  readonly metrics: Metrics
  /** What extensions provide to this node, and to each other. */
  readonly services: ServiceRegistry
  /** Whether the disk is so full that this node applies no writes. */
  readonly isDiskFull: () => boolean
  scrub(): ScrubReport
  /**
   * The server is about to close. It reports that it is not ready and refuses new watches, but serves all other calls.
   */
  isStopping(): boolean
  /** The server is closing, and refuses new calls. */
  isClosed(): boolean
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: the state of this node's backups, which it reports to the other members. Null: it creates none. */
    backupStatus: () => BackupReport | null
  }
}

/** Issues certificates through the API. */
export type CertificateService = {
  readonly authority: X509Certificate
  /** Why others refuse this node's own certificate now; null if it is valid. */
  fault(): string | null
  /**
   * Issues the certificate that the body requests, if the caller may have it. With a token, only the leader can do
   * this, because it records the use. Any node can renew a certificate. `leaderlessUntilMs` is null unless the node has
   * no leader. Then nothing is recorded, and the certificate expires by that time. Throws INVALID_REQUEST, FORBIDDEN,
   * TOKEN_USED_UP or NO_LEADER.
   */
  enrol(
    body: unknown,
    by: Pick<AdmittedCaller, 'caller' | 'enrolledWith'>,
    leaderlessUntilMs: number | null,
  ): Promise<{ readonly certificate: string; readonly authority: string }>
}
