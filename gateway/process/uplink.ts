import type { Logger } from '#shared/base/logger.ts'
import { UsageReporter } from '../callers/quotas/usage-reporter.ts'
import { CountReporter } from '../control/count-reporter.ts'
import type { ControlAccess } from '../control/control-access.ts'
import { NodeCalls } from '../control/node-calls.ts'
import type { NodeLink } from '../control/node-link.ts'
import type { Deliveries } from '../observe/delivery/deliveries.ts'
import { usageFileIn } from './handover.ts'
import type { GatewaySettings } from './options.ts'
import type { WorkerPool } from './worker-pool.ts'

/** How long a stopping gateway may take to send its last usage report. */
const USAGE_FLUSH_MS_MAX = 3_000

type UplinkParts = {
  readonly settings: GatewaySettings
  readonly logger: Logger
  readonly deliveries: Pick<Deliveries, 'open' | 'follow'>
  /** Called only after `open`. */
  readonly pool: () => Pick<WorkerPool, 'applyCounts'>
}

/** What a gateway sends to the node that it watches: usage, counts, records and calls. Without nodes, it is never opened. */
export class Uplink {
  readonly usage: UsageReporter
  readonly counts: CountReporter
  readonly #parts: UplinkParts
  readonly #calls: NodeCalls[] = []
  #access: ControlAccess | null = null

  constructor(parts: UplinkParts) {
    this.#parts = parts
    const { settings, logger, pool } = parts
    const common = { name: settings.name, access: () => this.#access, logger }
    this.usage = new UsageReporter({ ...common, file: usageFileIn(settings.dataDir, logger) })
    this.counts = new CountReporter({
      ...common,
      onResponse: (response) => pool().applyCounts(response),
    })
  }

  /** Returns a client with its own connections, which follows the watched node. */
  createCalls(socketsMax?: number): NodeCalls {
    const calls = new NodeCalls(this.#parts.settings.name, () => this.#access, socketsMax)
    this.#calls.push(calls)
    return calls
  }

  /** Resumes with what the previous process has stored. */
  async open(access: ControlAccess): Promise<void> {
    this.#access = access
    await this.usage.open()
    await this.#parts.deliveries.open(access)
  }

  /** Sets the watched node. Null while there is none. */
  follow(node: string | null, link: NodeLink | null): void {
    for (const each of [...this.#calls, this.#parts.deliveries]) each.follow(node)
    for (const each of [this.usage, this.counts]) each.follow(node, node === null ? null : link)
  }

  /** Sends or stores the last usage. */
  async close(): Promise<void> {
    this.counts.close()
    for (const calls of this.#calls) calls.follow(null)
    await this.usage.close(USAGE_FLUSH_MS_MAX)
  }
}
