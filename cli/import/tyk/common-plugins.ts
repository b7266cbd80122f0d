import { isNetwork } from '../../../shared/addresses/networks.ts'
import type { RateLimitSpec } from '../../../shared/definitions/consumers/rate-limit.ts'
import type { Field } from './field.ts'
import type { Plugins } from './model.ts'

type Cors = Exclude<Plugins['cors'], false | undefined>

/** What browsers may send without asking, which Tyk allows if a definition says nothing. */
const SIMPLE_METHODS = ['GET', 'POST', 'HEAD']
const SIMPLE_HEADERS = ['Origin', 'Accept', 'Content-Type', 'X-Requested-With']

/** Returns the plugin `cors`. `member` finds a setting by its classic name. */
export function corsOf(member: (name: string) => Field): Plugins {
  const given = member('allowed_origins').texts
  const isAny = given.length === 0 || given.includes('*')
  const methods = member('allowed_methods').texts.map((method) => method.toUpperCase())
  const headers = member('allowed_headers').texts
  const exposed = member('exposed_headers').texts
  const maxAgeSeconds = member('max_age').number
  const cors: Cors = {
    origins: isAny ? ['*'] : [...given],
    methods: methods.length === 0 ? SIMPLE_METHODS : methods,
    ...(headers.includes('*')
      ? {}
      : { headers: headers.length === 0 ? SIMPLE_HEADERS : [...headers] }),
    ...(exposed.length === 0 ? {} : { exposed: [...exposed] }),
    // Browsers accept no credentials for any origin.
    ...(member('allow_credentials').isOn && !isAny ? { credentials: true } : {}),
    ...(maxAgeSeconds > 0 ? { maxAgeSeconds: Math.min(maxAgeSeconds, 86_400) } : {}),
  }
  return { cors }
}

/** Returns the plugins for lists of addresses. An empty list lets everybody pass. */
export function addressLists(allowed: Field | null, blocked: Field | null): Plugins {
  const allow = networksOf(allowed)
  const deny = networksOf(blocked)
  return {
    ...(allow.length === 0 ? {} : { 'ip-allow': { networks: allow } }),
    ...(deny.length === 0 ? {} : { 'ip-deny': { networks: deny } }),
  }
}

function networksOf(list: Field | null): string[] {
  return (list?.texts ?? []).map((text) => text.trim()).filter(isNetwork)
}

/** Whether a rate limits anything. */
export function isLimit(rate: number, perSeconds: number): boolean {
  return rate > 0 && perSeconds > 0
}

/** Returns a limit on the requests in some seconds. */
export function limitOf(
  name: string,
  rate: number,
  perSeconds: number,
): RateLimitSpec & { limit: number; windowMs: number } {
  const windowMs = Math.max(1, Math.round(perSeconds * 1_000))
  const limit = Math.floor(rate)
  // A part of a request in a second is a whole one in more seconds.
  if (limit >= 1) return { name, limit, windowMs }
  return { name, limit: 1, windowMs: Math.round(windowMs / rate) }
}

/** Returns the plugin for a cache that stores responses without any word about it. */
export function cacheFor(seconds: number): Plugins {
  return { cache: { defaultSeconds: Math.max(1, Math.round(seconds)) } }
}

/** Reads `1h30m`, `10s`, or `500ms`. 0 if there is nothing. */
export function secondsOf(duration: string): number {
  const units = { h: 3_600, m: 60, s: 1, ms: 0.001 } as const
  let seconds = 0
  for (const [, count, unit] of duration.matchAll(/(\d+(?:\.\d+)?)(ms|h|m|s)/g)) {
    if (unit === 'h' || unit === 'm' || unit === 's' || unit === 'ms')
      seconds += Number(count) * units[unit]
  }
  return seconds
}
