import type { Redis } from 'ioredis'
import { backoffMs, withJitter } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import { connectRedis } from './client/connection.ts'
import {
  findPrimary,
  RedisLocator,
  hashSlot,
  SLOTS,
  type RedisTopology,
} from './client/topology.ts'
import { hostPortText, type HostPort } from '#shared/process/options.ts'
import type { Random } from '#shared/base/random.ts'
import type { RedisSettings } from './options.ts'
import { DECIDE, PROBE_ARGS, RENEW, type Script } from './scripts.ts'

/** Delay after a failed lookup of the primaries. It doubles each time, with jitter so that gateways do not all retry together. */
const STORE_RETRY_MS_MIN = 50
const STORE_RETRY_MS_MAX = 1_000
/** Time between lookups while Redis has problems, and always with Sentinels: an old primary accepts writes for about 10 s. */
const STORE_LOOKUP_MS = 250
/** Time between lookups in a healthy cluster. An idle worker would otherwise send its next call to a frozen primary. */
const STORE_CLUSTER_LOOKUP_MS = 1_000
/** Redis counts as available again after this time without errors, if a script then succeeds on every primary. */
const STORE_STEADY_MS = 1_000
/** A call may be redirected with MOVED and with ASK, and then need its script. */
const ATTEMPTS_MAX = 4

/** What a link needs from its worker. */
type LinkDependencies = {
  readonly random: Random
  /** Called with the reason when Redis becomes unavailable, and with null when it works again. Only called on changes, and for new reasons until a primary is found. */
  readonly onTrouble: (reason: string | null) => void
}

/** The result of a script that did not run because its slot is migrating. It can run with one key at a time. */
export const SPLIT = Symbol('split')

const LATE = Symbol('late')

/** The calls of one turn of the event loop. They share one timeout. */
type Turn = { readonly late: Promise<typeof LATE>; isLate: boolean }

/** The connection to a primary. Calls wait for one that is `new`, and fail immediately on one that is `down`. */
type Primary = {
  readonly address: HostPort
  readonly redis: Redis
  /** Resolves when the attempt to connect has ended, either way. */
  readonly opened: Promise<void>
  state: 'new' | 'up' | 'down'
}

/** Sends a command. `isScriptMissing`: the server has responded with NOSCRIPT. */
type Command = (redis: Redis, isScriptMissing: boolean) => Promise<unknown>

/**
 * One worker's connections to a Redis server, to the primaries of a cluster, or to the primary behind Sentinels. No request waits
 * for a lost connection: calls for that primary fail immediately, while the link looks for its successor. A command is only sent
 * again if Redis has responded that it did not run.
 */
export class RedisLink {
  /** Called when writes may have been lost: after a primary has changed, and after a recovery. */
  onResume: () => void = () => {}
  readonly #settings: RedisSettings
  readonly #dependencies: LinkDependencies
  readonly #locator: RedisLocator
  readonly #primaries = new Map<string, Primary>()
  readonly #started: Promise<void>
  #topology: RedisTopology = { mode: 'standalone', ranges: [] }
  /** The next lookup, or the one in progress. Null if none is needed. */
  #lookup: NodeJS.Timeout | null = null
  #failedLookups = 0
  /** Time of the last error, by `performance.now()`. Null: Redis is available. */
  #troubledAtMs: number | null = null
  /** Why the last lookup failed. */
  #reason = ''
  #turn: Turn | null = null
  #isClosed = false

  constructor(settings: RedisSettings, dependencies: LinkDependencies) {
    this.#settings = settings
    this.#dependencies = dependencies
    this.#locator = new RedisLocator(settings)
    this.#started = this.#lookUp()
  }

