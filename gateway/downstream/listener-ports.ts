import { describeError } from '#shared/base/errors.ts'
import type { ListenerDefinition } from '#shared/routing/listeners.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { DrainTimes, Http1Listener } from './http1.ts'
import { queueOnPort } from './listening-port.ts'
import { PORT_RETRY_MS, whyNotOpen, type PortRules } from './streams/port-rules.ts'
import type { TlsAcceptor } from './tls/tls-acceptor.ts'

export type ListenerPortsDependencies = {
  readonly host: string
  readonly rules: PortRules
  /** For the connections of a Listener that was deleted or replaced. */
  readonly drainTimes: DrainTimes
  /** Null only if `rules` allow no port. */
  readonly tls: TlsAcceptor | null
  readonly createListener: (protocol: ListenerDefinition['spec']['protocol']) => Http1Listener
  /** Whether a Stream uses or requests a port. */
  readonly isStreamPort: (port: number) => boolean
  /** Called after a port was opened or closed, or failed to open. */
  readonly onSettled: () => void
}

type Port = { readonly listener: Http1Listener; definition: ListenerDefinition; isOpen: boolean }

/**
 * The ports of all Listeners in one worker. Opens and closes them as the config changes. If a port cannot be opened, the Listener is
 * quarantined and retried. Until then its previous port stays open.
 */
export class ListenerPorts {
  readonly #dependencies: ListenerPortsDependencies
  #definitions: ReadonlyMap<string, ListenerDefinition> = new Map()
  /** The Listener that gets each port. */
  #wanted = new Map<number, ListenerDefinition>()
  readonly #ports = new Map<number, Port>()
  /** Why each port failed to open the last time. */
  readonly #failures = new Map<number, string>()
  /** Each resolves when the last connection of a closed port has ended. */
  readonly #draining = new Set<Promise<void>>()
  #closingCount = 0
  /** Null: ports are not open yet, or no longer. */
  #isShared: boolean | null = null
  #retry: NodeJS.Timeout | null = null

  constructor(dependencies: ListenerPortsDependencies) {
    this.#dependencies = dependencies
  }

  /** Opens the ports. `isShared`: other workers open the same ones. */
  open(isShared: boolean): void {
    this.#isShared = isShared
    this.#reconcile()
  }

  /** Adopts the Listeners of a routing table. Also call it when Streams may have taken or released a port. */
  adopt(definitions: ReadonlyMap<string, ListenerDefinition>): void {
    this.#definitions = definitions
    this.#reconcile()
  }

  /** Whether a Listener has this port open, or is opening it for the first time. */
  listensOn(port: number): boolean {
    return this.#ports.has(port) && !this.#failures.has(port)
  }

  /** Whether every new port was tried, and every old one is closed. */
  get isSettled(): boolean {
    return (
      this.#closingCount === 0 &&
      this.#ports.entries().every(([port, { isOpen }]) => isOpen || this.#failures.has(port))
    )
  }

  /** Listeners whose port is not open, with the reason. */
  get quarantined(): readonly QuarantinedDefinition[] {
    return [...this.#definitions.values()].flatMap((definition) => {
      const reason = this.#whyNot(definition) ?? this.#failures.get(definition.spec.port)
      return reason === undefined ? [] : [{ kind: 'Listener', name: definition.name, reason }]
    })
  }

  /** Stops accepting, and resolves when every connection is closed. */
  async drain(times: DrainTimes): Promise<void> {
    this.#isShared = null
    if (this.#retry !== null) clearTimeout(this.#retry)
    for (const [port, { listener }] of this.#ports) this.#close(port, listener, times)
    await Promise.all(this.#draining)
  }

  #whyNot({ name, spec: { port } }: ListenerDefinition): string | null {
    const { isStreamPort, rules } = this.#dependencies
    if (isStreamPort(port)) return `port ${port} is used by a Stream`
    const owner = this.#wanted.get(port)?.name ?? name
    return owner === name ? whyNotOpen(port, rules) : `port ${port} is used by Listener "${owner}"`
  }

  #reconcile(): void {
    if (this.#isShared === null) return
    const { drainTimes, tls } = this.#dependencies
    this.#wanted = new Map()
    for (const definition of this.#definitions.values()) {
      if (this.#whyNot(definition) === null) this.#wanted.set(definition.spec.port, definition)
    }
    for (const port of this.#failures.keys())
      if (!this.#wanted.has(port)) this.#failures.delete(port)
    for (const [port, held] of this.#ports) {
      const wanted = this.#wanted.get(port)
      if (wanted?.spec.protocol === held.definition.spec.protocol) held.definition = wanted
      else if (wanted !== undefined || !this.#isLastGood(held))
        this.#close(port, held.listener, drainTimes)
    }
    for (const [port, definition] of this.#wanted) {
      if (!this.#ports.has(port)) this.#open(definition, this.#isShared)
    }
    if (tls === null) return
    tls.listeners = new Map(
      this.#ports
        .entries()
        .filter(([, { definition, isOpen }]) => isOpen && definition.spec.protocol === 'https')
        .map(([port, { definition }]) => [port, listServerNames(definition)]),
    )
  }

  /** Whether this is the previous port of a Listener whose new port is not open. */
  #isLastGood({ definition: { name, spec }, isOpen }: Port): boolean {
    const newest = this.#definitions.get(name)
    if (!isOpen || newest === undefined || this.#dependencies.isStreamPort(spec.port)) return false
    return this.#ports.get(newest.spec.port)?.isOpen !== true
  }

  #open(definition: ListenerDefinition, isShared: boolean): void {
    const { createListener, host } = this.#dependencies
    const { port, protocol } = definition.spec
    const held = { listener: createListener(protocol), definition, isOpen: false }
    this.#ports.set(port, held)
    queueOnPort(port, () => held.listener.listen({ host, port, isShared })).then(
      () => this.#ports.get(port) === held && this.#onOpened(port, held),
      (error: unknown) => this.#ports.get(port) === held && this.#onFailed(port, error),
    )
  }

  #onOpened(port: number, held: Port): void {
    held.isOpen = true
    this.#failures.delete(port)
    this.#reconcile()
    this.#dependencies.onSettled()
  }

  #onFailed(port: number, error: unknown): void {
    this.#ports.delete(port)
    const reason = `port ${port} cannot be opened: ${describeError(error)}`
    const isChanged = this.#failures.get(port) !== reason
    this.#failures.set(port, reason)
    this.#retry ??= setTimeout(() => {
      this.#retry = null
      this.#reconcile()
    }, PORT_RETRY_MS).unref()
    if (isChanged) this.#dependencies.onSettled()
  }

  #close(port: number, listener: Http1Listener, times: DrainTimes): void {
    this.#ports.delete(port)
    this.#closingCount += 1
    const drained = Promise.withResolvers<void>()
    this.#draining.add(drained.promise)
    // Neither promise rejects.
    void drained.promise.then(() => this.#draining.delete(drained.promise))
    void queueOnPort(port, async () => {
      await new Promise<void>((onClosed) => drained.resolve(listener.drain(times, onClosed)))
      this.#closingCount -= 1
      if (this.#isShared !== null) this.#dependencies.onSettled()
    })
  }
}

/** Every config change reconciles the ports, and a Listener may have thousands of names. */
const SERVER_NAMES = new WeakMap<ListenerDefinition, ReadonlySet<string>>()

function listServerNames(definition: ListenerDefinition): ReadonlySet<string> {
  const names =
    SERVER_NAMES.get(definition) ??
    new Set(definition.spec.serverNames?.map((name) => name.toLowerCase()))
  SERVER_NAMES.set(definition, names)
  return names
}
