import type { Clock } from '../base/clock.ts'
import type { GatewayRegistry } from './gateway-registry.ts'

const POLL_MS = 1_000
/** A node redirects gateways only if it has more than this multiple of its share. */
const SHARE_MAX = 1.1
/** Fraction of the surplus that is redirected per check, so that not all gateways reconnect and read the config at once. */
const SENT_PART = 1 / 5

type GatewayBalanceOptions = {
  readonly gateways: Pick<GatewayRegistry, 'spread' | 'sendOn'>
  readonly clock: Pick<Clock, 'every'>
}

/**
 * Distributes gateways evenly over the nodes. After a rolling restart, most of them are connected to the nodes that restarted first. A
 * node with too many asks some of them to move. Each one moves if it knows a node with spare capacity.
 */
export class GatewayBalance {
  readonly #gateways: GatewayBalanceOptions['gateways']
  readonly #stop: () => void
  #fleetSize = 0

  constructor({ gateways, clock }: GatewayBalanceOptions) {
    this.#gateways = gateways
    this.#stop = clock.every(POLL_MS, () => this.#rebalance())
  }

  /** Number of connected gateways in the cluster, up to a second old. */
  get fleetSize(): number {
    return this.#fleetSize
  }

  /** Whether this node has fewer gateways than its share. */
  get hasRoom(): boolean {
    const { here, share } = this.#gateways.spread()
    return here < Math.ceil(share)
  }

  close(): void {
    this.#stop()
  }

  #rebalance(): void {
    const { here, all, share } = this.#gateways.spread()
    this.#fleetSize = all
    const surplus = here - Math.ceil(share)
    if (surplus <= 0 || here <= SHARE_MAX * share) return
    this.#gateways.sendOn(Math.ceil(surplus * SENT_PART))
  }
}
