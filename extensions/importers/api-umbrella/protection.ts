import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { allowedName } from '../parts/names.ts'
import { convertLimits } from './limits.ts'
import type { Settings } from './settings.ts'

/** The checks that may reject a request. Times are milliseconds since 1970. */
export type Protection = {
  readonly needsKey: boolean
  /** Keys created from this time on need a verified address. -Infinity: all of them. Infinity: none. */
  readonly verifiedFromMs: number
  /** Keys created from this time on need https. -Infinity: every request. Infinity: none. */
  readonly httpsFromMs: number
  /** Whether requests without TLS are sent to https. */
  readonly redirects: boolean
  readonly roles: readonly string[]
  /** Null: any address. */
  readonly networks: readonly string[] | null
  readonly referers: readonly string[] | null
  readonly limits: readonly RateLimitSpec[]
}

/** Reads the protection from settings with everything that they inherit. */
export function readProtection(settings: Settings, frontendHost: string): Protection {
  const httpsFromMs = httpsFrom(settings)
  return {
    needsKey: settings.disable_api_key !== true,
    verifiedFromMs: verifiedFrom(settings),
    httpsFromMs,
    redirects: settings.redirect_https === true,
    roles: (settings.required_roles ?? []).map(roleName),
    networks: settings.allowed_ips?.length ? settings.allowed_ips : null,
    referers: settings.allowed_referers?.length ? settings.allowed_referers : null,
    limits: settings.rate_limit_mode === 'unlimited' ? [] : ownLimits(settings, frontendHost),
  }
}

function httpsFrom(settings: Settings): number {
  if (settings.redirect_https === true) return -Infinity
  if (settings.require_https === 'optional') return Infinity
  const isTransition = settings.require_https?.startsWith('transition') === true
  return isTransition ? parseMoment(settings.require_https_transition_start_at) : -Infinity
}

function verifiedFrom(settings: Settings): number {
  const level = settings.api_key_verification_level ?? 'none'
  if (level === 'none') return Infinity
  if (level !== 'transition_email') return -Infinity
  return parseMoment(settings.api_key_verification_transition_start_at)
}

/** A transition without a time counts as complete. */
function parseMoment(text: string | null | undefined): number {
  const ms = Date.parse(text ?? '')
  return Number.isNaN(ms) ? -Infinity : ms
}

function ownLimits(settings: Settings, frontendHost: string): readonly RateLimitSpec[] {
  const bucket = allowedName(settings.rate_limit_bucket_name ?? frontendHost) || 'all-hosts'
  return convertLimits(settings.rate_limits ?? []).map((limit) => ({
    ...limit,
    bucket,
    ...(limit.by === undefined && settings.anonymous_rate_limit_behavior === 'ip_only'
      ? { absent: 'skip' as const }
      : {}),
    ...(limit.by === 'ip' && settings.authenticated_rate_limit_behavior === 'api_key_only'
      ? { authenticated: 'skip' as const }
      : {}),
  }))
}

/** Raftway role names allow no spaces and few symbols. Other characters are encoded, so that distinct roles stay distinct. */
export function roleName(role: string): string {
  const text = role.replaceAll(/[^A-Za-z0-9._:/-]|^[^A-Za-z0-9]|[^A-Za-z0-9]$/g, (sign) =>
    Array.from(Buffer.from(sign), (byte) => `:${byte.toString(16).padStart(2, '0')}`).join(''),
  )
  return text.startsWith(':') ? `x${text}` : text
}

/**
 * Returns a protection that rejects whatever either one rejects. Null: no plugin can express it, because both have address lists or
 * referer lists.
 */
export function combineProtections(a: Protection, b: Protection): Protection | null {
  const networks = bothLists(a.networks, b.networks)
  const referers = bothLists(a.referers, b.referers)
  if (networks === undefined || referers === undefined) return null
  return {
    needsKey: a.needsKey || b.needsKey,
    verifiedFromMs: Math.min(a.verifiedFromMs, b.verifiedFromMs),
    httpsFromMs: Math.min(a.httpsFromMs, b.httpsFromMs),
    redirects: a.httpsFromMs === -Infinity ? a.redirects : b.redirects,
    roles: [...new Set([...a.roles, ...b.roles])],
    networks,
    referers,
    limits: bothLimits(a.limits, b.limits),
  }
}

type List = readonly string[] | null

function bothLists(a: List, b: List): List | undefined {
  if (a === null || b === null) return a ?? b
  return new Set(a).symmetricDifference(new Set(b)).size === 0 ? a : undefined
}

function bothLimits(
  a: readonly RateLimitSpec[],
  b: readonly RateLimitSpec[],
): readonly RateLimitSpec[] {
  const others = new Map(b.map((limit) => [limit.name, limit]))
  const shared = a.map((limit) => {
    const other = others.get(limit.name)
    others.delete(limit.name)
    if (other === undefined) return limit
    const { absent, authenticated, ...lower } =
      (other.limit ?? 0) < (limit.limit ?? 0) ? other : limit
    return {
      ...lower,
      ...(absent !== undefined && limit.absent === other.absent ? { absent } : {}),
      ...(authenticated !== undefined && limit.authenticated === other.authenticated
        ? { authenticated }
        : {}),
    }
  })
  return [...shared, ...others.values()]
}

/** Whether `strict` refuses everything that `other` refuses. */
export function covers(strict: Protection, other: Protection): boolean {
  const both = combineProtections(strict, other)
  return both !== null && serializeProtection(both) === serializeProtection(strict)
}

/** Redirects also block requests. The limit shown to clients, and its scope, are not protection. */
function serializeProtection({ limits, roles, ...others }: Protection): string {
  const counted = limits.map(({ name, limit, absent, authenticated }) =>
    JSON.stringify([name, limit, absent, authenticated]),
  )
  return JSON.stringify([
    others.needsKey,
    others.networks,
    others.referers,
    String(others.httpsFromMs),
    String(others.verifiedFromMs),
    [...roles].sort(),
    counted.sort(),
  ])
}
