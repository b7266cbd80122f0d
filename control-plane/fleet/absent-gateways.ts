import { GATEWAYS_MAX } from '#shared/base/bounds.ts'
import type { GatewayStatus } from '../ports.ts'
import { gatewayId } from './gateway-id.ts'

/** Several nodes report the same disconnect, each a little later. Only a report that is newer by more than this counts as an update. */
const UPDATE_MS_MIN = 10_000

type Absent = { readonly status: GatewayStatus; readonly heardAt: number }

/**
 * The latest status of all disconnected gateways, including those of other nodes. Nodes exchange this list, so that it
 * survives the restart of any of them. Times are from the monotonic clock, in milliseconds.
 */
export class AbsentGateways {
  readonly #known = new Map<string, Absent>()

  /** Records the status of a gateway from the node that it was connected to. */
  note(status: GatewayStatus, heardAt: number): void {
    const known = this.#known.get(gatewayId(status))
    if (known !== undefined && known.heardAt >= heardAt) return
    // The gateway disconnected before it reported its config, so the earlier report stays.
    if (known !== undefined && known.status.report !== null && status.report === null) return
    if (known === undefined && this.#known.size >= GATEWAYS_MAX) return
    this.#known.set(gatewayId(status), { status: { ...status, connected: false }, heardAt })
  }

  /**
   * Records a status that another node remembers. The age of such a status varies slightly with each message, so a repetition must not
   * count as an update.
   */
  noteReported(status: GatewayStatus, heardAt: number): void {
    const known = this.#known.get(gatewayId(status))
    const isForgotten = status.gone === 'forgotten' && known?.status.gone !== 'forgotten'
    if (known === undefined || isForgotten || heardAt - known.heardAt > UPDATE_MS_MIN) {
      this.note(status, heardAt)
    }
  }

  get(id: string, now: number): GatewayStatus | null {
    const known = this.#known.get(id)
    return known === undefined ? null : statusAt(known, now)
  }

  ids(): Iterable<string> {
    return this.#known.keys()
  }

  delete(id: string): void {
    this.#known.delete(id)
  }

  /** Drops gateways that were last seen more than `keptMs` ago. */
  sweep(now: number, keptMs: number): void {
    for (const [id, { heardAt }] of this.#known) {
      if (now - heardAt > keptMs) this.#known.delete(id)
    }
  }
}

function statusAt({ status, heardAt }: Absent, now: number): GatewayStatus {
  return { ...status, lastReportMs: Math.round(now - heardAt) }
}
