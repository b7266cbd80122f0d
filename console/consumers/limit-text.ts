import type { QuotaSpec } from '#shared/definitions/consumers/quota.ts'
import type { RateLimitSpec } from '#shared/definitions/consumers/rate-limit.ts'
import { windowText } from '../components/durations.ts'
import { formatExact } from '../components/format.ts'

type LimitSummary = Partial<
  Pick<RateLimitSpec, 'limit' | 'count' | 'windowMs'> & Pick<QuotaSpec, 'period' | 'everyMs'>
>

/** `600 per minute`, `10,000 tokens per month`, `5 at a time` */
export function limitText({
  limit,
  count = 'requests',
  windowMs,
  everyMs = windowMs,
  period,
}: LimitSummary): string {
  if (limit === undefined) return 'unlimited'
  const unit = count === 'requests' ? '' : ` ${count.replace('-', ' ')}`
  const amount = count === 'cost' ? `a cost of ${formatExact(limit)}` : formatExact(limit) + unit
  if (period !== undefined)
    return period === 'forever' ? `${amount} in total` : `${amount} per ${period}`
  if (everyMs === undefined) return `${amount} at a time`
  return `${amount} per ${windowText(everyMs)}`
}
