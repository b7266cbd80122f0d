import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../free-port.ts'
import { programOf } from '../../programs.ts'
import { Fleet, type Process, type Json } from '../processes.ts'
import { eventually } from '../../kit/until.ts'
import { nameOfForwarder, nameOfPeer } from './dialler.ts'
import { FakeClock } from './fake-clock.ts'
import { Network } from './network.ts'

/** One node behind relays. */
export type ChaosNode = {
  readonly name: string
  readonly process: Process
  /** Null if libfaketime is not installed. */
  readonly clock: FakeClock | null
}

/** The cluster as seen by one node. */
export type View = {
  readonly name: string
  readonly leader: string | null
  readonly term: number
  readonly revision: number
  readonly hash: string
  readonly members: readonly { readonly name: string; readonly role: string }[]
}

const READY_MS_MAX = 60_000

/** A fleet of nodes whose links all go through relays. `close` ends everything. */
export class Nodes {
  readonly #fleet: Fleet
  readonly network: Network
  readonly all: ChaosNode[] = []
  readonly #onExit = () => {
    for (const { process: child } of this.all) child.killNow()
  }

  private constructor(fleet: Fleet, seed: number) {
    this.#fleet = fleet
    this.network = new Network(seed)
    process.once('exit', this.#onExit)
  }

  /** Starts `count` fresh nodes, and waits until they form a cluster. `dataDirs` can override data directories. */
  static async form(options: {
    readonly count: number
    readonly seed: number
    readonly dataDirs: Readonly<Record<string, string>>
    readonly args: readonly string[]
  }): Promise<Nodes> {
    const nodes = new Nodes(new Fleet(), options.seed)
    try {
      await nodes.#open(options)
    } catch (error) {
      await nodes.close()
      throw new Error(`${String(error)}\n${nodes.tails}`, { cause: error })
    }
    return nodes
  }

  get dir(): string {
    return this.#fleet.dir
  }

  /** The last log lines of every node. */
  get tails(): string {
    const tails = this.all.map(
      ({ name, process: { output } }) => `── ${name}\n${output.slice(-2_000)}`,
    )
    return tails.join('\n')
  }

  get names(): readonly string[] {
    return this.all.map(({ name }) => name)
  }

  /** The addresses for clients. They bypass the relays. */
  get places(): readonly { readonly name: string; readonly url: string }[] {
    return this.all.map(({ name, process: { url } }) => ({ name, url }))
  }

  get(name: string): ChaosNode {
    const node = this.all.find((one) => one.name === name)
    if (node === undefined) throw new Error(`no node is called ${name}`)
    return node
  }

  /** Returns a node's current view, or null if it does not respond. */
  async view(node: ChaosNode, timeoutMs = 2_000): Promise<View | null> {
    if (!node.process.isRunning) return null
    try {
      const response = await fetch(`${node.process.url}/v1/cluster`, {
        signal: AbortSignal.timeout(timeoutMs),
      })
      const body = (await response.json()) as Json
      return response.ok ? ({ ...body, name: node.name } as unknown as View) : null
    } catch {
      return null
    }
  }

  /** Returns the leader of the highest term, among the nodes that respond. */
  async leader(): Promise<ChaosNode> {
    return eventually(
      'a leader',
      async () => {
        const views = await Promise.all(this.all.map((node) => this.view(node)))
        const newest = views
          .filter((view) => view !== null)
          .toSorted((a, b) => b.term - a.term)
          .find(({ leader }) => leader !== null)
        return newest?.leader == null ? null : this.get(newest.leader)
      },
      READY_MS_MAX,
    )
  }

  /** Starts stopped nodes, resumes paused ones, and removes all faults of network and clocks. */
  async heal(): Promise<void> {
    this.network.heal()
    for (const node of this.all) {
      await node.clock?.set(0)
      node.process.signal('SIGCONT')
      if (!node.process.isRunning) node.process.start()
    }
  }

  /** Waits until every node is a voter, and all have the same revision and hash. Returns both. */
  async converged(
    timeoutMs = READY_MS_MAX,
  ): Promise<{ readonly revision: number; readonly hash: string }> {
    return eventually(
      'every node has the same config',
      async () => {
        const views = await Promise.all(this.all.map((node) => this.view(node)))
        const dead = this.all.find((node) => !node.process.isRunning)
        if (dead !== undefined)
          throw new Error(`${dead.name} ended:\n${dead.process.output.slice(-2_000)}`)
        const [first] = views
        if (first == null) return null
        const isSame = views.every(
          (view) =>
            view?.revision === first.revision &&
            view.hash === first.hash &&
            view.leader === first.leader &&
            view.leader !== null &&
            view.members.length === this.all.length &&
            view.members.every(({ role }) => role === 'voter'),
        )
        return isSame ? { revision: first.revision, hash: first.hash } : null
      },
      timeoutMs,
    )
  }

  async close(): Promise<void> {
    process.off('exit', this.#onExit)
    await this.#fleet.close()
    await this.network.close()
  }

  async #open(options: {
    readonly count: number
    readonly dataDirs: Readonly<Record<string, string>>
    readonly args: readonly string[]
  }): Promise<void> {
    const names = Array.from({ length: options.count }, (_, i) => `n${i + 1}`)
    const places = await Promise.all(
      names.map(async (name) => {
        const [api, peer] = [await freePort(), await freePort()]
        const frontApi = await this.network.relay(name, api, nameOfForwarder)
        const frontPeer = await this.network.relay(name, peer, nameOfPeer)
        return { name, api, peer, frontApi, frontPeer }
      }),
    )
    const join_ = places.map(({ frontPeer }) => `127.0.0.1:${frontPeer}`).join(',')
    const library = programOf('libfaketime')
    for (const { name, api, peer, frontApi, frontPeer } of places) {
      const dataDir = options.dataDirs[name] ?? join(this.dir, name)
      await mkdir(dataDir, { recursive: true })
      const clock =
        library === null ? null : new FakeClock(join(this.dir, `${name}.clock`), library)
      await clock?.set(0)
      const args = ['--advertise-api', `http://127.0.0.1:${frontApi}`]
      args.push('--advertise-peer', `127.0.0.1:${frontPeer}`)
      args.push('--join', join_, '--expect', String(options.count), ...options.args)
      const plan = { apiPort: api, peer: `127.0.0.1:${peer}`, dataDir, env: clock?.env }
      this.all.push({ name, clock, process: this.#fleet.addNode({ ...plan, options: args }) })
    }
    for (const node of this.all) node.process.start()
    await Promise.all(this.all.map((node) => node.process.ready(READY_MS_MAX)))
    await this.converged()
  }
}
