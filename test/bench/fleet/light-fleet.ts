// The light gateways of one run.
import { REPORT_MS } from '#shared/base/bounds.ts'
import { eventually } from '../../kit/until.ts'
import { LightGateway, type Surroundings } from './light-gateway.ts'
import type { Nodes } from './nodes.ts'

/** Gateways that join concurrently while the fleet is set up. */
const WAVE = 100
const TICK_MS = 10
/** Scenes give up after this time. */
export const PATIENCE_MS = 120_000

/** Starts the gateways, lets them report regularly, and notes when they apply each revision. */
export class LightFleet {
  readonly gateways: LightGateway[] = []
  readonly shared: Surroundings
  /** For each revision: how many gateways have passed it, and when the last one did. */
  readonly #passed = new Map<number, { count: number; atMs: number }>()
  #endReports = (): void => {}

  constructor(nodes: Nodes, options: Pick<Surroundings, 'routes' | 'offersLink'>) {
    this.shared = {
      ...options,
      ports: nodes.all.map(({ url }) => Number(new URL(url).port)),
      reportsChanges: true,
      onApplied: (from, to) => this.#onApplied(from ?? to, to),
      tally: { bytes: 0, changes: 0, misordered: 0, sums: 0, totals: 0, refused: 0, reconnects: 0 },
    }
  }

  /** Connects gateways in waves. They have the config of revision `from` already, or none, and then get that of `revision`. */
  async join(
    nodes: Nodes,
    count: number,
    from: number | null,
    revision = from ?? 0,
  ): Promise<void> {
    while (this.gateways.length < count) {
      const first = this.gateways.length
      const wave = await Promise.all(
        Array.from({ length: Math.min(WAVE, count - first) }, async (_, at) => {
          const name = `gw-${first + at}`
          return new LightGateway(
            name,
            await nodes.enrol(name),
            this.shared,
            nodes.groupOf(first + at),
          )
        }),
      )
      for (const gateway of wave) {
        gateway.revision = from
        gateway.connect()
      }
      this.gateways.push(...wave)
      await this.followed(revision)
    }
    this.#endReports = inTurn(this.gateways, REPORT_MS, (gateway) => gateway.report())
  }

  /** Resolves when every gateway watches a node and has this revision. */
  async followed(revision: number): Promise<void> {
    const follows = (each: LightGateway) => each.port !== null && (each.revision ?? -1) >= revision
    const all = () => (this.gateways.every(follows) ? true : null)
    await eventually(`all follow revision ${revision}`, all, PATIENCE_MS)
  }

  /** When the last gateway applied a revision. Infinity if some have not. */
  appliedAtMs(revision: number): number {
    const passed = this.#passed.get(revision)
    return passed?.count === this.gateways.length ? passed.atMs : Infinity
  }

  close(): void {
    this.#endReports()
    for (const gateway of this.gateways) gateway.stop()
  }

  #onApplied(from: number, to: number): void {
    const atMs = performance.now()
    for (let revision = from + 1; revision <= to; revision++)
      this.#passed.set(revision, { count: (this.#passed.get(revision)?.count ?? 0) + 1, atMs })
  }
}

/** Calls `act` for each gateway once in `everyMs`, spread evenly over that time. Returns a function that ends it. */
export function inTurn(
  gateways: readonly LightGateway[],
  everyMs: number,
  act: (gateway: LightGateway, turn: number) => void,
): () => void {
  const beganMs = performance.now()
  let turn = 0
  const timer = setInterval(() => {
    const due = Math.floor(((performance.now() - beganMs) / everyMs) * gateways.length)
    // A real gateway does not make up for missed turns either.
    for (turn = Math.max(turn, due - gateways.length); turn < due; turn++) {
      const gateway = gateways[turn % gateways.length]
      if (gateway !== undefined) act(gateway, turn)
    }
  }, TICK_MS)
  return () => clearInterval(timer)
}
