import { encodeLine } from '#shared/protocols/watch-protocol.ts'
import { randomBytes } from 'node:crypto'
import { RaftwayError } from '#shared/errors.ts'
import { READINGS_MS_MAX } from '#shared/limits.ts'
import type { GroupCounter, GatewayReadings } from '#shared/protocols/reading-protocol.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane } from '../ports.ts'
import type { GatewayRegistry } from './gateway-registry.ts'
import { hasGroup } from '#shared/groups.ts'

const READINGS_NODE_MS_MAX = 1_250
/** Pending read requests of one node. */
export const READINGS_WAITING_MAX = 100

type ReadingServiceOptions = {
  readonly plane: Pick<ControlPlane, 'gateways'>
  readonly clock: Pick<Clock, 'after'>
  readonly gateways: Pick<GatewayRegistry, 'broadcast'>
}

/** A read request to this node's gateways, pending until all have responded. */
type PendingRead = {
  /** The gateways that have not responded. Several may have one name. */
  readonly silent: { readonly name: string; readonly group: string }[]
  readonly counters: readonly GroupCounter[]
  /** The counters that each group was asked for. */
  readonly asked: ReadonlyMap<string, readonly GroupCounter[]>
  readonly readings: GatewayReadings[]
  readonly done: () => void
}

/**
 * Reads the counters of rate limits from the gateways on demand, because only gateways have them. Queries the gateways of this node
 * through their watches, and the others through their nodes.
 */
export class ReadingService {
  readonly #options: ReadingServiceOptions
  readonly #pending = new Map<string, PendingRead>()

  constructor(options: ReadingServiceOptions) {
    this.#options = options
    options.plane.gateways.readCountersWith((counters) => this.#readHere(counters))
  }

  /** The responses of all gateways that respond in time. Rejects with OVERLOADED. */
  async read(counters: readonly GroupCounter[]): Promise<readonly GatewayReadings[]> {
    const { gateways } = this.#options.plane
    const all = await Promise.all([
      this.#readHere(counters),
      gateways.readCounters(counters, READINGS_NODE_MS_MAX),
    ])
    return all.flat()
  }

  /** Records the response of a gateway. `ask` is the id of the query and the index of a group. Ignores late responses. */
  recordResponse(ask: string, { gateway, readings }: GatewayReadings): void {
    const [queryId = '', index] = ask.split(' ')
    const pending = this.#pending.get(queryId)
    if (pending === undefined) return
    const [group, own = []] = [...pending.asked][Number(index)] ?? []
    const at = pending.silent.findIndex((each) => each.name === gateway && each.group === group)
    if (at === -1) return
    pending.silent.splice(at, 1)
    pending.readings.push({
      gateway,
      readings: pending.counters.map((each) => readings[own.indexOf(each)] ?? []),
    })
    if (pending.silent.length === 0) pending.done()
  }

  async #readHere(counters: readonly GroupCounter[]): Promise<readonly GatewayReadings[]> {
    if (this.#pending.size >= READINGS_WAITING_MAX) {
      const detail = `${READINGS_WAITING_MAX} requests to gateways are already pending (READINGS_WAITING_MAX).`
      throw new RaftwayError('OVERLOADED', detail)
    }
    const queryId = randomBytes(12).toString('hex')
    const requested = new Map<string, readonly GroupCounter[]>()
    const lines = new Map<string, Buffer>()
    const silent = this.#options.gateways.broadcast((group) => {
      if (!requested.has(group)) {
        const own = counters.filter(({ groups }) => hasGroup(groups, group))
        requested.set(group, own)
        const names = own.map(({ groups: _groups, ...name }) => name)
        if (own.length > 0)
          lines.set(
            group,
            encodeLine({
              type: 'read-counters',
              ask: `${queryId} ${requested.size - 1}`,
              counters: names,
            }),
          )
      }
      return lines.get(group) ?? null
    })
    const readings: GatewayReadings[] = []
    if (silent.length === 0) return readings
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#pending.set(queryId, { silent, counters, asked: requested, readings, done: resolve })
    const cancel = this.#options.clock.after(READINGS_MS_MAX, resolve)
    await promise
    cancel()
    this.#pending.delete(queryId)
    return readings
  }
}
