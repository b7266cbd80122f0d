import type { ConsumerSpec } from '../definitions/consumers/consumer.ts'
import type { AccessRule } from '../schemas/access-rule.ts'
import type { PlanSpec } from '../definitions/consumers/plan.ts'
import type { QuotaSpec } from '../schemas/quota.ts'
import type { RateLimitSpec } from '../schemas/rate-limit.ts'
import { isUsableBy, teamOf, type Ownership } from '../definitions/ownership.ts'

/** Where an entitlement comes from: the Consumer itself, or one of its Plans. */
export type Source =
  | { readonly type: 'consumer' }
  | { readonly type: 'plan'; readonly name: string }

/** Everything a Consumer may do, merged from itself and its Plans, with the source of each part. */
export type MergedEntitlements = {
  /** By priority, then by name. `plan` is null if the Plan does not exist, or is not shared; it then grants nothing. */
  readonly plans: readonly { readonly name: string; readonly plan: PlanSpec | null }[]
  readonly roles: readonly { readonly role: string; readonly from: Source }[]
  /** One per name. */
  readonly limits: readonly { readonly limit: RateLimitSpec; readonly from: Source }[]
  /** If true, these limits replace all limits of routes, whatever their names. */
  readonly replacesLimits: boolean
  readonly quotas: readonly { readonly quota: QuotaSpec; readonly from: Source }[]
  /** Null: every API is allowed. */
  readonly access: readonly { readonly rule: AccessRule; readonly from: Source }[] | null
}

/** The fields of a Consumer that matter here. Null for a caller who has Plans but is not a Consumer. */
type OwnEntitlements =
  | (Pick<ConsumerSpec, 'roles' | 'limits' | 'replaceLimits' | 'quotas' | 'plans'> & Ownership)
  | null

/** The spec of a Plan, with its `team` and `sharedWith`. */
export type OwnedPlan = PlanSpec & Ownership

/** Returns what `mergeEntitlements` needs of a Plan. */
export function toOwnedPlan({
  team,
  sharedWith,
  spec,
}: Ownership & { readonly spec: PlanSpec }): OwnedPlan {
  return (team ?? sharedWith) === undefined ? spec : { ...spec, team, sharedWith }
}

/**
 * Merges a Consumer's own entitlements with those of its Plans. Roles and access rules are combined. If several limits or quotas share
 * a name, the Consumer's wins, then that of the Plan with the highest priority, then the first by name. If none of a caller's Plans
 * exist, it may not call anything.
 */
export function mergeEntitlements(
  consumer: OwnEntitlements,
  plans: ReadonlyMap<string, OwnedPlan>,
  planNames: readonly string[] = consumer?.plans ?? [],
): MergedEntitlements {
  const findPlan = (name: string): PlanSpec | null => {
    const plan = plans.get(name)
    // A Plan that a plugin assigns is a reference of its API, and is checked there.
    const isOwn = consumer?.plans?.includes(name) === true
    return plan === undefined || (isOwn && !isUsableBy(plan, teamOf(consumer))) ? null : plan
  }
  const ordered = planNames
    .map((name) => ({ name, plan: findPlan(name) }))
    .toSorted(
      (a, b) => (b.plan?.priority ?? 0) - (a.plan?.priority ?? 0) || (a.name < b.name ? -1 : 1),
    )
  const roles = new Map<string, MergedEntitlements['roles'][number]>()
  const limits = new Map<string, MergedEntitlements['limits'][number]>()
  const quotas = new Map<string, MergedEntitlements['quotas'][number]>()
  const access: { rule: AccessRule; from: Source }[] = []
  let isFree = ordered.length === 0
  let replacesLimits = false
  const add = (given: Omit<PlanSpec, 'access'>, from: Source): void => {
    replacesLimits ||= given.replaceLimits === true
    for (const role of given.roles ?? []) if (!roles.has(role)) roles.set(role, { role, from })
    for (const limit of given.limits ?? [])
      if (!limits.has(limit.name)) limits.set(limit.name, { limit, from })
    for (const quota of given.quotas ?? [])
      if (!quotas.has(quota.name)) quotas.set(quota.name, { quota, from })
  }
  if (consumer !== null) add(consumer, { type: 'consumer' })
  for (const { name, plan } of ordered) {
    if (plan === null) continue
    const from = { type: 'plan', name } as const
    add(plan, from)
    if (plan.access === undefined) isFree = true
    for (const rule of plan.access ?? []) access.push({ rule, from })
  }
  return {
    plans: ordered,
    roles: [...roles.values()],
    limits: [...limits.values()],
    replacesLimits,
    quotas: [...quotas.values()],
    access: isFree ? null : access,
  }
}
