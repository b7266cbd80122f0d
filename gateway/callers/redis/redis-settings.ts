import { STORE_RESPONSE_MS_DEFAULT, URL_CHARS_MAX } from '../../../shared/limits.ts'
import type { Issue } from '../../../shared/errors.ts'

const STORE_RESPONSE_MS_MAX = 10_000

/** Address and credentials of a Redis. */
export type RedisSettings = {
  readonly host: string
  readonly port: number
  readonly isTls: boolean
  readonly username: string | null
  readonly password: string | null
  /** Number of the database. */
  readonly db: number
  /** Timeout for a response. */
  readonly answerMs: number
}

type RedisOptions = { readonly redis?: string | null; readonly redisAnswerMs?: number }

const PORT_DEFAULT = 6379

/**
 * Reads the Redis options of a gateway. Null if it has no Redis. Issues never repeat the URL, because it may contain a
 * password.
 */
export function readRedisOptions(
  { redis = null, redisAnswerMs: answerMs = STORE_RESPONSE_MS_DEFAULT }: RedisOptions,
  issues: Issue[],
): RedisSettings | null {
  if (!Number.isInteger(answerMs) || answerMs < 1 || answerMs > STORE_RESPONSE_MS_MAX) {
    const message = `must be 1 to ${STORE_RESPONSE_MS_MAX} milliseconds (STORE_RESPONSE_MS_MAX)`
    issues.push({ path: 'redisAnswerMs', message })
  }
  const place = redis === null ? null : readRedisUrl(redis, issues)
  return place === null ? null : { ...place, answerMs }
}

/** Parses `redis://[USER:PASSWORD@]HOST[:PORT][/DB]`, or `rediss://` for TLS. */
function readRedisUrl(text: string, issues: Issue[]): Omit<RedisSettings, 'answerMs'> | null {
  const url = text.length > URL_CHARS_MAX ? null : URL.parse(text)
  const db = /^\/?([0-9]{0,4})$/.exec(url?.pathname ?? '-')?.[1]
  const isGood =
    url !== null &&
    /^rediss?:$/.test(url.protocol) &&
    url.hostname !== '' &&
    url.search === '' &&
    url.hash === ''
  const [username, password] = [decoded(url?.username), decoded(url?.password)]
  if (!isGood || db === undefined || username === undefined || password === undefined) {
    const message = 'must be redis://[USER:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS'
    issues.push({ path: 'redis', message })
    return null
  }
  return {
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? PORT_DEFAULT : Number(url.port),
    isTls: url.protocol === 'rediss:',
    username,
    password,
    db: Number(db),
  }
}

/** Returns null for an empty text, and undefined for one that cannot be decoded. */
function decoded(text = ''): string | null | undefined {
  if (text === '') return null
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}
