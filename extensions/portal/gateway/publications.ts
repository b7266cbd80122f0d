// What a portal publishes, and which of it a Plan allows.
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { isUsableBy } from '#shared/definitions/ownership.ts'
import type { PublicationSpec } from '../publication.ts'
import { showsPublication } from '../settings.ts'
import type { Site } from './page.ts'
import { service } from './service.ts'

/** An entry of the catalog. */
export type Publication = { readonly name: string; readonly spec: PublicationSpec }

/** The Publications that a portal shows, by title. */
export function listPublications(site: Site): readonly Publication[] {
  return [...site.services.service(service).publications.values()]
    .filter((each) => showsPublication(site, each))
    .toSorted((a, b) => a.spec.title.localeCompare(b.spec.title, 'en'))
}

/** Undefined: the Plan does not exist, the team may not use it, or the group of this gateway does not receive it. */
export function findPlan({ services, team }: Site, name: string): PlanSpec | undefined {
  const plan = services.service(service).plans.get(name)
  return plan !== undefined && isUsableBy(plan, team) ? plan.spec : undefined
}

/** The rules with which a Plan allows calls to an API. Null: the Plan is unknown. */
export function findRules(site: Site, name: string, api: string): readonly AccessRule[] | null {
  const plan = findPlan(site, name)
  return plan === undefined ? null : (plan.access?.filter((rule) => rule.api === api) ?? [{ api }])
}

/** The rules of a developer's Plans for an API. A Plan that this gateway does not have may allow all of it. */
export function mergeRules(
  site: Site,
  plans: readonly string[],
  api: string,
): readonly AccessRule[] {
  return plans.flatMap((name) => findRules(site, name, api) ?? [{ api }])
}
