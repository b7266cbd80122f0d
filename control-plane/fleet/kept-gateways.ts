import type { KeptList } from '#shared/process/kept-list.ts'
import type { Clock } from '../base/clock.ts'
import type { GatewayStatus } from '../ports.ts'
import type { GatewayRegistry } from './gateway-registry.ts'

/** Delay before a write, so that gateways that connect together cause one write. */
const WRITE_AFTER_MS = 500
/** How often the list is written without changes, because it contains the time of each gateway's last message. */
const RENEW_MS = 60_000

/** A known gateway, and the time of its last message in milliseconds since 1970. */
type KeptGateway = { readonly status: GatewayStatus; readonly heardAtMs: number }

type KeptGatewaysOptions = {
  readonly gateways: Pick<GatewayRegistry, 'status' | 'remember' | 'onChange'>
  readonly clock: Pick<Clock, 'after' | 'every' | 'now'>
  readonly file: KeptList<KeptGateway>
}

/**
 * Stores the list of gateways on disk. A starting node normally gets it from the others. But if all nodes restart, none
 * would remember a gateway that is cut off and still serves requests. Then `--wait` would wrongly report that all
 * gateways have applied a change.
 */
export class KeptGateways {
  readonly #options: KeptGatewaysOptions
  /** The latest status of each gateway that contains a report. */
  readonly #known = new Map<string, GatewayStatus>()
  readonly #stops: (() => void)[] = []
  #endWait: (() => void) | null = null

  constructor(options: KeptGatewaysOptions) {
    this.#options = options
  }

  /** Loads the stored list into the registry, then follows its changes. */
  async open(): Promise<void> {
    const { file, gateways, clock } = this.#options
    const kept = await file.read()
    this.#stops.push(
      gateways.onChange((id, status) => this.#onStatus(id, status)),
      clock.every(RENEW_MS, () => this.#writeSoon()),
    )
    for (const { status, heardAtMs } of kept) {
      gateways.remember({ ...status, lastReportMs: Math.max(0, clock.now() - heardAtMs) })
    }
  }

  /** Resolves when the current list is on disk. */
  async close(): Promise<void> {
    for (const stop of this.#stops.splice(0)) stop()
    await this.#write()
  }

  #onStatus(id: string, status: GatewayStatus | null): void {
    const before = this.#known.get(id)
    // A new connection has no report yet, so the earlier one stays.
    if (status?.report === null) return
    if (status === null) this.#known.delete(id)
    else this.#known.set(id, status)
    if (before === undefined || before.gone !== status?.gone || status === null) this.#writeSoon()
  }

  #writeSoon(): void {
    // Handles its own errors.
    this.#endWait ??= this.#options.clock.after(WRITE_AFTER_MS, () => void this.#write())
  }

  #write(): Promise<void> {
    this.#endWait?.()
    this.#endWait = null
    const { file, gateways, clock } = this.#options
    const nowMs = clock.now()
    const kept: KeptGateway[] = []
    for (const [id, status] of this.#known) {
      const { lastReportMs = null } = gateways.status(id) ?? {}
      if (lastReportMs === null) continue
      const { report } = status
      // The reasons for a quarantine may be long, and the next report repeats them.
      const short = report === null ? null : { ...report, quarantined: [], rollout: undefined }
      const heardAtMs = nowMs - lastReportMs
      kept.push({ status: { ...status, connected: false, report: short }, heardAtMs })
    }
    return file.write(kept)
  }
}
