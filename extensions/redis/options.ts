import { parseRedisUrl, type RedisLocation } from './client/url.ts'
import { Invalid, type OptionTable } from '#shared/process/options.ts'

/** Where limits are counted, and how long a request waits for that. */
export type RedisSettings = RedisLocation & { readonly answerMs: number }

const section = 'Rate limits and overload'

/** The options of `raftway gateway start` for limits in Redis. */
export const REDIS_OPTIONS = {
  url: {
    flag: 'redis',
    section,
    type: 'text',
    parse: parseLimitsUrl,
    description:
      'redis://[USER:PASSWORD@]HOST[:PORT][,HOST…][/DB] (rediss:// for TLS) of a Redis or Valkey server, a cluster or Sentinels, for exact limits of scope cluster; prefer RAFTWAY_REDIS, which does not show in process lists',
  },
  answerMs: {
    flag: 'redis-answer',
    section,
    type: 'duration',
    default: 100,
    min: 1,
    max: 10_000,
    description: 'how long a request waits for Redis; then onFailure of the limit decides',
  },
} as const satisfies OptionTable

declare module '#gateway/process/options.ts' {
  interface GatewayOptionTables {
    redis: typeof REDIS_OPTIONS
  }
}

/** Parses the URL of `--redis`, whose path is the number of a database. The message omits the URL, which may contain a password. */
export function parseLimitsUrl(text: string): RedisLocation | Invalid {
  const parsed = parseRedisUrl(text, '[/DB]')
  if (parsed instanceof Invalid) return parsed
  const { path, ...location } = parsed
  if (/^[0-9]{0,4}$/.test(path)) return { ...location, db: Number(path) }
  return new Invalid('must be redis://HOST[:PORT][/DB], where DB is the number of a database')
}
