import { hasApplied } from '../../shared/protocols/link-protocol.ts'
import type { ControlPlane, GatewayStatus } from '../ports.ts'
import type { GatewayRegistry } from './gateway-registry.ts'
import type { FleetView, Seen } from './next-memory.ts'

const FLEET_LOOKS_LOST = 10
/** A gateway is behind if it lacks the revision from this many checks ago. */
const FLEET_LOOKS_BEHIND = 20

type ObserverOptions = {
  readonly plane: Pick<ControlPlane, 'status' | 'state'>
  readonly gateways: Pick<GatewayRegistry, 'list'>
}

/**
 * Detects unhealthy members and gateways. Counts consecutive checks instead of time, so that a node that was frozen does not report
 * all the others.
 */
export class FleetObserver {
  readonly #options: ObserverOptions
  /** Number of consecutive checks that found a member or gateway silent. */
  #silent: ReadonlyMap<string, number> = new Map()
  /** The config revision at the most recent checks, oldest first. */
  #revisions: readonly number[] = []

  constructor(options: ObserverOptions) {
    this.#options = options
  }

  look(nowMs: number): Pick<FleetView, 'members' | 'gateways' | 'backups'> {
    const { plane, gateways } = this.#options
    const silent = new Map<string, number>()
    const looksOf = (key: string, isSilent: boolean): number => {
      const looks = isSilent ? (this.#silent.get(key) ?? 0) + 1 : 0
      if (isSilent) silent.set(key, looks)
      return looks
    }
    const { members } = plane.status()
    // A gateway that shut down cleanly is not a problem.
    const running = gateways
      .list()
      .flatMap(({ status }) => (status.gone === undefined ? [status] : []))
    const seen = {
      members: members.map(({ name, healthy, lastHeardMs }): Seen<'lost'> => {
        const looks = looksOf(`member ${name}`, !healthy)
        return { name, state: stateAt(looks, 'lost'), sinceMs: nowMs - (lastHeardMs ?? 0) }
      }),
      gateways: running.map((status): Seen<'behind' | 'gone'> => {
        const looks = looksOf(`gateway ${status.name}`, !status.connected)
        const state = looks === 0 ? this.#lagOf(status) : stateAt(looks, 'gone')
        return { name: status.name, state, sinceMs: nowMs - status.lastReportMs }
      }),
      backups: members.flatMap(({ name: node, backup }) =>
        backup === null ? [] : [{ node, to: backup.to, failure: backup.failure }],
      ),
    }
    this.#silent = silent
    this.#revisions = [...this.#revisions, plane.state.revision].slice(-FLEET_LOOKS_BEHIND)
    return seen
  }

  /** Whether a gateway lacks a revision that is several seconds old. */
  #lagOf({ report }: GatewayStatus): 'behind' | null | undefined {
    const [old] = this.#revisions
    if (report === null || old === undefined) return undefined
    if (hasApplied(report, old)) return null
    return this.#revisions.length < FLEET_LOOKS_BEHIND ? undefined : 'behind'
  }
}

function stateAt<S extends string>(looks: number, state: S): S | null | undefined {
  if (looks === 0) return null
  return looks < FLEET_LOOKS_LOST ? undefined : state
}
