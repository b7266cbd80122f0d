import { startServer, type Server, type ServerOptions } from '#control-plane/main.ts'
import type { ControlPlane, StateReader } from '#control-plane/ports.ts'
import { until } from '../kit/until.ts'
import { SMALL_SEGMENTS } from './segments.ts'
import { LineLogger } from './line-logger.ts'

/** Options that differ from those of an ordinary test node. */
export type NodeOptions = Partial<ServerOptions>

/** What stays the same when a node restarts. */
export type NodeLocation = {
  readonly name: string
  readonly dataDir: string
  readonly apiPort: number
  readonly peerPort: number
}

/** A complete node in the test's process, started as `raftway server start` starts it: consensus, disk and sockets. */
export class TestNode implements NodeLocation {
  readonly name: string
  readonly dataDir: string
  readonly apiPort: number
  readonly peerPort: number
  /** The log of all its starts, unless they were given another logger. */
  readonly log = new LineLogger()
  readonly #defaults: NodeOptions
  #server: Server | null = null
  #isRunning = false

  /** `defaults` apply to every start. */
  constructor(location: NodeLocation, defaults: NodeOptions) {
    this.name = location.name
    this.dataDir = location.dataDir
    this.apiPort = location.apiPort
    this.peerPort = location.peerPort
    this.#defaults = defaults
  }

  /** The result of the latest start. */
  get server(): Server {
    if (this.#server === null) throw new Error(`${this.name} was never started`)
    return this.#server
  }

  get url(): string {
    return this.server.apiUrl
  }

  /** The address at which other nodes reach this one. */
  get peer(): string {
    return this.#defaults.advertisePeer ?? `127.0.0.1:${this.peerPort}`
  }

  /** The URL at which other nodes reach the API of this one, without TLS. */
  get advertisedUrl(): string {
    return this.#defaults.advertiseApi ?? `http://127.0.0.1:${this.apiPort}`
  }

  get isLeader(): boolean {
    return this.#isRunning && this.plane.isLeader
  }

  get plane(): ControlPlane {
    return this.server.plane
  }

  get state(): StateReader {
    return this.server.plane.state
  }

  /** The data of all entries in the Raft log. */
  raftLogText(): string {
    const { log } = this.server.store
    const entries = log.entries(log.firstIndex(), log.lastIndex() + 1, Infinity)
    if (typeof entries === 'string') throw new Error(`the log is ${entries}`)
    return Buffer.concat(entries.map(({ data }) => data)).toString()
  }

  /** Resolves when the API listens, which may be before the node has a cluster. `options` apply to this start only. */
  async start(options: NodeOptions = {}): Promise<Server> {
    this.#server = await startServer({
      name: this.name,
      dataDir: this.dataDir,
      api: { host: '127.0.0.1', port: this.apiPort },
      peer: { host: '127.0.0.1', port: this.peerPort },
      join: [],
      expect: null,
      advertiseApi: null,
      advertisePeer: null,
      // A busy machine must not depose the leader in the middle of a test.
      electionMs: 1_000,
      heartbeatMs: 150,
      tickMs: 50,
      logger: this.log,
      ...this.#defaults,
      ...options,
      bounds: { drainMs: 0, ...options.bounds },
      retention: { ...SMALL_SEGMENTS, ...options.retention },
    })
    this.#isRunning = true
    return this.#server
  }

  /** Does nothing if the node is not running. */
  async stop(): Promise<void> {
    this.#isRunning = false
    await this.#server?.stop()
  }
}

/** Waits until a node knows a leader and has caught up. */
export async function ready({ name, plane }: Pick<Server, 'name' | 'plane'>): Promise<void> {
  await until(`${name} to be ready`, () => plane.notReadyReason() === null)
}
