import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { parseDuration, describeDuration } from '#shared/text/duration.ts'
import { formatExact } from '../components/format.ts'

type LimitSummary = Partial<
  Pick<RateLimitSpec, 'limit' | 'count' | 'window'> & Pick<QuotaSpec, 'period' | 'every'>
>

/** `600 per minute`, `10,000 tokens per month`, `200 USD per month`, `5 at a time` */
export function limitText(summary: LimitSummary, currency: string): string {
  const { limit, count, window, every = window, period } = summary
  if (limit === undefined) return 'unlimited'
  const amount = amountText(limit, count, currency)
  if (period !== undefined)
    return period === 'forever' ? `${amount} in total` : `${amount} per ${period}`
  if (typeof every !== 'string') return `${amount} at a time`
  return `${amount} per ${windowText(every)}`
}

/** What follows "per": `minute`, `10 seconds`. A form may still hold an invalid duration. */
export function windowText(duration: string): string {
  return parseDuration(duration) === null ? duration : describeDuration(duration).replace(/^1 /, '')
}

/** `600`, `10,000 tokens`, `0.5 USD` */
export function amountText(amount: number, count: LimitSummary['count'], currency: string): string {
  if (count === undefined || count === 'requests') return formatExact(amount)
  return `${formatExact(amount)} ${count === 'cost' ? currency : count.replace('-', ' ')}`
}
