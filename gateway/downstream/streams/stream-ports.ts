import type { Socket } from 'node:net'
import { describeError } from '#shared/base/errors.ts'
import { STREAM_CONNECTIONS_MAX } from '#shared/base/bounds.ts'
import { canShare, type ListenerDefinition } from '#shared/routing/listeners.ts'
import {
  matchStream,
  streamPort,
  upstreamKeyAt,
  type CompiledStream,
  type StreamPort,
} from '#shared/routing/streams.ts'
import type { CompiledUpstream, QuarantinedDefinition } from '#shared/routing/types.ts'
import type { Networks } from '#shared/addresses/networks.ts'
import { queueOnPort } from '../listening-port.ts'
import { PORT_RETRY_MS, whyNotOpen, type PortRules } from './port-rules.ts'
import { StreamConnection, type StreamConnectionDependencies } from './stream-connection.ts'
import { socketEndpoints, StreamListener, type Arrival } from './stream-listener.ts'

export type StreamPortsDependencies = StreamConnectionDependencies & {
  readonly host: string
  readonly rules: PortRules
  readonly trusted: Networks | null
  /** How long connections may continue after their Stream was deleted. */
  readonly drainMs: number
  /** The revision of the current config. */
  readonly revision: () => number
  /** Returns the current version of an upstream. */
  readonly upstreamOf: (key: string) => CompiledUpstream | undefined
  /** Called after ports were opened or failed to open. */
  readonly onSettled: () => void
}

type Streams = ReadonlyMap<string, CompiledStream>
type Listeners = ReadonlyMap<string, ListenerDefinition>

const NO_LISTENERS: Listeners = new Map()

/**
 * The ports of all Streams in one worker. Opens and closes them as the config changes, without touching open
 * connections. If a port cannot be opened, the Stream is quarantined and retried. Until then its last version with an
 * open port stays in use.
 */
export class StreamPorts {
  readonly #dependencies: StreamPortsDependencies
  #adopted: { readonly streams: Streams; readonly listeners: Listeners } | null = null
  /** The Streams that need a port of their own. */
  #streams: Streams = new Map()
  /** The other Streams, by the port of the https Listener that accepts their connections. */
  #onListeners: ReadonlyMap<number, StreamPort> = new Map()
  /** By name: the version of each Stream that accepts connections now. */
  readonly #serving = new Map<string, CompiledStream>()
  readonly #listeners = new Map<number, StreamListener>()
  /** Why each port failed to open the last time. */
  readonly #failures = new Map<number, string>()
  readonly #connections = new Map<string, Set<StreamConnection>>()
  readonly #beginning = new Set<Socket>()
  #count = 0
  /** Null: ports are not open yet, or no longer. */
  #isShared: boolean | null = null
  #retry: NodeJS.Timeout | null = null
  #whenEmpty: (() => void) | null = null

  constructor(dependencies: StreamPortsDependencies) {
    this.#dependencies = dependencies
  }

  /** Opens the ports. `isShared`: other workers open the same ones. */
  open(isShared: boolean): void {
    this.#isShared = isShared
    this.#reconcile()
  }

