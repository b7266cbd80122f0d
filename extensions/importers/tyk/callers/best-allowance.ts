import type { ConsumerSpec } from '../../../../shared/definitions/consumers/consumer.ts'
import { allowedName } from '../../parts/names.ts'
import { COUNT_MAX } from '../common-plugins.ts'
import { allowanceOf, rateOf, type MadeApis } from './plans.ts'
import { idOf, type Policy } from './policies.ts'

type Allowance = Pick<ConsumerSpec, 'limits' | 'quotas'>

/**
 * Returns the overrides that a key with several policies needs in addition to their Plans. For each API, Tyk uses the highest rate and
 * the highest quota among the policies that list it. In Raftway, the Plan with the highest priority would apply everywhere.
 */
export function bestAllowance(policies: readonly Policy[], made: MadeApis): Allowance {
  const isWhole = ({ field }: Policy): boolean => field.at('partitions').isEmpty
  if (policies.length < 2 || !policies.every(isWhole)) return {}
  const of = ({ field }: Policy): Allowance =>
    allowanceOf(field, { callerClaim: null, isRanked: false }, made)
  const rates = winnersOf(policies, made, ({ field }) => rateOf(field))
  const quotas = winnersOf(policies, made, ({ field }) => {
    const most = field.at('quota_max').number
    return most < 0 ? Infinity : most
  })
  const placed = <T extends object>(each: T, [policy, apis]: Winner): T => ({
    ...each,
    name: allowedName(`of-${policy.plan}`),
    only: apis.map((api) => ({ api })),
  })
  // The first item of each list disables those of the Plans.
  const limits = [
    { name: 'rate', unlimited: true as const },
    ...rates.flatMap((winner) => (of(winner[0]).limits ?? []).map((each) => placed(each, winner))),
  ]
  const counted = [
    { name: 'quota', limit: COUNT_MAX, period: 'day' as const },
    ...quotas.flatMap((winner) => (of(winner[0]).quotas ?? []).map((each) => placed(each, winner))),
  ]
  const hasQuotas = policies.some((policy) => of(policy).quotas !== undefined)
  return { ...(rates.length > 1 && { limits }), ...(hasQuotas && { quotas: counted }) }
}

/** A policy, and the names of the APIs where it applies. */
type Winner = readonly [policy: Policy, apis: readonly string[]]

function winnersOf(
  policies: readonly Policy[],
  { apis }: MadeApis,
  rankOf: (policy: Policy) => number,
): readonly Winner[] {
  const bestFirst = policies.toSorted((a, b) => Math.sign(rankOf(b) - rankOf(a)) || 0)
  const byPolicy = Map.groupBy(apis, ({ id }) =>
    bestFirst.find(({ field }) =>
      field.at('access_rights').members.some(([key, right]) => idOf(key, right) === id),
    ),
  )
  return [...byPolicy].flatMap(([policy, own]): readonly Winner[] =>
    policy === undefined ? [] : [[policy, own.map(({ definition }) => definition.name)]],
  )
}
