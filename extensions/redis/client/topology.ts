import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { describeError } from '#shared/base/errors.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { hostPortText, type HostPort } from '#shared/process/options.ts'
import { connectRedis, readField, type RedisConnection, type RedisMode } from './connection.ts'
import type { RedisLocation } from './url.ts'

/** Number of hash slots in a cluster. */
export const SLOTS = 16_384
/** Servers that are asked in one lookup, so that a frozen or isolated one cannot mislead it. */
const INSPECTED_MAX = 3
/** How long a lookup waits for further responses after the first. */
const GRACE_MS = 100

/** The primary that serves the slots `from` to `to`, inclusive. */
type SlotRange = { readonly from: number; readonly to: number; readonly primary: HostPort }

/** Where keys are stored. Outside a cluster, one range covers all slots. */
export type RedisTopology = { readonly mode: RedisMode; readonly ranges: readonly SlotRange[] }

/** One server's view. The one with the highest `epoch` is the most recent. `peers` can be asked next time. */
type View = RedisTopology & { readonly epoch: number; readonly peers: readonly HostPort[] }

/** Finds the current primaries of a server, a cluster or Sentinels. It keeps its connections for the next lookup, until `disconnect`. */
export class RedisLocator {
  readonly #location: RedisLocation
  readonly #connections = new Map<string, RedisConnection>()
  #peers: readonly HostPort[] = []
  /** Kept once it is known, so that Sentinels can monitor further primaries later. */
  #primaryName: string | null
  #turn = 0

  constructor(location: RedisLocation) {
    this.#location = location
    this.#primaryName = location.primary
  }

  /** Asks some of the known servers in turn. If none can tell, rejects with an Error whose message has an address and the reason. */
  async locate(): Promise<RedisTopology> {
    for (const [name, { redis }] of this.#connections)
      if (redis.status === 'end') this.#connections.delete(name)
    const known = [...this.#location.seeds, ...this.#peers]
    const all = [...new Map(known.map((each) => [hostPortText(each), each])).values()]
    const first = (this.#turn++ * INSPECTED_MAX) % all.length
    const views: View[] = []
    const requested = [...all, ...all]
      .slice(first, first + Math.min(INSPECTED_MAX, all.length))
      .map(async (address) => {
        const view = await this.#query(address).catch((error: unknown) => {
          throw new Error(`${hostPortText(address)}: ${describeError(error)}`)
        })
        views.push(view)
      })
    await Promise.any(requested).catch((error: AggregateError) => Promise.reject(error.errors[0]))
    await Promise.race([Promise.allSettled(requested), delay(GRACE_MS)])
    const newest = views.reduce((best, view) => (view.epoch > best.epoch ? view : best))
    this.#peers = newest.peers
    return newest
  }

  /** Closes the connections. A later lookup opens new ones. */
  disconnect(): void {
    for (const { redis } of this.#connections.values()) redis.disconnect()
    this.#connections.clear()
  }

  async #query(address: HostPort): Promise<View> {
    const name = hostPortText(address)
    const { redis, ready } = getOrCreate(this.#connections, name, () =>
      connectRedis(this.#location, address),
    )
    const mode = await ready
    if (mode === 'sentinel') return this.#querySentinel(redis)
    const { seeds, primary } = this.#location
    if (primary !== null)
      throw new Error('the URL has the parameter primary, but this is not a Sentinel')
    if (mode === 'cluster') return queryCluster(redis, address)
    // Gateways that chose different servers would not share their data.
    if (seeds.some((seed) => hostPortText(seed) !== name))
      throw new Error('this is not a cluster member or a Sentinel, so it must be the only address')
    return { mode, ranges: [{ from: 0, to: SLOTS - 1, primary: address }], epoch: 0, peers: [] }
  }

  async #querySentinel(redis: Redis): Promise<View> {
    const monitored = toList(await redis.call('SENTINEL', 'MASTERS'))
    const names = monitored.map((each) => readField(each, 'name'))
    const name = this.#primaryName ?? (names.length === 1 ? names[0] : undefined)
    if (name === undefined || !names.includes(name)) {
      if (names.length === 0) throw new Error('this Sentinel monitors no primary')
      throw new Error(
        `this Sentinel monitors ${names.toSorted().join(', ')}: choose one with ?primary=NAME in the URL`,
      )
    }
    this.#primaryName = name
    // During a failover, MASTERS has the old address for longer than this command.
    const [address, others] = await Promise.all([
      redis.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name),
      redis.call('SENTINEL', 'SENTINELS', name),
    ])
    return {
      mode: 'sentinel',
      ranges: [{ from: 0, to: SLOTS - 1, primary: resolveAddress(toList(address), '') }],
      epoch: Number(readField(monitored[names.indexOf(name)], 'config-epoch')),
      peers: toList(others).map((each) =>
        resolveAddress([readField(each, 'ip'), readField(each, 'port')], ''),
      ),
    }
  }
}

async function queryCluster(redis: Redis, { host }: HostPort): Promise<View> {
  const [info, slots] = await Promise.all([redis.cluster('INFO'), redis.cluster('SLOTS')])
  const epoch = Number(/cluster_current_epoch:(\d+)/.exec(info)?.[1] ?? 0)
  return {
    mode: 'cluster',
    ranges: slots.map(([from, to, primary]) => ({
      from,
      to,
      primary: resolveAddress(primary, host),
    })),
    // A member that is cut off from the majority does not learn of failovers.
    epoch: info.includes('cluster_state:ok') ? epoch : -1,
    peers: slots.flatMap(([, , ...members]) => members.map((each) => resolveAddress(each, host))),
  }
}

/** A member that does not know its own address announces none. It is then on the host that was asked. */
function resolveAddress([host, port]: readonly unknown[] = [], requested: string): HostPort {
  return { host: typeof host === 'string' && host !== '' ? host : requested, port: Number(port) }
}

function toList(response: unknown): readonly unknown[] {
  return Array.isArray(response) ? response : []
}

/** Returns the hash slot of a key: CRC16 of its `{tag}`, or of the whole key. Redis cluster specification, "Key distribution model". */
export function hashSlot(key: string): number {
  let crc = 0
  for (const byte of Buffer.from(/^[^{]*\{([^}]+)\}/.exec(key)?.[1] ?? key)) {
    crc ^= byte << 8
    for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1
  }
  return crc & (SLOTS - 1)
}

/** Returns the primary that serves a slot, or null if the cluster has not assigned it. */
export function findPrimary({ ranges }: RedisTopology, slot: number): HostPort | null {
  return ranges.find(({ from, to }) => from <= slot && slot <= to)?.primary ?? null
}