  /** Resolves when the connections are ready or have failed, or after `waitMs`. */
  async opened(waitMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, waitMs)
    await Promise.race([promise, this.#started.then(() => this.#allOpened())])
    clearTimeout(timer)
  }

  /** Keys can be used in one script if they have the same number. Outside a cluster, all keys do. */
  slotOf(key: string): number {
    return this.#topology.mode === 'cluster' ? hashSlot(key) : 0
  }

  /** Returns the timeout of calls that are made now. */
  deadline(): Readonly<Turn> {
    if (this.#turn !== null) return this.#turn
    const { promise, resolve } = Promise.withResolvers<typeof LATE>()
    const turn = { late: promise, isLate: false }
    const end = (): void => {
      turn.isLate = true
      resolve(LATE)
    }
    setImmediate(() => {
      this.#turn = null
      // First read responses that arrived while this thread was busy.
      setTimeout(() => setImmediate(end), this.#settings.answerMs).unref()
    })
    this.#turn = turn
    return turn
  }

  /** Runs a script on keys of one slot. Returns its result, SPLIT, or null if there is none in time. Never rejects. */
  run({ sha, text }: Script, keys: readonly string[], args: readonly string[]): Promise<unknown> {
    return this.#call(keys[0] ?? '', (redis, isScriptMissing) =>
      isScriptMissing
        ? redis.eval(text, keys.length, keys.concat(args))
        : redis.evalsha(sha, keys.length, keys.concat(args)),
    )
  }

  /** Removes a member from a sorted set, if its primary is reachable. */
  remove(key: string, member: string): void {
    // Never rejects.
    void this.#call(key, (redis) => redis.zrem(key, member))
  }

  close(): void {
    this.#isClosed = true
    if (this.#lookup !== null) clearTimeout(this.#lookup)
    this.#locator.disconnect()
    for (const { redis } of this.#primaries.values()) redis.disconnect()
  }

  async #call(key: string, command: Command): Promise<unknown> {
    let address = findPrimary(this.#topology, this.slotOf(key))
    if (address === null || this.#isClosed) return this.#troubled('no primary is known')
    const turn = this.deadline()
    let [isAsking, isScriptMissing] = [false, false]
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !turn.isLate; attempt++) {
      const primary = this.#primaries.get(hostPortText(address)) ?? this.#connect(address, 'new')
      if (primary.state === 'new') await Promise.race([primary.opened, turn.late])
      if (primary.state !== 'up') {
        primary.state = 'down'
        return this.#troubled('there is no connection', address)
      }
      try {
        const { redis } = primary
        corkForTurn(redis)
        // If this fails, so does the command.
        if (isAsking) redis.asking().catch(() => {})
        const response = await Promise.race([command(redis, isScriptMissing), turn.late])
        if (response !== LATE) return response
        return this.#drop(primary, `no response within ${this.#settings.answerMs} ms`)
      } catch (error) {
        const message = describeError(error)
        if (message.startsWith('TRYAGAIN')) return SPLIT
        // The name may point to the new primary by now. Redis 6.2 has the word in the middle of a script's error.
        if (message.includes('READONLY')) return this.#drop(primary, 'this is a read-only replica')
        const [, redirect, host, port] = /^(MOVED|ASK) \d+ (.*):(\d+)$/.exec(message) ?? []
        isScriptMissing = message.startsWith('NOSCRIPT')
        if (isScriptMissing) continue
        if (redirect === undefined) return this.#troubled(message, address)
        address = { host: host || address.host, port: Number(port) }
        isAsking = redirect === 'ASK'
        if (!isAsking) this.#lookUpAfter(STORE_RETRY_MS_MIN)
      }
    }
    return this.#troubled('too many redirections', address)
  }

  #connect(address: HostPort, state: Primary['state']): Primary {
    const { redis, ready } = connectRedis(this.#settings, address)
    const name = hostPortText(address)
    const lost = (reason: string): void => {
      if (this.#primaries.get(name) === primary) this.#drop(primary, reason)
    }
    const up = (): void => {
      // Otherwise the first calls would need a second attempt, and later ones could overtake them.
      for (const { text } of [DECIDE, RENEW]) redis.script('LOAD', text).catch(() => {})
      primary.state = 'up'
      redis.once('end', () => lost('the connection has ended'))
    }
    const opened = ready.then(up, (error: unknown) => lost(describeError(error)))
    const primary: Primary = { address, redis, opened, state }
    this.#primaries.set(name, primary)
    return primary
  }

  /** Disconnects, so that the next calls do not wait for the same timeout. */
  #drop(primary: Primary, reason: string): null {
    if (primary.state === 'up' && primary.redis.status !== 'end') primary.redis.disconnect()
    primary.state = 'down'
    return this.#troubled(reason, primary.address)
  }

  #troubled(reason: string, address?: HostPort): null {
    if (this.#isClosed) return null
    if (this.#troubledAtMs === null) {
      const place = address === undefined ? '' : `${hostPortText(address)}: `
      this.#dependencies.onTrouble(place + reason)
    }
    this.#troubledAtMs = performance.now()
    this.#lookUpAfter(STORE_RETRY_MS_MIN)
    return null
  }

  #lookUpAfter(delayMs: number): void {
    // `#lookUp` never rejects.
    this.#lookup ??= setTimeout(() => void this.#lookUp(), delayMs).unref()
  }

  /** Finds the primaries, connects to them, and checks for recovery. Schedules itself for as long as that is needed. */
  async #lookUp(): Promise<void> {
    try {
      const topology = await this.#locator.locate()
      if (this.#isClosed) return
      this.#failedLookups = 0
      this.#adopt(topology)
    } catch (error) {
      if (this.#isClosed) return
      this.#failedLookups += 1
      // The known primaries may work without their Sentinels.
      if (this.#topology.mode === 'standalone') this.#lookupFailed(describeError(error))
      else this.#adopt(this.#topology)
    }
    await this.#checkRecovery()
    if (this.#lookup !== null) clearTimeout(this.#lookup)
    this.#lookup = null
    const healthyMode = this.#troubledAtMs === null ? this.#topology.mode : null
    if (this.#isClosed || healthyMode === 'standalone') return this.#locator.disconnect()
    const usualMs = healthyMode === 'cluster' ? STORE_CLUSTER_LOOKUP_MS : STORE_LOOKUP_MS
    const retryMs = backoffMs(this.#failedLookups, STORE_RETRY_MS_MIN, STORE_RETRY_MS_MAX)
    const delayMs = this.#failedLookups === 0 ? usualMs : retryMs
    this.#lookUpAfter(withJitter(delayMs, this.#dependencies.random.fraction()))
  }

  /** A server that was down at the start may reveal a mistake in the URL when it comes up. */
  #lookupFailed(reason: string): void {
    if (this.#topology.ranges.length === 0 && reason !== this.#reason) this.#troubledAtMs = null
    this.#reason = reason
    this.#troubled(reason)
  }

  #adopt(topology: RedisTopology): void {
    const before = new Set(this.#topology.ranges.map(({ primary }) => hostPortText(primary)))
    const wanted = new Map(topology.ranges.map(({ primary }) => [hostPortText(primary), primary]))
    this.#topology = topology
    for (const [name, { redis }] of this.#primaries) {
      if (wanted.has(name)) continue
      this.#primaries.delete(name)
      // Calls in flight still get their responses.
      redis.quit().catch(() => redis.disconnect())
    }
    for (const [name, address] of wanted) {
      const known = this.#primaries.get(name)
      if (known === undefined) this.#connect(address, 'new')
      else if (known.redis.status === 'end') this.#connect(address, 'down')
    }
    // Never rejects.
    if (!before.isSupersetOf(wanted)) void this.#allOpened().then(() => this.onResume())
  }

  async #allOpened(): Promise<void> {
    await Promise.all(this.#primaries.values().map(({ opened }) => opened))
  }

  /** Runs a script that writes on every primary, because a replica or a full server accepts connections too. */
  async #checkRecovery(): Promise<void> {
    const troubledAtMs = this.#troubledAtMs
    if (troubledAtMs === null || performance.now() - troubledAtMs < STORE_STEADY_MS) return
    const { ranges } = this.#topology
    if (ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0) < SLOTS) return
    const keys = new Map<string, string>()
    const count = new Set(ranges.map(({ primary }) => hostPortText(primary))).size
    // These keys reach every slot before the bound.
    for (let tag = 0; keys.size < count && tag < 8 * SLOTS; tag++) {
      const key = `raftway:{${tag}}:probe`
      const primary = findPrimary(this.#topology, this.slotOf(key))
      if (primary !== null) keys.set(hostPortText(primary), key)
    }
    await Promise.all(keys.values().map((key) => this.run(DECIDE, [key], PROBE_ARGS)))
    if (this.#troubledAtMs !== troubledAtMs || this.#isClosed) return
    this.#troubledAtMs = null
    this.#dependencies.onTrouble(null)
    this.onResume()
  }
}

/** Sends all commands of one turn of the event loop in one write. */
function corkForTurn({ stream }: Redis): void {
  if (stream.writableCorked > 0) return
  stream.cork()
  setImmediate(() => stream.uncork())
}
