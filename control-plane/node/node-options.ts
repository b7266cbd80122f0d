import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { JoinGuard } from '../cluster/join-guard.ts'
import type {
  Auth,
  BackupReport,
  Command,
  FreeSpace,
  Identity,
  NodeAddress,
  Transport,
} from '../ports.ts'
import type { DeadMemberRule } from './membership/dead-members.ts'
import type { WindowBounds } from '../state-machine/idempotency.ts'
import type { NodeStore } from '../storage/node-store.ts'
import type { BootstrapPort } from './bootstrap.ts'
import type { GatewayExchange } from './gateway-exchange.ts'
import type { AdmissionRule } from '../admission/rule.ts'
import type { DefinitionFiles } from '../definition-files/definition-files.ts'

/** The dependencies and options of a node. Times are in milliseconds. */
export type NodeOptions = {
  readonly identity: Identity
  readonly self: NodeAddress
  /** Members discovered while joining. Used until the state contains the members. */
  readonly hints: readonly NodeAddress[]
  /** Peer addresses to try if no member responds at its last address. Resolved on each call. */
  readonly seeds: () => Promise<readonly string[]>
  /** When silent members are removed; null for never. */
  readonly removeDead: DeadMemberRule | null
  readonly store: NodeStore
  /** The copies of the definitions in the data directory. Omitted: there are none. */
  readonly files?: Pick<DefinitionFiles, 'update' | 'reset'>
  /** The rules that extensions add to admission. */
  readonly extensionRules?: () => readonly AdmissionRule[]
  readonly transport: Transport
  /** The exchange that the HTTP API already uses. Omitted without an API. */
  readonly gateways?: GatewayExchange
  readonly space: FreeSpace
  readonly clock: Clock
  readonly logger: Logger
  /** Seed for election timeouts and read contexts. Must differ at every start. */
  readonly seed: number
  /** Returns a globally unique string, for idempotency keys and membership requests. */
  readonly makeId: () => string
  /** The feature level that a command needs. Default: this program's. */
  readonly levelOfCommand?: (command: Command) => number
  /** How many idempotency keys the cluster keeps. Default: this program's. */
  readonly idempotency?: WindowBounds
  readonly tickMs: number
  readonly heartbeatMs: number
  readonly electionMs: number
  /** Whether this node's API requires tokens. Omitted without an API. */
  readonly auth?: Auth
  /** Whether this node asks not to be promoted automatically. */
  readonly staysLearner?: boolean
  /** This node's automatic backups. */
  readonly backup?: () => BackupReport | null
  /** The alarms of this node, which it reports to the other members. */
  readonly alarms?: Alarms
  /** Decides which nodes may join. Omitted if any node may. */
  readonly joinGuard?: JoinGuard
  /** Creates the first admin's token. Omitted if callers need none. */
  readonly bootstrap?: BootstrapPort
  /** The process must end: the disk failed, an invariant was violated, or this node was removed. */
  readonly onFatal: (error: unknown) => void
}
