import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { Names } from '../parts/names.ts'
import type { KongConfig } from './read/entities.ts'
import { textAt, type Fields } from './read/fields.ts'

const SECOND_MS = 1_000
const DAY_MS = 86_400_000

/** The longest window is a month of 31 days. A year needs a quota. */
const PERIODS_MS = {
  second: SECOND_MS,
  minute: 60 * SECOND_MS,
  hour: 3_600 * SECOND_MS,
  day: DAY_MS,
  month: 31 * DAY_MS,
} as const

type KongLimits = {
  readonly limits: readonly RateLimitSpec[]
  readonly quotas: readonly QuotaSpec[]
  /** The remaining allowance is hidden from clients. */
  readonly isHidden: boolean
}

/** Whether a plugin limits how often clients may call. */
export function isLimiter(name: string): boolean {
  return name === 'rate-limiting' || name === 'rate-limiting-advanced'
}

/**
 * Names the bucket of each rate-limiting plugin, by its location. Kong has one counter per plugin across all its paths. Without a
 * bucket, each route would count separately.
 */
export function nameBuckets({ plugins }: KongConfig): ReadonlyMap<string, string> {
  const names = new Names()
  const all = names.allocate('all', '')
  const limiters = plugins.filter(({ name }) => isLimiter(name))
  return new Map(
    limiters.map(({ place, route, service }) => {
      const owner = route ?? service
      return [place, owner === null ? all : names.allocate(textAt(owner.value, 'name'), 'route')]
    }),
  )
}

/** Reads the options of a plugin that limits requests. */
export function convertLimits(
  plugin: string,
  config: Fields,
  given: { readonly bucket: string | undefined; readonly onChanged: (text: string) => void },
): KongLimits {
  const { bucket, onChanged } = given
  const isAdvanced = plugin !== 'rate-limiting'
  const policy = config.text(isAdvanced ? 'strategy' : 'policy') ?? 'local'
  const rest = {
    ...convertKey(config, onChanged),
    ...(bucket !== undefined && { bucket }),
    ...(policy !== 'local' && { scope: 'cluster' as const }),
    ...(config.flag('fault_tolerant') === false && { onFailure: 'closed' as const }),
  }
  const limits = (isAdvanced ? convertWindows(config) : convertPeriods(config)).map((limit) => ({
    ...limit,
    ...rest,
  }))
  config.ignore('sync_rate', 'redis', 'error_code', 'error_message')
  config.ignore(...config.names.filter((name) => isAdvanced || name.startsWith('redis_')))
  const year = config.number('year')
  const quotas = year === undefined ? [] : [{ name: 'year', limit: year, period: 'year' as const }]
  return { limits, quotas, isHidden: config.flag('hide_client_headers') === true }
}

function convertPeriods(config: Fields): readonly RateLimitSpec[] {
  return Object.entries(PERIODS_MS).flatMap(([name, windowMs]): RateLimitSpec[] => {
    const limit = config.number(name)
    if (limit === undefined) return []
    return [
      {
        name,
        limit: Math.ceil(limit),
        window: formatDuration(windowMs),
        algorithm: 'fixed-window',
      },
    ]
  })
}

function convertWindows(config: Fields): readonly RateLimitSpec[] {
  const windows = config.texts('window_size').map(Number)
  const isFixed = config.text('window_type') === 'fixed'
  return config.texts('limit').flatMap((limit, at): RateLimitSpec[] => {
    const seconds = windows[at]
    if (seconds === undefined) return []
    const spec = {
      name: `per-${seconds}-s`,
      limit: Number(limit),
      window: formatDuration(seconds * SECOND_MS),
    }
    return [isFixed ? { ...spec, algorithm: 'fixed-window' } : spec]
  })
}

/** Kong counts by consumer, and callers without one by address. So do we. */
function convertKey(config: Fields, onChanged: (text: string) => void): Pick<RateLimitSpec, 'by'> {
  const by = config.text('limit_by') ?? config.text('identifier') ?? 'consumer'
  const header = config.text('header_name')
  config.ignore('path')
  switch (by) {
    case 'consumer':
      return {}
    case 'credential':
      return { by: 'key' }
    case 'service':
      return { by: 'api' }
    case 'header':
      return header === undefined ? { by: 'ip' } : { by: { header } }
    case 'ip':
      return { by: 'ip' }
    default:
      onChanged(`requests are counted by the address of the client, not by ${by}`)
      return { by: 'ip' }
  }
}
