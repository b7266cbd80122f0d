import type { Node } from '#control-plane/node/node.ts'
import type { Random } from '#shared/base/random.ts'
import type { UsageResponse, UsageReport } from '#shared/protocols/usage-protocol.ts'
import type { Machine } from './machine.ts'
import type { Network } from './network.ts'
import { USAGE_TARGET } from './node-api.ts'
import type { Oracle } from './oracle.ts'
import type { Timeline } from './timeline.ts'
import { ask, bodyOf } from './way-to-node.ts'

/** The Consumer that is counted. No client writes its key, so it is never deleted and its usage is never dropped. */
export const METERED = 'k999'

const QUOTA = 'calls'
/** The period of a quota that is never renewed. */
export const FOREVER = { startMs: 0, periodMs: Number.MAX_SAFE_INTEGER }

/** The totals of all meters. The total of the cluster must be between them. */
export type Ledger = {
  /** Reported at least once. */
  told: number
  /** Reported and acknowledged. */
  answered: number
}

export type MeterOptions = {
  readonly name: string
  readonly timeline: Timeline
  readonly network: Network
  readonly random: Random
  readonly oracle: Oracle
  readonly machines: () => readonly Machine[]
  readonly ledger: Ledger
}

/** The usage reports of a gateway. Each report has a number and is repeated until it is acknowledged. */
export class Meter {
  readonly #options: MeterOptions
  #process = 1
  #sequence = 0
  #isStopped = false

  constructor(options: MeterOptions) {
    this.#options = options
  }

  start(): void {
    this.#after(100, () => {
      if (this.#isStopped) return
      this.#report().then(
        () => this.start(),
        (error: unknown) => this.#options.oracle.fail(`meter: ${String(error)}`),
      )
    })
  }

  /** A sent report is repeated unchanged until it is acknowledged. */
  stop(): void {
    this.#isStopped = true
  }

  async #report(): Promise<void> {
    const { ledger, random, name } = this.#options
    const used = 1 + random.below(9)
    ledger.told += used
    const count = { consumer: METERED, quota: QUOTA, used, ...FOREVER }
    const source = `${name}-process-${this.#process}`
    const report: UsageReport = { source, sequence: ++this.#sequence, counts: [count] }
    while (!(await this.#tell(report, used)))
      await new Promise<void>((resolve) => this.#after(200, resolve))
    ledger.answered += used
    // A new process starts new counts.
    if (random.below(10) > 0) return
    this.#process++
    this.#sequence = 0
  }

  /** Whether the report was acknowledged. */
  async #tell(report: UsageReport, used: number): Promise<boolean> {
    const { ledger, random, oracle, network, timeline, name } = this.#options
    const machines = this.#options.machines()
    const to = machines[random.below(machines.length)]
    if (to === undefined) return false
    const least = ledger.answered + used
    const body = Buffer.from(JSON.stringify(report))
    const { answer } = await ask({
      network,
      timeline,
      from: name,
      to,
      label: `usage ${report.source} ${report.sequence}`,
      request: { type: 'write', method: 'POST', target: USAGE_TARGET, headers: {}, body },
    })
    if (answer?.status !== 200) return false
    const { totals } = bodyOf(answer) as UsageResponse
    const total = totals[0]?.used ?? 0
    if (total < least || total > ledger.told)
      oracle.fail(`${to.name} counts ${total}, and ${least} to ${ledger.told} were used`)
    return true
  }

  #after(msMax: number, action: () => void): void {
    this.#options.timeline.after(this.#options.random.below(msMax), '', action)
  }
}

/** The usage that a node has counted. */
export function usedOn({ usage }: Node): number {
  return usage.of(METERED)?.quotas[QUOTA]?.used ?? 0
}
