import type { QuotaSpec } from '../schemas/quota.ts'
import type { RateLimitSpec } from '../schemas/rate-limit.ts'
import { listPluginRules } from '../registry/sections.ts'

/** Returns the rate limits in the options of a set of plugins, whether they are enforced or not. */
export function listRateLimits(plugins: object | null | undefined): readonly RateLimitSpec[] {
  return listPluginRules(plugins).flatMap(
    ({ rules, options }) => rules.limits?.(options).rateLimits ?? [],
  )
}

/** Like `listRateLimits`, for quotas. */
export function listQuotas(plugins: object | null | undefined): readonly QuotaSpec[] {
  return listPluginRules(plugins).flatMap(
    ({ rules, options }) => rules.limits?.(options).quotas ?? [],
  )
}

/** Whether the requests of a route with these plugins count against no limit or quota. */
export function isExemptFromLimits(plugins: object | null | undefined): boolean {
  return listPluginRules(plugins).some(({ rules, options }) => rules.limits?.(options).isExempt)
}
