import { join } from 'node:path'
import type { Alarms } from '#shared/base/alarms.ts'
import type { Logger } from '#shared/base/logger.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { OTHER_CLUSTER_ALARM } from '#shared/protocols/watch-format.ts'
import type { ConfigReplica } from '../config-replica.ts'
import type { NodeCluster } from '../../control/ready-node-search.ts'

/** Ids of refused clusters that a gateway remembers. */
const REFUSED_MAX = 16

/** Takes the place of the cluster id in a config that came from a store. */
export const STORE_ORIGIN = 'store'

type ClusterGuardOptions = {
  readonly name: string
  readonly dataDir: string
  readonly replica: Pick<
    ConfigReplica,
    'clusterId' | 'revision' | 'requiredRevision' | 'isOfOtherCluster'
  >
  readonly alarms: Alarms
  readonly logger: Logger
}

/**
 * Decides whether the gateway may replace its config with that of another cluster. Nodes that lost their disks form an
 * empty cluster at the same addresses, and following it would remove every route.
 *
 * A restored or recovered cluster is followed at once if it contains the gateway's last change. Otherwise it could bring
 * back a revoked key. Any other cluster is followed only if its revision is higher.
 *
 * All others are refused until an operator confirms them. The refusal is stored, so it still holds when that cluster has caught up. The
 * revisions of a store cannot be compared with those of a cluster, so a move from a store always needs a confirmation.
 */
export class ClusterGuard {
  readonly #options: ClusterGuardOptions
  readonly #file: KeptList<string>
  #refused: readonly string[] = []
  #confirmed: string | null = null
  #written = Promise.resolve()

  constructor(options: ClusterGuardOptions) {
    this.#options = options
    const { dataDir, logger } = options
    this.#file = new KeptList(join(dataDir, 'clusters.refused'), 'refused clusters', logger)
  }

  async open(): Promise<void> {
    this.#refused = await this.#file.read()
  }

  /** Whether the gateway may follow a node of this cluster. */
  mayFollow({ clusterId, revision, ancestors }: NodeCluster): boolean {
    const { replica } = this.#options
    const served = replica.revision ?? 0
    if (!replica.isOfOtherCluster(clusterId) || served === 0) return true
    const isAhead =
      ancestors.length === 0
        ? replica.clusterId !== STORE_ORIGIN && revision > served
        : ancestors.some(
            (each) =>
              each.clusterId === replica.clusterId && each.revision >= replica.requiredRevision,
          )
    return clusterId === this.#confirmed || (isAhead && !this.#refused.includes(clusterId))
  }

  /** Like `mayFollow`, for a node that the gateway tries to watch: also stores a refusal, and raises or clears the alarm. */
  admit(cluster: NodeCluster): boolean {
    const { alarms } = this.#options
    const { clusterId } = cluster
    if (this.mayFollow(cluster)) {
      alarms.clear(OTHER_CLUSTER_ALARM)
      return true
    }
    this.#refuse(clusterId)
    alarms.raise(OTHER_CLUSTER_ALARM, this.#describeRefusal(cluster))
    return false
  }

  #describeRefusal({ clusterId, ancestors }: NodeCluster): string {
    const { name, replica } = this.#options
    const restored = ancestors.at(-1)
    if (restored !== undefined && replica.clusterId !== STORE_ORIGIN) {
      return (
        `The nodes were restored or recovered from revision ${restored.revision}, and may lack changes that this gateway has. It keeps ` +
        `serving revision ${replica.revision}, and applies no changes, not even revocations. Revoke again the tokens and ` +
        `gateways that you revoked since then. To see the differences and to switch, run "raftway gateway confirm ${name}".`
      )
    }
    const situation =
      replica.clusterId === STORE_ORIGIN
        ? `The gateway keeps serving revision ${replica.revision} from a store, and applies no changes of the nodes. Once the cluster`
        : `The nodes belong to another cluster (${clusterId}). The gateway keeps serving revision ${replica.revision} of cluster ` +
          `${replica.clusterId}, and applies no changes. Restore a backup. Or, once the new cluster`
    return `${situation} has your definitions and the gateway's Token, run "raftway gateway confirm ${name}".`
  }

  /** An operator has confirmed this cluster. From now on, a return to the previous one needs a confirmation too. */
  confirm(clusterId: string): void {
    const { replica, logger } = this.#options
    logger.warn({ from: replica.clusterId, to: clusterId }, 'an operator confirmed another cluster')
    this.#confirmed = clusterId
    if (replica.clusterId !== null) this.#refuse(replica.clusterId)
  }

  /** Resolves when the refusals are on disk. */
  close(): Promise<void> {
    return this.#written
  }

  #refuse(clusterId: string): void {
    if (this.#refused.includes(clusterId)) return
    this.#refused = [...this.#refused, clusterId].slice(-REFUSED_MAX)
    this.#written = this.#file.write(this.#refused)
  }
}
