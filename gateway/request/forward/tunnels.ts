import type { Fields } from '../../http/http1/fields.ts'
import { rewriteUpgrade } from './rewrite-response.ts'
import type { ByteStream, CutOff } from '../../http/exchange.ts'
import type { Deadline, Deadlines } from '../../base/deadlines.ts'
import type { RouteDrain, RouteHolder } from '../route-drain.ts'
import type { RequestContext } from '../context.ts'
import { httpDate } from '../../http/http-date.ts'
import { translateAddresses } from './translate-addresses.ts'
import { filteredTunnel } from '../phases/tunnel-filter.ts'
import { WebSocketCloser } from './websocket-closer.ts'
import { Splice, type SpliceOwner } from '../splice.ts'
import { withResponseEdits } from '../plugin-response.ts'

/** How often a tunnel checks for inactivity. */
const TUNNEL_CHECK_MS = 2_000
/** Time that a WebSocket or another tunnel may be idle. @limit Clients */
const TUNNEL_IDLE_MS_MAX = 3_600_000

/** The two ends of a tunnel, and the request that opened it. */
export type TunnelEnds = {
  readonly client: ByteStream
  readonly target: ByteStream
  readonly context: RequestContext
}

/**
 * Connections that were upgraded to another protocol, mostly WebSocket. Copies bytes both ways with backpressure. A tunnel
 * keeps its route and target when the config changes (see `RouteDrain`).
 */
export class Tunnels {
  readonly #deadlines: Deadlines
  readonly #routeDrain: RouteDrain
  readonly #open = new Set<Tunnel>()
  #onEmpty = (): void => {}

  constructor(deadlines: Deadlines, routeDrain: RouteDrain) {
    this.#deadlines = deadlines
    this.#routeDrain = routeDrain
  }

  /** Open tunnels. For tests and metrics. */
  get count(): number {
    return this.#open.size
  }

  /** Connects the two ends. Calls `onClosed` once, when both are closed. */
  open(ends: TunnelEnds, onClosed: () => void): void {
    const tunnel = new Tunnel(ends, {
      deadlines: this.#deadlines,
      onClosed: () => {
        this.#open.delete(tunnel)
        this.#routeDrain.release(tunnel)
        onClosed()
        if (this.#open.size === 0) this.#onEmpty()
      },
    })
    this.#open.add(tunnel)
    this.#routeDrain.hold(tunnel, ends.context)
  }

  /** Resolves when every tunnel is closed and recorded. */
  async whenClosed(): Promise<void> {
    if (this.#open.size > 0) await new Promise<void>((resolve) => (this.#onEmpty = resolve))
  }

  /** Starts the closing handshake of all WebSockets. */
  closeWebSockets(): void {
    for (const tunnel of this.#open) tunnel.closeIfEndless()
  }

  /** Closes all tunnels. */
  cutOff(code: CutOff): void {
    for (const tunnel of this.#open) tunnel.onCutOff(code)
  }
}

type TunnelDependencies = {
  readonly deadlines: Deadlines
  readonly onClosed: () => void
}

class Tunnel implements SpliceOwner, RouteHolder {
  readonly #splice: Splice
  /** Null for other protocols. */
  readonly #closer: WebSocketCloser | null
  readonly #context: RequestContext
  readonly #dependencies: TunnelDependencies
  readonly #deadline: Deadline
  #activeAtMs: number

  constructor({ client, target, context }: TunnelEnds, dependencies: TunnelDependencies) {
    this.#context = context
    this.#dependencies = dependencies
    this.#activeAtMs = dependencies.deadlines.now()
    this.#deadline = dependencies.deadlines.create(this)
    this.#deadline.set(TUNNEL_CHECK_MS)
    const closer =
      context.outgoing.upgrade?.toLowerCase() === 'websocket' ? new WebSocketCloser(client) : null
    this.#closer = closer
    this.#splice = new Splice(client, target, this, closer ?? client)
    this.#splice.start()
  }

  closeIfEndless(): void {
    this.#closer?.close()
  }

  onCutOff(code: CutOff): void {
    // The client has been told, so no message is cut short.
    if (this.#closer?.isClosed === true) return this.#splice.close()
    this.#context.code = code
    this.#splice.breakOff()
  }

  onDeadline(): void {
    const idleMs = this.#dependencies.deadlines.now() - this.#activeAtMs
    if (idleMs > TUNNEL_IDLE_MS_MAX) this.#splice.close()
    else this.#deadline.set(TUNNEL_CHECK_MS)
  }

  onCarried(from: 'client' | 'target', size: number): void {
    this.#activeAtMs = this.#dependencies.deadlines.now()
    if (from === 'client') this.#context.outgoing.bytes += size
    else this.#context.response.bytes += size
  }

  onSpliceClosed(): void {
    this.#deadline.remove()
    this.#dependencies.onClosed()
  }
}

/** Sends 101 to the client after the target has sent one, then copies bytes both ways. */
export function openTunnel(
  context: RequestContext,
  tunnels: Tunnels,
  { fields, target }: { readonly fields: Fields; readonly target: ByteStream },
  onEnd: () => void,
): void {
  const { upgrade } = context.outgoing
  context.response.status = 101
  const lines = translateAddresses(rewriteUpgrade(fields, upgrade ?? '', httpDate), context)
  const { internal } = context
  internal.sentLines = withResponseEdits(internal, lines)
  const client = internal.exchange.switchProtocols(internal.sentLines + internal.cookieLines)
  // The filter of the last plugin is next to the target.
  const filtered = (context.internal.plugins?.tunnel ?? []).reduceRight(
    (inner, filterOf) => filteredTunnel(inner, (writer) => filterOf(context, writer)),
    target,
  )
  tunnels.open({ client, target: filtered, context }, onEnd)
}
