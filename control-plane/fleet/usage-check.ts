import {
  credentialNames,
  quotasGivenBy,
  readCounted,
  sharedName,
} from '#shared/callers/quota-count.ts'
import { calendarStart, periodEnd } from '#shared/callers/quota-period.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UsageCount } from '#shared/protocols/usage-protocol.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import type { GroupScopes } from './group-scopes.ts'

type Consumer = Extract<DefinitionInput, { kind: 'Consumer' }>

/**
 * Whether a gateway of this group can have produced a count. The Consumer and the quota must be within the group's scope, and the count
 * must have the name and the period that this quota gives it. The period may have ended, so a late report counts in its own period.
 */
export function isPossibleCount(scopes: GroupScopes, group: string, count: UsageCount): boolean {
  const [name, api] = readCounted(count.quota).quota.split('@')
  for (const consumer of scopes.listVersions(group, 'Consumer', count.consumer)) {
    if (consumer.kind !== 'Consumer') continue
    const counted = api === undefined ? name : `${name}@${api}`
    const fits = (quota: QuotaSpec): boolean =>
      quota.name === name &&
      hasPeriod(count, quota) &&
      namesOfCounts(counted ?? '', quota, consumer).includes(count.quota)
    const own =
      api === undefined ? consumer.spec.quotas?.find((each) => each.name === name) : undefined
    // The Consumer's own quota replaces those of its Plans.
    if (own !== undefined && fits(own)) return true
    if (own !== undefined) continue
    for (const source of listQuotaSources(scopes, group, consumer, api))
      if (quotasGivenBy(source).some(fits)) return true
  }
  return false
}

/** The definitions that may give a Consumer a quota: those of a route if `api` is given, and otherwise Plans. */
function* listQuotaSources(
  scopes: GroupScopes,
  group: string,
  { spec }: Consumer,
  api: string | undefined,
): Generator<DefinitionInput> {
  if (api === undefined) {
    for (const plan of spec.plans ?? []) yield* scopes.listVersions(group, 'Plan', plan)
    for (const plan of scopes.assignablePlans(group))
      yield* scopes.listVersions(group, 'Plan', plan)
  } else if (scopes.includes(group, 'Api', api)) {
    yield* scopes.listVersions(group, 'Api', api)
    yield* scopes.listVersions(group, 'Defaults', 'default')
  }
}

function namesOfCounts(counted: string, quota: QuotaSpec, consumer: Consumer): string[] {
  const { name, spec } = consumer
  if (quota.by !== 'key') return [sharedName(counted, quota, consumer)]
  // A service that authenticates for the gateway may identify the Consumer by its name.
  return [...credentialNames(spec), name].map((credential) => `${counted}/${credential}`)
}

function hasPeriod({ startMs, periodMs }: UsageCount, quota: QuotaSpec): boolean {
  if (startMs === null) return periodMs === toMilliseconds(quota.every)
  const lengthMs = Math.min(periodEnd(quota, startMs) - startMs, Number.MAX_SAFE_INTEGER)
  return calendarStart(quota, startMs) === startMs && periodMs === lengthMs
}
