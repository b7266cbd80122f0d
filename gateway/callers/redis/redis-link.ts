import { isIP } from 'node:net'
import { Redis } from 'ioredis'
import { backoffMs, withJitter } from '../../../shared/backoff.ts'
import { CONNECT_MS_DEFAULT } from '../../../shared/limits.ts'
import { describeError } from '../../../shared/errors.ts'
import type { Random } from '../../../shared/random.ts'
import type { RedisSettings } from './redis-settings.ts'
import type { Script } from './scripts.ts'

/** Delay before reconnecting to Redis. It doubles each time, with jitter so that gateways do not all reconnect together. */
const STORE_RETRY_MS_MIN = 50
const STORE_RETRY_MS_MAX = 2_000
/** After this time without errors, Redis counts as available again. */
const STORE_STEADY_MS = 1_000

export type LinkDependencies = {
  readonly random: Random
  /** Called with the reason when Redis becomes unavailable, and with null when it works again. Only called on changes. */
  readonly onTrouble: (reason: string | null) => void
}

const LATE = Symbol('late')

/**
 * One worker's connection to Redis. No request waits for a lost connection: it reconnects in the background with backoff, and until
 * then every call fails immediately.
 */
export class RedisLink {
  readonly #redis: Redis
  readonly #dependencies: LinkDependencies
  readonly #answerMs: number
  /** Runs for a while after each error. */
  #steady: NodeJS.Timeout | null = null
  /** Ends the calls of this turn with a timeout. Null before the first call of a turn. */
  #asked: ((answer: typeof LATE) => void)[] | null = null
  #isClosed = false

  constructor(settings: RedisSettings, dependencies: LinkDependencies) {
    this.#dependencies = dependencies
    const { host, port, username, password, db, isTls, answerMs } = settings
    this.#answerMs = answerMs
    this.#redis = new Redis({
      host,
      port,
      db,
      ...(username === null ? {} : { username }),
      ...(password === null ? {} : { password }),
      ...(isTls ? { tls: isIP(host) === 0 ? { servername: host } : {} } : {}),
      connectionName: 'raftway',
      protocol: 2,
      maintNotifications: 'disabled',
      disableClientInfo: true,
      // A late decision is useless: its request has already passed or been refused.
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      maxRetriesPerRequest: 0,
      connectTimeout: CONNECT_MS_DEFAULT,
      // Detects a server that accepts a connection but never responds. Once ready, `answerMs` detects it sooner.
      socketTimeout: CONNECT_MS_DEFAULT,
      retryStrategy: (times) => this.#retryMs(times),
      // After a failover this server is a replica. The name now points to the new primary.
      reconnectOnError: (error) => error.message.startsWith('READONLY'),
    })
    this.#redis.on('error', (error) => this.#troubled(describeError(error)))
    this.#redis.on('close', () => this.#troubled('the connection has ended'))
  }

  /** Resolves when the connection is ready or has failed, or after `waitMs`. */
  async opened(waitMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, waitMs)
    this.#redis.once('ready', resolve).once('close', resolve)
    await promise
    clearTimeout(timer)
  }

  /** Runs a script. Returns its result, or null if there is none in time. */
  async run(script: Script, keys: readonly string[], args: readonly string[]): Promise<unknown> {
    if (this.#redis.status !== 'ready') {
      this.#troubled('there is no connection')
      return null
    }
    const { promise, resolve } = Promise.withResolvers<unknown>()
    this.#gather(resolve)
    this.#evaluate(script, keys, args).then(resolve, (error: unknown) => {
      this.#troubled(describeError(error))
      resolve(null)
    })
    const answer = await promise
    if (answer !== LATE) return answer
    this.#troubled(`no response within ${this.#answerMs} ms`)
    // Disconnect, so that the next calls do not wait for the same timeout.
    if (this.#redis.stream.writable) this.#redis.disconnect(true)
    return null
  }

  /** Removes a member from a sorted set, if Redis is reachable. */
  remove(key: string, member: string): void {
    this.#redis.zrem(key, member).catch((error: unknown) => this.#troubled(describeError(error)))
  }

  close(): void {
    this.#isClosed = true
    if (this.#steady !== null) clearTimeout(this.#steady)
    this.#redis.disconnect()
  }

  async #evaluate(
    { sha, text }: Script,
    keys: readonly string[],
    args: readonly string[],
  ): Promise<unknown> {
    try {
      return await this.#redis.evalsha(sha, keys.length, ...keys, ...args)
    } catch (error) {
      // Redis was restarted, or its scripts were flushed. EVAL loads the script again.
      if (!describeError(error).startsWith('NOSCRIPT')) throw error
      return this.#redis.eval(text, keys.length, ...keys, ...args)
    }
  }

  /** Sends all calls of one turn of the event loop in one write. They share one timeout, which starts then. */
  #gather(end: (answer: typeof LATE) => void): void {
    if (this.#asked !== null) {
      this.#asked.push(end)
      return
    }
    const asked = [end]
    this.#asked = asked
    const { stream } = this.#redis
    stream.cork()
    setImmediate(() => {
      this.#asked = null
      stream.uncork()
      setTimeout(() => {
        // First read responses that arrived while this thread was busy.
        setImmediate(() => asked.forEach((each) => each(LATE)))
      }, this.#answerMs)
    })
  }

  #troubled(reason: string): void {
    if (this.#isClosed) return
    if (this.#steady !== null) {
      this.#steady.refresh()
      return
    }
    this.#dependencies.onTrouble(reason)
    this.#steady = setTimeout(() => this.#look(), STORE_STEADY_MS)
    this.#steady.unref()
  }

  #look(): void {
    if (this.#redis.status !== 'ready') {
      this.#steady?.refresh()
      return
    }
    this.#steady = null
    this.#dependencies.onTrouble(null)
  }

  #retryMs(times: number): number {
    const most = backoffMs(times, STORE_RETRY_MS_MIN, STORE_RETRY_MS_MAX)
    return Math.floor(withJitter(most, this.#dependencies.random.fraction()))
  }
}
