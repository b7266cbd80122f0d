import { isIP } from 'node:net'
import { checkServerIdentity, type ConnectionOptions } from 'node:tls'
import { Redis } from 'ioredis'
import { describeError } from '#shared/base/errors.ts'
import { CONNECT_MS_DEFAULT } from '#shared/base/bounds.ts'
import type { HostPort } from '#shared/process/options.ts'
import type { RedisLocation } from './url.ts'

/** What a server is a part of. */
export type RedisMode = 'standalone' | 'cluster' | 'sentinel'

/** A connection to one server. The owner ends it with `redis.disconnect()`. */
export type RedisConnection = {
  /** Emits `end` when the connection is lost. */
  readonly redis: Redis
  /** Resolves when commands may be sent. Rejects with the reason, which contains no password. */
  readonly ready: Promise<RedisMode>
}

/**
 * Connects to one server, authenticates, and selects the database. The connection never reconnects, queues or repeats a command,
 * because a command whose response was lost may have run. It ends if a response takes more than CONNECT_MS_DEFAULT.
 */
export function connectRedis(location: RedisLocation, address: HostPort): RedisConnection {
  const redis = new Redis({
    ...address,
    ...(location.isTls ? { tls: tlsOptions(location, address) } : {}),
    protocol: 2,
    maintNotifications: 'disabled',
    disableClientInfo: true,
    lazyConnect: true,
    enableReadyCheck: false,
    enableOfflineQueue: false,
    retryStrategy: null,
    connectTimeout: CONNECT_MS_DEFAULT,
    socketTimeout: CONNECT_MS_DEFAULT,
    // A frozen server never closes its side.
    disconnectTimeout: 0,
  })
  // Commands only fail with "Connection is closed". The event has the cause.
  let cause: unknown = null
  redis.on('error', (error) => (cause ??= error))
  const ready = handshake(redis, location).catch((error: unknown) => {
    if (redis.status !== 'end') redis.disconnect()
    throw cause ?? error
  })
  return { redis, ready }
}

/** Not left to ioredis, which continues in database 0 if it cannot select another one. */
async function handshake(redis: Redis, location: RedisLocation): Promise<RedisMode> {
  await redis.connect()
  const { login, sentinelLogin, db } = location
  // The mode is only known after authentication.
  let isAccepted = await authenticate(redis, login)
  let mode = await detectMode(redis)
  if (mode === 'sentinel' || (mode === null && sentinelLogin !== null)) {
    isAccepted = await authenticate(redis, sentinelLogin)
    mode = await detectMode(redis)
    isAccepted &&= mode === 'sentinel'
  }
  if (mode === null || !isAccepted) throw new Error('the user or password is missing or wrong')
  if (mode === 'cluster' && db !== 0)
    throw new Error(`only database 0 is supported in a cluster: remove /${db} from the URL`)
  if (mode === 'standalone' && db !== 0) await redis.select(db)
  // Only a label in CLIENT LIST, which an ACL may forbid.
  redis.client('SETNAME', 'raftway').catch(() => {})
  return mode
}

/** False if the server rejects the login. Its message is dropped, because it may quote the password. */
async function authenticate(redis: Redis, login: RedisLocation['login']): Promise<boolean> {
  if (login === null) return true
  try {
    await redis.call('AUTH', ...(login.username === null ? [] : [login.username]), login.password)
    return true
  } catch (error) {
    if (redis.status !== 'ready') throw error
    return /without any password configured|no password is set/.test(describeError(error))
  }
}

/** Null if the server requires authentication. Uses HELLO, which no ACL can forbid, unlike INFO. */
async function detectMode(redis: Redis): Promise<RedisMode | null> {
  try {
    const mode = readField(await redis.call('HELLO', 2), 'mode')
    return mode === 'cluster' || mode === 'sentinel' ? mode : 'standalone'
  } catch (error) {
    if (describeError(error).startsWith('NOAUTH')) return null
    // Proxies may not know HELLO.
    if (/unknown|unsupported/i.test(describeError(error))) return 'standalone'
    throw error
  }
}

/** Returns a value from a response of the form `[name, value, name, value, …]`, or '' if it is absent. */
export function readField(response: unknown, name: string): string {
  if (!Array.isArray(response)) return ''
  const at = response.findIndex((item, index) => index % 2 === 0 && item === name)
  return at < 0 ? '' : String(response[at + 1])
}

/** Clusters and Sentinels usually announce IP addresses, so a certificate for a host in the URL is also accepted. */
function tlsOptions({ ca, seeds }: RedisLocation, { host }: HostPort): ConnectionOptions {
  return {
    ...(ca === null ? {} : { ca }),
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: (_name, certificate) =>
      seeds.some((seed) => checkServerIdentity(seed.host, certificate) === undefined)
        ? undefined
        : checkServerIdentity(host, certificate),
  }
}