  /** Adopts the Streams of a new routing table. */
  adopt(streams: Streams, listeners: Listeners = NO_LISTENERS): void {
    if (streams === this.#adopted?.streams && listeners === this.#adopted.listeners) return
    this.#adopted = { streams, listeners }
    const { own, shared } = splitStreams(streams, listeners)
    this.#streams = new Map(own.map((stream) => [stream.name, stream]))
    this.#onListeners = new Map(
      Map.groupBy(shared, ({ port }) => port)
        .entries()
        .filter(([port]) => whyNotOpen(port, this.#dependencies.rules) === null)
        .map(([port, here]) => [port, streamPort(port, here)]),
    )
    for (const [name, connections] of this.#connections) {
      if (streams.has(name)) continue
      for (const connection of connections)
        connection.drain(this.#dependencies.drainMs, 'ROUTE_REMOVED')
    }
    this.#reconcile()
  }

  /**
   * Takes a connection that an https Listener has accepted, if a Stream on that port lists its server name. The socket must be paused,
   * and return the ClientHello first. `address` is that of the client.
   */
  acceptHandover(socket: Socket, serverName: string, address: string): boolean {
    const port = this.#onListeners.get(socket.localPort ?? 0)
    const stream = port === undefined ? null : matchStream(port, serverName.replace(/\.$/, ''))
    if (stream === null) return false
    const { source, destination } = socketEndpoints(socket)
    const endpoints = { source: { ...source, address }, destination }
    this.#accept({ socket, stream, endpoints, serverName })
    return true
  }

  /** Whether a Stream has this port open, or is opening it. */
  has(port: number): boolean {
    return this.#listeners.has(port)
  }

  /** Like `has`, but not for a port that could not be opened, which may belong to another process. */
  listensOn(port: number): boolean {
    return this.#listeners.has(port) && !this.#failures.has(port)
  }

  /** Resets the connections that lead to a port of this gateway. Call it when ports have opened. */
  checkTargets(): void {
    for (const connections of this.#connections.values())
      for (const connection of connections) connection.checkTarget()
  }

  /** Whether every port was tried. */
  get isSettled(): boolean {
    return [...this.#listeners].every(([port, { isOpen }]) => isOpen || this.#failures.has(port))
  }

  /** Streams whose port is not open, with the reason. */
  get quarantined(): readonly QuarantinedDefinition[] {
    const { rules } = this.#dependencies
    return [...(this.#adopted?.streams.values() ?? [])].flatMap(({ name, port }) => {
      const reason = whyNotOpen(port, rules) ?? this.#failures.get(port)
      return reason === undefined ? [] : [{ kind: 'Stream', name, reason }]
    })
  }

  /** Stops accepting, and resolves when every connection is closed. They have `drainMs` for that. */
  async drain(): Promise<void> {
    const { drainMs } = this.#dependencies
    this.#isShared = null
    if (this.#retry !== null) clearTimeout(this.#retry)
    const closed = Promise.all([...this.#listeners.values()].map((listener) => listener.close()))
    this.#listeners.clear()
    for (const connections of this.#connections.values()) {
      for (const connection of connections) connection.drain(drainMs, 'GATEWAY_STOPPING')
    }
    // Listeners still receive the connections that the system has already accepted.
    this.#whenEmpty = () => {}
    await closed
    // A client that has just connected may still be sending its PROXY header or ClientHello.
    const timer = setTimeout(() => {
      for (const socket of this.#beginning) socket.destroy()
    }, drainMs)
    while (this.#count + this.#beginning.size > 0)
      await new Promise<void>((resolve) => (this.#whenEmpty = resolve))
    clearTimeout(timer)
  }

  #reconcile(): void {
    if (this.#isShared === null) return
    const wanted = new Set<number>()
    for (const { port } of this.#streams.values()) {
      if (whyNotOpen(port, this.#dependencies.rules) === null) wanted.add(port)
    }
    for (const port of this.#failures.keys()) if (!wanted.has(port)) this.#failures.delete(port)
    this.#settleForms()
    const byPort = this.#byPort()
    for (const [port, listener] of this.#listeners) {
      const streams = byPort.get(port)
      if (streams !== undefined) listener.adopt(streamPort(port, streams))
      else if (!wanted.has(port) || listener.isOpen) this.#close(port, listener)
    }
    for (const port of wanted) if (!this.#listeners.has(port)) this.#openPort(port)
  }

  /**
   * Chooses the version of each Stream to serve: the newest if its port is open, else the last one with an open port.
   */
  #settleForms(): void {
    for (const [name, { port }] of this.#serving) {
      const isOpen = this.#listeners.get(port)?.isOpen === true
      if (!this.#streams.has(name) || !isOpen) this.#serving.delete(name)
    }
    for (const [name, stream] of this.#streams) {
      if (this.#listeners.get(stream.port)?.isOpen === true) this.#serving.set(name, stream)
    }
  }

  /** Groups the versions by port, newest first. If two want the same server name, the first gets it. */
  #byPort(): ReadonlyMap<number, readonly CompiledStream[]> {
    const byPort = new Map<number, CompiledStream[]>()
    const isNewest = (stream: CompiledStream) => this.#streams.get(stream.name) === stream
    const all = [...this.#serving.values()]
    for (const stream of [...all.filter(isNewest), ...all.filter((each) => !isNewest(each))]) {
      const here = byPort.get(stream.port)
      if (here === undefined) byPort.set(stream.port, [stream])
      else here.push(stream)
    }
    return byPort
  }

  #openPort(port: number): void {
    const { deadlines, trusted, metrics, host } = this.#dependencies
    const listener = new StreamListener(streamPort(port, []), {
      deadlines,
      trusted,
      hasRoom: () => this.#count + this.#beginning.size < STREAM_CONNECTIONS_MAX,
      onBeginning: (socket) => {
        this.#beginning.add(socket)
        return () => {
          this.#beginning.delete(socket)
          this.#whenEmpty?.()
        }
      },
      onArrival: (arrival) => this.#accept(arrival),
      onRefused: (code) => metrics.failed(null, code),
    })
    this.#listeners.set(port, listener)
    const address = { host, port, isShared: this.#isShared ?? false }
    queueOnPort(port, () => listener.listen(address)).then(
      () => this.#onOpened(port, listener),
      (error: unknown) => this.#onFailed(port, listener, error),
    )
  }

  #onOpened(port: number, listener: StreamListener): void {
    if (this.#listeners.get(port) !== listener) {
      void listener.close()
      return
    }
    this.#failures.delete(port)
    this.#reconcile()
    this.#dependencies.onSettled()
  }

  #onFailed(port: number, listener: StreamListener, error: unknown): void {
    if (this.#listeners.get(port) !== listener) return
    this.#listeners.delete(port)
    const reason = `port ${port} cannot be opened: ${describeError(error)}`
    const isChanged = this.#failures.get(port) !== reason
    this.#failures.set(port, reason)
    this.#retry ??= setTimeout(() => {
      this.#retry = null
      this.#reconcile()
    }, PORT_RETRY_MS).unref()
    if (isChanged) this.#dependencies.onSettled()
  }

  #close(port: number, listener: StreamListener): void {
    this.#listeners.delete(port)
    void queueOnPort(port, () => listener.close())
  }

  #accept({ socket, stream, endpoints, serverName }: Arrival): void {
    const { metrics, revision, upstreamOf } = this.#dependencies
    const key = upstreamKeyAt(stream, Math.random())
    const upstream = key === null ? undefined : upstreamOf(key)
    const ofStream = this.#connections.get(stream.name) ?? new Set()
    if (upstream === undefined || ofStream.size >= stream.connectionsMax) {
      metrics.failed(stream.name, upstream === undefined ? 'UPSTREAM_UNHEALTHY' : 'OVERLOADED')
      socket.destroy()
      return
    }
    const taken = { socket, stream, upstream, endpoints, serverName, revision: revision() }
    const connection = new StreamConnection(taken, this.#dependencies, () =>
      this.#onOver(connection),
    )
    this.#connections.set(stream.name, ofStream.add(connection))
    this.#count += 1
    connection.start()
    if (this.#whenEmpty !== null) connection.drain(this.#dependencies.drainMs, 'GATEWAY_STOPPING')
  }

  #onOver(connection: StreamConnection): void {
    const ofStream = this.#connections.get(connection.name)
    ofStream?.delete(connection)
    if (ofStream?.size === 0) this.#connections.delete(connection.name)
    this.#count -= 1
    if (this.#count === 0) this.#whenEmpty?.()
  }
}

/** Separates the Streams that need a port of their `own` from those whose port is `shared` with a Listener. */
export function splitStreams(streams: Streams, listeners: Listeners) {
  const byPort = new Map(listeners.values().map(({ spec }) => [spec.port, spec]))
  const { own = [], shared = [] } = Object.groupBy(streams.values(), ({ port, definition }) => {
    const listener = byPort.get(port)
    return listener !== undefined && canShare(listener, definition.spec) ? 'shared' : 'own'
  })
  return { own, shared }
}
