// Counts requests and usage across workers and gateways. For plugins that limit.

// Counters
export type { CounterMemory } from '#gateway/callers/limits/counter-memory.ts'
export { Counters, PAGE_FULL } from '#gateway/callers/limits/counters.ts'
export type { StoreCharge } from '#gateway/callers/limits/limit-store.ts'
export type { Rule } from '#gateway/callers/limits/rules.ts'
export { StoreKey } from '#gateway/callers/limits/store-key.ts'
export { KeyHash } from '#shared/callers/key-hash.ts'
export { isClientChosen } from '#shared/client-chosen-keys.ts'
export { FairShares } from '#shared/fair-shares.ts'
export { KeptList } from '#shared/process/kept-list.ts'
export { CountSum, type Counted } from '#shared/protocols/count-sum.ts'

// Limits and quotas
export { findCharged, type CalledModel } from '#gateway/request/context.ts'
export type { PluginSet } from '#shared/plugins/schema.ts'
export type { QuotaOwner } from '#gateway/callers/quotas/usage-book.ts'
export { countByGroups, hashGroup } from '#gateway/request/limits/client-groups.ts'
export { networkText, type CompiledLimit } from '#gateway/request/limits/compiled-limit.ts'
export { placeOf } from '#gateway/request/limits/limit-namespace.ts'
export { fitsModel, fitsUnit, isFor } from '#gateway/request/limits/limit-scope.ts'
export { MergedLimits } from '#gateway/request/limits/merged-limits.ts'
export { rateLimit } from '#gateway/request/limits/rate-limit.ts'
export { countsQueryCost, countsTokens, isForModels } from '#shared/callers/model-counts.ts'
export { sharedName } from '#shared/callers/quota-count.ts'
export type { QuotaSpec } from '#shared/definitions/consumers/quota.ts'
export { ifEnforced, isEnforced } from '#shared/plugins/enforce.ts'
