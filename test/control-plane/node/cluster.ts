// Real nodes in one process: real stores, real links, bootstrapped by hand.
import { randomInt, randomUUID } from 'node:crypto'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodeOptions } from '#control-plane/node/node-options.ts'

import type { DeadMemberRule } from '#control-plane/node/membership/dead-members.ts'
import { Node } from '#control-plane/node/node.ts'
import { PeerSwitch } from '#control-plane/node/membership/peer-switch.ts'
import type { NodeAddress, WriteRequest } from '#control-plane/ports.ts'
import { NodeStore } from '#control-plane/storage/node-store.ts'
import { LevelDisk } from '#control-plane/storage/level-disk.ts'
import { DEFAULT_RETENTION } from '#control-plane/storage/history/retention.ts'
import { SegmentDirectory, type SegmentFiles } from '#control-plane/storage/log/segment-files.ts'
import { SYSTEM_CLOCK } from '#control-plane/base/system-clock.ts'
import { TcpTransport } from '#control-plane/transport/tcp-transport.ts'
import { TestDiskSpace } from '../rooms.ts'
import { OWN_RELEASE, type Release } from '#shared/base/features.ts'
import { SILENT } from '#shared/base/logger.ts'
import { freePort } from '../../free-port.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { SMALL_SEGMENTS } from '../../nodes/segments.ts'

const CLUSTER_ID = 'a'.repeat(32)

/** One node with its disk and links. `stop` closes all three, `start` continues from the disk. */
export class TestNode {
  readonly dir: string
  readonly name: string
  node: Node
  store: NodeStore
  transport: TcpTransport
  readonly space: TestDiskSpace
  fatal: unknown = null
  /** The policy of later started nodes for silent members. */
  static removeDead: DeadMemberRule | null = null

  private constructor(options: {
    dir: string
    name: string
    node: Node
    store: NodeStore
    space: TestDiskSpace
    transport: TcpTransport
  }) {
    this.dir = options.dir
    this.name = options.name
    this.node = options.node
    this.store = options.store
    this.transport = options.transport
    this.space = options.space
  }

  /** Opens disk and links. The node itself starts with `begin`, once all addresses are known. */
  static async prepare(
    dir: string,
    folder: string,
    port = 0,
    name = folder,
    { wrap, release = OWN_RELEASE }: Preparation = {},
  ): Promise<Prepared> {
    const store = await openStore(join(dir, folder), { wrap, release })
    let self: NodeAddress = {
      id: store.nodeId,
      name,
      api: `http://127.0.0.1:1/${name}`,
      peer: '',
      release,
    }
    const peers = new PeerSwitch({ onCall: () => Promise.reject(new Error('fresh')) })
    const transport = await TcpTransport.listen({
      host: '127.0.0.1',
      port: port === 0 ? await freePort() : port,
      self: () => ({ ...self, clusterId: store.identity?.clusterId ?? null }),
      handler: peers,
      logger: SILENT,
    })
    self = { ...self, peer: transport.address }
    return { dir, name: folder, self, store, space: new TestDiskSpace(), transport, peers }
  }

  static begin(
    prepared: Prepared,
    hints: readonly NodeAddress[],
    seeds: readonly string[] = [],
    more: Pick<NodeOptions, 'levelOfCommand'> = {},
  ): TestNode {
    const { store, transport, self, dir, name } = prepared
    const identity = store.identity
    if (identity === null) throw new Error('bootstrap first')
    const node = new Node({
      identity,
      self,
      hints,
      seeds: () => Promise.resolve(seeds),
      removeDead: TestNode.removeDead,
      store,
      space: prepared.space,
      transport,
      clock: SYSTEM_CLOCK,
      logger: SILENT,
      seed: store.nodeId % 1_000_000,
      makeId: randomUUID,
      tickMs: 10,
      heartbeatMs: 30,
      electionMs: 150,
      ...more,
      onFatal: (error) => {
        one.fatal = error
      },
    })
    const one = new TestNode({ dir, name, node, store, space: prepared.space, transport })
    prepared.peers.deliverTo(node)
    return one
  }

  async stop(transferMs = 500): Promise<void> {
    await this.node.stop(transferMs)
    await this.transport.close()
    await this.store.close()
  }
}

/** Opens the store of a data directory. A test may wrap its log files. */
async function openStore(
  dir: string,
  { wrap = (files) => files, release = OWN_RELEASE }: Preparation,
): Promise<NodeStore> {
  const path = join(dir, 'db')
  await mkdir(path, { recursive: true })
  return NodeStore.open(await LevelDisk.open(path), {
    files: wrap(new SegmentDirectory(join(path, 'raft-log'))),
    logger: SILENT,
    clock: SYSTEM_CLOCK,
    retention: { ...DEFAULT_RETENTION, ...SMALL_SEGMENTS },
    makeNodeId: () => randomInt(1, 2 ** 47),
    release,
  })
}

/** Options of a node other than its name: a wrapper for its log files, and the program version that it announces. */
export type Preparation = {
  readonly wrap?: ((files: SegmentFiles) => SegmentFiles) | undefined
  readonly release?: Release | undefined
}

export type Prepared = {
  readonly dir: string
  readonly name: string
  readonly self: NodeAddress
  readonly store: NodeStore
  readonly space: TestDiskSpace
  readonly transport: TcpTransport
  readonly peers: PeerSwitch
}

/** Starts `count` founders of one cluster. */
export async function foundCluster(
  count: number,
  wrap?: (files: SegmentFiles, at: number) => SegmentFiles,
): Promise<{ dir: string; nodes: TestNode[]; close(): Promise<void> }> {
  const dir = temporaryFolder()
  const prepared = await Promise.all(
    Array.from({ length: count }, (_, at) =>
      TestNode.prepare(dir, `n${at + 1}`, 0, `n${at + 1}`, {
        wrap: wrap && ((files) => wrap(files, at)),
      }),
    ),
  )
  const members = prepared.map(({ self }) => self).toSorted((a, b) => a.id - b.id)
  const nodes: TestNode[] = []
  for (const one of prepared) {
    await one.store.bootstrap({
      identity: { clusterId: CLUSTER_ID, nodeId: one.self.id },
      confState: {
        voters: members.map(({ id }) => id),
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      },
      members,
    })
    nodes.push(TestNode.begin(one, members))
  }
  return {
    dir,
    nodes,
    async close() {
      await Promise.all(nodes.map((node) => node.stop(0)))
    },
  }
}

/**
 * Returns the leader once all of `nodes` follow it. Until then a node that lost the election may still campaign in the
 * next term and depose the leader. Clients have a forwarder that retries after that; tests that call a node directly do
 * not.
 */
export function leaderOf(nodes: readonly TestNode[]): Promise<TestNode> {
  return until('a leader whom all follow', () =>
    nodes.find(
      ({ node: { isLeader, self } }) =>
        isLeader && nodes.every(({ node }) => node.leader()?.id === self.id),
    ),
  )
}

/** A write of one API with one route. */
export function putApi(name: string, more: Partial<WriteRequest> = {}): WriteRequest {
  return {
    key: null,
    author: 'test',
    message: null,
    action: {
      type: 'operations',
      operations: [
        {
          op: 'put',
          definition: {
            kind: 'Api',
            name,
            spec: {
              routes: [{ path: `/${name}` }],
              upstream: { targets: [{ url: 'http://127.0.0.1:9' }] },
            },
          },
          ifRevision: null,
        },
      ],
    },
    ifConfigRevision: null,
    dryRun: false,
    ...more,
  }
}
