import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { makeFoundingToken } from '#control-plane/cluster/founding-token.ts'
import type { Server } from '#control-plane/main.ts'
import { openStoreIn } from '#control-plane/storage/open-store.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'
import { SILENT } from '#shared/base/logger.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import { freePort } from '../free-port.ts'
import { until } from '../kit/until.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { SMALL_SEGMENTS } from './segments.ts'
import { ready, TestNode, type NodeLocation, type NodeOptions } from './node.ts'

/** The same options for all founders, or a function that returns those of each. */
export type FounderOptions = NodeOptions | ((node: TestNode) => NodeOptions)

/** Starts `count` nodes, and waits until they serve. The first one leads. */
export async function startCluster(count: number, options: FounderOptions = {}): Promise<Cluster> {
  const cluster = new Cluster()
  await cluster.found(count, options)
  return cluster
}

/** Real nodes in the test's process, and their directory. After `close` it is empty, and can be used again. */
export class Cluster {
  readonly nodes: TestNode[] = []
  /** The first admin's token, once a leader has created it. */
  adminToken = ''
  readonly #defaults: (location: NodeLocation) => NodeOptions | Promise<NodeOptions>
  readonly #closers: (() => void)[] = []
  #dir: string | null = null

  /** `defaults` returns the options for every start of a node. */
  constructor(
    defaults: (location: NodeLocation) => NodeOptions | Promise<NodeOptions> = () => ({}),
  ) {
    this.#defaults = defaults
  }

  /** A temporary directory. Tests may put their own files there. */
  get dir(): string {
    return (this.#dir ??= temporaryFolder())
  }

  node(at: number): TestNode {
    const node = this.nodes[at]
    if (node === undefined) throw new RangeError(`there is no node ${at}`)
    return node
  }

  url(at: number): string {
    return this.node(at).url
  }

  /** Reserves addresses and a data directory for a node, without starting it. */
  async prepare(name: string, dataDir?: string): Promise<TestNode> {
    const [apiPort, peerPort] = await Promise.all([freePort(), freePort()])
    const isTaken = this.nodes.some((node) => node.name === name)
    dataDir ??= join(this.dir, isTaken ? `${name}-${peerPort}` : name)
    const location = { name, dataDir, apiPort, peerPort }
    const announceToken = (token: string): void => void (this.adminToken = token)
    const node = new TestNode(location, { announceToken, ...(await this.#defaults(location)) })
    this.nodes.push(node)
    return node
  }

  /** Starts one more node. Does not wait until it has formed or joined a cluster. */
  async start(name: string, options: NodeOptions = {}): Promise<TestNode> {
    const node = await this.prepare(name, options.dataDir ?? undefined)
    await node.start(options)
    return node
  }

  /** Starts the founders n1, n2 and so on. Does not wait for their first election. */
  async startFounders(count: number, options: FounderOptions = {}): Promise<readonly Server[]> {
    const founders: TestNode[] = []
    for (let n = 1; n <= count; n++) founders.push(await this.prepare(`n${n}`))
    let joinToken: Promise<string> | undefined
    const start = async (node: TestNode): Promise<Server> => {
      const own = typeof options === 'function' ? options(node) : options
      if (own.auth !== 'on' || count === 1) return node.start(own)
      return node.start({ joinToken: await (joinToken ??= makeFoundingToken()), ...own })
    }
    // The founder with the lowest id campaigns as soon as it starts, so the others must be listening by then.
    const [first, ...others] = count === 1 ? founders : await bootstrap(founders)
    await Promise.all(others.map(start))
    if (first !== undefined) await start(first)
    return founders.map(({ server }) => server)
  }

  /** Like `startFounders`, but waits until all of them serve, n1 leads, and the admin's token is valid. */
  async found(count: number, options: FounderOptions = {}): Promise<readonly Server[]> {
    const servers = await this.startFounders(count, options)
    await Promise.all(servers.map(({ formed }) => formed))
    await this.lead(0)
    await until('the first token', () => servers.every(({ plane }) => plane.state.access))
    await Promise.all(servers.map(ready))
    return servers
  }

  /** Transfers leadership to a node. Resolves when `witnesses` follow it. */
  async lead(at: number, witnesses: readonly TestNode[] = this.nodes): Promise<void> {
    const { name } = this.node(at)
    const isDone = async (): Promise<boolean> => {
      const leader = this.nodes.find(({ isLeader }) => isLeader)
      // A transfer fails if leadership changes meanwhile. The next round repeats it.
      if (leader?.name !== name)
        await leader?.plane.node.membership.transferLeadership(name).catch(() => {})
      return witnesses.every(({ plane }) => plane.leader()?.name === name)
    }
    await until(`${name} to lead`, isDone)
  }

  /** Waits until every node has applied all acknowledged writes. */
  async settled(): Promise<void> {
    await Promise.all(this.nodes.map(({ plane }) => plane.node.readBarrier(20_000)))
  }

  /** Registers something that must stay open until the nodes have stopped. */
  onClose(close: () => void): void {
    this.#closers.push(close)
  }

  /** Stops all nodes, and deletes the directory. */
  async close(): Promise<void> {
    const [nodes, dir] = [this.nodes.splice(0), this.#dir]
    this.#dir = null
    // A leader would wait for a successor that is stopping too.
    await Promise.all(nodes.filter((node) => !node.isLeader).map((node) => node.stop()))
    await Promise.all(nodes.map((node) => node.stop()))
    for (const close of this.#closers.splice(0)) close()
    if (dir !== null) await rm(dir, { recursive: true, force: true })
  }
}

/**
 * Writes the founding membership to the disks, as nodes do once they have found each other. Their search takes a third
 * of a second, and has its own tests. Returns the nodes by ascending id.
 */
async function bootstrap(nodes: readonly TestNode[]): Promise<readonly TestNode[]> {
  const opened = await Promise.all(
    nodes.map(async (node) => {
      await makeOwnDirectory(node.dataDir, SILENT)
      const store = await openStoreIn(node.dataDir, SILENT, undefined, SMALL_SEGMENTS)
      const { name, advertisedUrl: api, peer } = node
      return { node, store, address: { id: store.nodeId, name, api, peer, release: OWN_RELEASE } }
    }),
  )
  opened.sort((a, b) => a.address.id - b.address.id)
  const members = opened.map(({ address }) => address)
  const voters = members.map(({ id }) => id)
  const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
  const clusterId = randomBytes(16).toString('hex')
  await Promise.all(
    opened.map(async ({ store }) => {
      await store.bootstrap({ identity: { clusterId, nodeId: store.nodeId }, confState, members })
      await store.close()
    }),
  )
  return opened.map(({ node }) => node)
}
