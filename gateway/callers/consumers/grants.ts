import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { mergeEntitlements, type OwnedPlan } from '#shared/callers/entitlements.ts'

/** The combined entitlements of a client's Consumer and Plans. */
export type Entitlements = {
  readonly roles: ReadonlySet<string>
  /** Names of its Plans that exist. */
  readonly plans: ReadonlySet<string>
  /** The highest priority of the Plans. 0 without Plans. */
  readonly priority: number
  /** Access rules by API. Null: full access. */
  readonly access: ReadonlyMap<string, readonly AccessRule[]> | null
  /** Limits by name. The Consumer's own limit wins, then that of the Plan with the highest priority. */
  readonly limits: ReadonlyMap<string, RateLimitSpec>
  /** These limits replace all limits of routes. */
  readonly replacesLimits: boolean
  readonly quotas: readonly QuotaSpec[]
}

/** The source of a client's entitlements: its Consumer and the names of its Plans. The result is cached. */
export class Grants {
  readonly spec: GrantingSpec
  /** The team of the Consumer. It has only those of its Plans that this team may use. */
  readonly team: string
  readonly #plans: readonly string[]
  readonly #granting: readonly string[] | undefined
  #entitlements: Entitlements | null = null
  #entitledBy: ReadonlyMap<string, OwnedPlan> | null = null

  /** `plans` replaces the Plans of the definition. With `granting`, only those Plans grant access and roles. */
  constructor(
    spec: GrantingSpec,
    team = DEFAULT_TEAM,
    plans: readonly string[] = spec.plans ?? [],
    granting?: readonly string[],
  ) {
    this.#granting = granting
    this.spec = spec
    this.team = team
    this.#plans = plans
  }

  /** Returns the same grants with more Plans. */
  with(plans: readonly string[], granting?: readonly string[]): Grants {
    return new Grants(this.spec, this.team, [...new Set([...this.#plans, ...plans])], granting)
  }

  /** Returns the entitlements for the current Plans. */
  entitlements(plans: ReadonlyMap<string, OwnedPlan>): Entitlements {
    if (this.#entitlements === null || this.#entitledBy !== plans) {
      const all = compileEntitlements(this, this.#plans, plans)
      const { access, roles } = this.#granting
        ? compileEntitlements(this, this.#granting, plans)
        : all
      this.#entitlements = { ...all, access, roles }
      this.#entitledBy = plans
    }
    return this.#entitlements
  }
}

type GrantingSpec = Omit<ConsumerSpec, 'credentials'>

/** Converts the result of `mergeEntitlements` into the form that requests use. */
function compileEntitlements(
  { spec, team }: Grants,
  planNames: readonly string[],
  plans: ReadonlyMap<string, OwnedPlan>,
): Entitlements {
  const entitled = mergeEntitlements({ ...spec, team }, plans, planNames)
  return {
    roles: new Set(entitled.roles.map(({ role }) => role)),
    plans: new Set(entitled.plans.flatMap(({ name, plan }) => (plan === null ? [] : name))),
    priority: entitled.plans.find(({ plan }) => plan !== null)?.plan?.priority ?? 0,
    limits: new Map(entitled.limits.map(({ limit }) => [limit.name, limit])),
    replacesLimits: entitled.replacesLimits,
    quotas: entitled.quotas.map(({ quota }) => quota),
    access:
      entitled.access &&
      Map.groupBy(
        entitled.access.map(({ rule }) => rule),
        ({ api }) => api,
      ),
  }
}

/** A route, as access rules reference it. */
type RouteRef = { readonly api: string; readonly path: string }

/** Whether a client may send a request with this method to a route. */
export function mayCall({ access }: Entitlements, route: RouteRef, method: string): boolean {
  if (access === null) return true
  const rules = access.get(route.api)
  return rules !== undefined && isAmong(rules, route, method)
}

/**
 * Whether a request that passes at `chosen` might be refused at `other`. Either the access rules refuse it there, or a
 * limit or quota applies only to `other`.
 */
export function isStricterFor(
  entitlements: Entitlements,
  { other, chosen }: { readonly other: RouteRef; readonly chosen: RouteRef },
  method: string,
): boolean {
  if (!mayCall(entitlements, other, method)) return true
  const isOnlyForOther = ({ only }: { readonly only?: readonly AccessRule[] | undefined }) =>
    only !== undefined && isAmong(only, other, method) && !isAmong(only, chosen, method)
  const { limits, quotas } = entitlements
  return limits.values().some(isOnlyForOther) || quotas.some(isOnlyForOther)
}

/** Whether one of the rules matches a route and a method. */
export function isAmong(rules: readonly AccessRule[], route: RouteRef, method: string): boolean {
  return rules.some(
    ({ api, routes, methods }) =>
      api === route.api &&
      (routes === undefined || routes.includes(route.path)) &&
      (methods === undefined || methods.includes(method)),
  )
}
