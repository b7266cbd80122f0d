import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { normalizeNetwork } from '../parts/network.ts'
import { refusal } from '../parts/refusal.ts'
import type { Field } from './field.ts'
import type { Plugins } from './model.ts'
import type { Remarks } from '../parts/remarks.ts'
import { withoutEmpty } from '../parts/values.ts'

type Cors = Exclude<Plugins['cors'], false | undefined>

/** The maximum for limits and quotas. Users write larger numbers to mean "no limit". */
export const COUNT_MAX = 1_000_000_000
const WINDOW_MS_MAX = 31 * 86_400_000
const YEAR_SECONDS = 365 * 86_400

/** Methods that need no preflight, which Tyk allows by default. */
const SIMPLE_METHODS = ['GET', 'POST', 'HEAD']
const SIMPLE_HEADERS = ['Origin', 'Accept', 'Content-Type', 'X-Requested-With']

/** Returns the plugin `cors`. `member` finds a setting by its classic name. */
export function convertCors(member: (name: string) => Field, remarks: Remarks): Plugins {
  const given = member('allowed_origins').texts
  const isAny = given.length === 0 || given.includes('*')
  const origins = given.flatMap(convertOrigins)
  const words = (name: string): readonly string[] =>
    member(name).texts.flatMap((text) => text.trim().split(/[\s,]+/))
  const methods = words('allowed_methods').map((method) => method.toUpperCase())
  const [headers, exposed] = [words('allowed_headers'), words('exposed_headers')]
  const maxAgeSeconds = member('max_age').number
  const cors: Cors = {
    origins: isAny ? ['*'] : origins,
    ...(methods.includes('*') ? {} : { methods: methods.length === 0 ? SIMPLE_METHODS : methods }),
    ...(headers.includes('*')
      ? {}
      : { headers: headers.length === 0 ? SIMPLE_HEADERS : [...headers] }),
    ...(exposed.length === 0 ? {} : { exposed: [...exposed], exposedOnly: true }),
    // Browsers reject credentials with a wildcard origin.
    ...(member('allow_credentials').isOn && !isAny ? { credentials: true } : {}),
    ...(maxAgeSeconds > 0
      ? { maxAge: formatDuration(Math.min(maxAgeSeconds, 86_400) * 1_000) }
      : {}),
  }
  const passes = member('options_passthrough')
  if (passes.isOn) {
    remarks.note(
      `${passes.place}: the gateway now responds to preflight requests, instead of the target`,
    )
  }
  return isAny || origins.length > 0 ? { cors } : {}
}

/** Tyk compares the whole text, with one `*` for anything. Returns none for a text that no browser sends. */
function convertOrigins(text: string): Cors['origins'] {
  if (/^(null|[a-z][a-z\d+.-]*:\/\/[^/\s,]+)$/i.test(text)) return [text]
  if (!text.includes('*')) return []
  return [{ regex: text.toLowerCase().split('*').map(quoteRegex).join('.*') }]
}

/** Returns the plugins for lists of addresses. An empty list allows everyone. */
export function addressLists(
  allowed: Field | null,
  blocked: Field | null,
  remarks: Remarks,
): Plugins {
  const allow = convertNetworks(allowed, remarks)
  const deny = convertNetworks(blocked, remarks)
  // A list without any readable address allows nobody.
  if (allow.length === 0 && (allowed?.texts.length ?? 0) > 0) return REFUSE
  return {
    ...(allow.length === 0 ? {} : { 'ip-allow': { networks: allow } }),
    ...(deny.length === 0 ? {} : { 'ip-deny': { networks: deny } }),
  }
}

/** Refuses every request with 403, before the login. */
export const REFUSE = { 'ip-deny': { networks: ['0.0.0.0/0', '::/0'] } } satisfies Plugins

/** Closes an endpoint whose protection could not be converted. */
export const CLOSED = refusal('a setting of this endpoint') satisfies { reply: object }

function convertNetworks(list: Field | null, remarks: Remarks): string[] {
  return (list?.items ?? []).flatMap(({ place, text }) => {
    const network = normalizeNetwork(text)
    if (network !== null) return network
    remarks.note(`${place}: "${text}" is not a network, and matches no client`)
    return []
  })
}

/** Whether a rate limits anything. */
export function isLimit(rate: number, perSeconds: number): boolean {
  return rate > 0 && perSeconds > 0
}

/** Returns a limit on the requests per number of seconds. */
export function buildLimit(
  name: string,
  rate: number,
  perSeconds: number,
): RateLimitSpec & { limit: number } {
  const windowMs = Math.min(Math.max(1, Math.round(perSeconds * 1_000)), WINDOW_MS_MAX)
  const limit = Math.min(Math.floor(rate), COUNT_MAX)
  // A fractional rate becomes one request in a longer window.
  if (limit >= 1) return { name, limit, window: formatDuration(windowMs) }
  return { name, limit: 1, window: formatDuration(Math.round(windowMs / rate)) }
}

/** The cache settings of an API. */
export type Cache = {
  /** How long responses are stored. 0: there is no cache. */
  readonly seconds: number
  /** Requests share a stored response only if these headers are equal. */
  readonly headers: readonly string[]
  /** The only statuses that are stored. Empty: any. */
  readonly codes: Field
}

/** Returns the cache plugin for responses without caching headers. */
export function cacheFor({ seconds, headers, codes }: Cache): Plugins {
  const statuses = codes.items
    .map(({ number }) => number)
    .filter((code) => code >= 200 && code < 600)
  if (statuses.length === 0 && codes.items.length > 0) return { cache: false }
  const key = headers.map((name) => `{{header.${name.toLowerCase()}}}`)
  const defaultTtl = formatDuration(
    Math.min(Math.max(1, Math.round(seconds)), YEAR_SECONDS) * 1_000,
  )
  return { cache: { defaultTtl, ...withoutEmpty({ key, statuses }) } }
}

/** Returns the limit for all callers of an API together, if it limits anything. */
export function apiLimit(rate: number, perSeconds: number): Plugins {
  const limits = [{ ...buildLimit('api', rate, perSeconds), by: 'api' as const }]
  return isLimit(rate, perSeconds) ? { 'rate-limit': { limits } } : {}
}

/** Reads seconds, or a text such as `1h30m`, `10s` or `500ms`. 0 if there is nothing. */
export function parseSeconds({ number, text: duration }: Field): number {
  const units = { h: 3_600, m: 60, s: 1, ms: 0.001 } as const
  let seconds = number
  for (const [, count, unit] of duration.matchAll(/(\d+(?:\.\d+)?)(ms|h|m|s)/g)) {
    if (unit === 'h' || unit === 'm' || unit === 's' || unit === 'ms')
      seconds += Number(count) * units[unit]
  }
  return seconds
}
