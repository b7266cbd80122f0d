// @internal For built-in plugins. It may change in any release.
// Counts requests and usage across workers and gateways. For plugins that limit.

// Rate limits
export { rateLimit } from '#gateway/request/limits/rate-limit.ts'
export { rateLimitReader, type LimitUsage } from './counters/read-rate-limits.ts'
export { AddressThrottle } from './counters/address-throttle.ts'
export { claimOnce } from './counters/claim-once.ts'
export { ifEnforced, isEnforced } from '#shared/registry/enforce.ts'
export { LIMIT_WINDOW_MS_MAX } from '#shared/base/bounds.ts'

// Quotas
export { compileQuotas, Quota } from './counters/quotas.ts'

// Amounts with fractions
export { formatAmount, fromParts, toParts } from '#shared/schemas/model-counts.ts'

// Limits for models
export type { CalledModel } from '#gateway/request/context.ts'
export { MODEL_NAME_CHARS_MAX } from '#shared/base/bounds.ts'

// Counters in shared memory
export { Counters } from '#gateway/callers/limits/counters.ts'
export type { CounterMemory } from '#gateway/callers/limits/counter-memory.ts'
export type { CounterRule } from '#gateway/callers/limits/rules.ts'
export { KeyHash } from '#gateway/callers/limits/key-hash.ts'
export { isClientChosen } from '#shared/callers/client-chosen-keys.ts'

// Counts that gateways exchange
export { CountSum, type SharedCount } from '#shared/protocols/count-sum.ts'
