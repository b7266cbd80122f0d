import type { Redis } from 'ioredis'
import { describeError } from '#shared/base/errors.ts'
import { connectRedis, type RedisConnection } from '../redis/client/connection.ts'
import { findPrimary, RedisLocator, hashSlot } from '../redis/client/topology.ts'
import type { RedisLocation } from '../redis/client/url.ts'
import { hostPortText, type HostPort } from '#shared/process/options.ts'
import { HEAD, StoreRefusal, type Store, type Write } from './store.ts'

/** ARGV: whether the head must exist, its value, the name and value to put (or empty), then the names to delete. */
const WRITE = `
if redis.call('HGET', KEYS[1], '${HEAD}') ~= (ARGV[1] == '1' and ARGV[2]) then return 0 end
if ARGV[3] ~= '' then redis.call('HSET', KEYS[1], ARGV[3], ARGV[4]) end
if #ARGV > 4 then redis.call('HDEL', KEYS[1], unpack(ARGV, 5)) end
if ARGV[3] == '${HEAD}' then redis.pcall('PUBLISH', KEYS[1], '') end
return 1`

const DENIED = /^NOPERM|^ERR ACL failure|password is missing or wrong/
const REFUSED = /^(OOM|WRONGTYPE|MISCONF|ERR)\b/

/** The connections to one primary. */
type Link = {
  readonly address: HostPort
  readonly commands: RedisConnection
  subscriber: Redis | null
}

/**
 * The fields of the hash `PREFIX:definitions` in Redis or Valkey. A single key is in one slot of a cluster, and eviction cannot
 * remove a part of it. Changes are announced on the channel of the same name.
 */
export class RedisStore implements Store {
  readonly url: string
  readonly #location: RedisLocation
  readonly #locator: RedisLocator
  readonly #key: string
  #link: Link | null = null
  #onChange: (() => void) | null = null
  #isClosed = false

  constructor(location: RedisLocation, prefix: string) {
    const hosts = location.seeds.map(hostPortText).join(',')
    this.url = `redis${location.isTls ? 's' : ''}://${hosts}/${prefix}`
    this.#location = location
    this.#locator = new RedisLocator(location)
    this.#key = `${prefix}:definitions`
  }

  get(name: string): Promise<Buffer | null> {
    return this.#call(name, (redis) => redis.hgetBuffer(this.#key, name))
  }

  list(): Promise<readonly string[]> {
    return this.#call(null, (redis) => redis.hkeys(this.#key))
  }

  async write({ ifHead, put, deletes = [] }: Write): Promise<boolean> {
    const guard = ifHead === null ? ['0', ''] : ['1', ifHead]
    const args = [...guard, put?.name ?? '', put?.value ?? '', ...deletes]
    const run = (redis: Redis) => redis.eval(WRITE, 1, this.#key, ...args)
    return (await this.#call(put?.name ?? null, run)) === 1
  }

  /** The next call subscribes, and so does the first one after a lost subscription. */
  watch(onChange: () => void): void {
    this.#onChange = onChange
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#locator.disconnect()
    this.#disconnect()
  }

  async #call<T>(name: string | null, command: (redis: Redis) => Promise<T>): Promise<T> {
    try {
      if (this.#link?.commands.redis.status === 'end') this.#disconnect()
      // A former primary may go on responding after a failover, so each use of the head asks who the primary is.
      const link = name === HEAD || this.#link === null ? await this.#locate() : this.#link
      await link.commands.ready
      this.#subscribe(link)
      return await command(link.commands.redis)
    } catch (error) {
      const reason = describeError(error)
      const isDenied = DENIED.test(reason)
      // Redis 6 wraps the errors of a script in ERR.
      if (isDenied || (REFUSED.test(reason) && !reason.includes('READONLY')))
        throw new StoreRefusal(reason, { isDenied })
      this.#disconnect()
      throw error
    }
  }

  async #locate(): Promise<Link> {
    if (this.#isClosed) throw new Error('the store is closed')
    const address = await this.#locator.locate().then(
      (topology) => findPrimary(topology, hashSlot(this.#key)),
      // The primary can work without its Sentinels.
      (error: unknown) => this.#link?.address ?? Promise.reject(error),
    )
    if (this.#isClosed) throw new Error('the store is closed')
    if (address === null) throw new Error(`no member of the cluster serves the key ${this.#key}`)
    if (this.#link && hostPortText(this.#link.address) !== hostPortText(address)) this.#disconnect()
    this.#link ??= { address, commands: connectRedis(this.#location, address), subscriber: null }
    return this.#link
  }

  #subscribe(link: Link): void {
    const onChange = this.#onChange
    if (onChange === null || link !== this.#link) return
    if (link.subscriber !== null && link.subscriber.status !== 'end') return
    const { redis, ready } = connectRedis(this.#location, link.address)
    link.subscriber = redis.on('message', onChange)
    // A change may have come before the subscription. Without one, as when an ACL forbids it, polling finds the changes.
    void ready.then(() => redis.subscribe(this.#key)).then(onChange, () => {})
  }

  #disconnect(): void {
    this.#link?.commands.redis.disconnect()
    this.#link?.subscriber?.disconnect()
    this.#link = null
  }
}
