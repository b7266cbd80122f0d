// The config followers of real gateways, one in each group, without workers.
import { ConfigReplica } from '#gateway/config/config-replica.ts'
import { ConfigFollower } from '#gateway/config/sources/follower.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { SILENT } from '#shared/base/logger.ts'
import { groupView, hashOfView, PLACED_GROUPS } from '../../checkers/group-view.ts'

/** Follows the nodes until it is stopped. */
export class GroupFollowers {
  readonly #all

  constructor(controlUrls: readonly string[]) {
    this.#all = PLACED_GROUPS.map((group) => {
      const replica = new ConfigReplica()
      const options = { name: `gateway-${group}`, group, controlUrls, labels: {}, logger: SILENT }
      const follower = new ConfigFollower(options, replica, { onDelta() {}, onConnection() {} })
      follower.start()
      return { group, replica, follower }
    })
  }

  /** The revision of the follower that is furthest behind. */
  get revision(): number {
    return Math.min(...this.#all.map(({ replica }) => replica.revision ?? 0))
  }

  /** Describes each follower that does not have exactly its group's view of this config. */
  problems(config: readonly Definition[]): string[] {
    return this.#all.flatMap(({ group, replica }) => {
      const isRight = hashOfView(replica.texts) === hashOfView(groupView(config, group))
      return isRight
        ? []
        : [`the gateway of group ${group} has ${[...replica.texts.keys()].join()}`]
    })
  }

  stop(): void {
    for (const { follower } of this.#all) follower.stop()
  }
}
