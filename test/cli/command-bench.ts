import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { startCluster, type Cluster } from '../nodes/cluster.ts'
import { emptyConfig } from '../kit/put.ts'
import { raftway, type Around, type Ran } from './terminal.ts'

/** Runs command lines against a cluster of one node. */
export class CommandBench {
  readonly #cluster: Cluster

  private constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  static async open(sealKeys: SealKeys = []): Promise<CommandBench> {
    return new CommandBench(await startCluster(1, { sealKeys }))
  }

  /** A directory for the files of a test. */
  get folder(): string {
    return this.#cluster.dir
  }

  /** URL of the node's API. */
  get url(): string {
    return this.#cluster.url(0)
  }

  /** The line that a command prints before it writes to this node. */
  get announcement(): string {
    return `cluster: ${this.url} (RAFTWAY_CONTROL)`
  }

  close(): Promise<void> {
    return this.#cluster.close()
  }

  /** Deletes every definition. Revisions continue to grow. */
  empty(): Promise<void> {
    return emptyConfig(this.url)
  }

  /** Runs a command line against this node. Words are separated by single spaces. */
  run(line: string, around: Around = {}): Promise<Ran> {
    const env = { RAFTWAY_CONTROL: this.url, ...around.env }
    return raftway(line.split(' '), { ...around, env })
  }
}
