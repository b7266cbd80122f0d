import { URL_CHARS_MAX } from '../../../shared/limits.ts'
import { Invalid } from '../../../shared/process/options.ts'

/** Address and credentials of a Redis server. */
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

const PORT_DEFAULT = 6379

/** Parses `redis://[USER:PASSWORD@]HOST[:PORT][/DB]`, or `rediss://` for TLS. The message omits the URL, which may contain a password. */
export function parseRedisUrl(text: string): Omit<RedisSettings, 'answerMs'> | Invalid {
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
    return new Invalid('must be redis://[USER:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS')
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
