import { parseRedisUrl, type RedisLocation } from '#shared/net/redis-url.ts'
import { Invalid } from '#shared/process/options.ts'

/** Where limits are counted, and how long a request waits for that. */
export type RedisSettings = RedisLocation & { readonly answerMs: number }

/** Parses the URL of `--redis`, whose path is the number of a database. The message omits the URL, which may contain a password. */
export function parseLimitsUrl(text: string): RedisLocation | Invalid {
  const parsed = parseRedisUrl(text, '[/DB]')
  if (parsed instanceof Invalid) return parsed
  const { path, ...location } = parsed
  if (/^[0-9]{0,4}$/.test(path)) return { ...location, db: Number(path) }
  return new Invalid('must be redis://HOST[:PORT][/DB], where DB is the number of a database')
}
