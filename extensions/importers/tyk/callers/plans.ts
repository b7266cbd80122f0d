import { QUOTA_PERIOD_MS_MAX, QUOTA_PERIOD_MS_MIN } from '#shared/base/bounds.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { allowedName } from '../../parts/names.ts'
import type { MadeApi } from '../api.ts'
import { COUNT_MAX, isLimit, buildLimit, REFUSE } from '../common-plugins.ts'
import type { EndpointPath } from '../routes/endpoint-path.ts'
import type { Field } from '../field.ts'
import { resolveApiId } from './policies.ts'
import { withoutEmpty } from '../../parts/values.ts'

/** The Apis of an import, and how each reads the paths that policies name. */
export type MadeApis = {
  readonly apis: readonly MadeApi[]
  readonly pathFor: (api: string, path: string) => EndpointPath
}

/** Returns what a policy or key may call. Undefined: everything, as in Tyk if it has no access rights at all. */
export function convertAccess(rights: Field, made: MadeApis): PlanSpec['access'] {
  if (rights.members.length === 0) return undefined
  const rules = rights.members.flatMap(([key, right]) =>
    rulesFor(resolveApiId(key, right), right, made),
  )
  // A Plan cannot express "no access", but it can list an API that does not exist.
  return rules.length === 0 ? [...NOTHING] : rules
}

/** For Plans that give access to nothing. */
export const NOTHING = [{ api: 'no-api' }] as const

/** Returns a part of an access right that refuses requests and has no equivalent: limits of endpoints. */
export function findUnsupportedPart(right: Field): Field | undefined {
  const endpoints = right.at('endpoints')
  return endpoints.isEmpty ? undefined : endpoints
}

function rulesFor(id: string, right: Field, { apis, pathFor }: MadeApis): readonly AccessRule[] {
  if (findUnsupportedPart(right) !== undefined) return []
  const versions = right.at('versions').texts
  const served = apis.filter(
    (api) => api.id === id && (api.version === '' || versions.includes(api.version)),
  )
  const urls = right.at('allowed_urls').items
  if (urls.length === 0) return served.map(({ definition }) => ({ api: definition.name }))
  return served.flatMap(({ definition, routes }) =>
    urls.flatMap((each): readonly AccessRule[] => {
      const path = pathFor(id, each.at('url').text)
      // A Plan names routes by their path, so every route with that path must be within the right.
      const open = routes.filter(({ route }) => route.plugins?.['ip-deny'] !== REFUSE['ip-deny'])
      const paths = [...Map.groupBy(open, ({ route }) => route.path)].flatMap(([name, same]) =>
        same.every(({ samples }) => samples.every((sample) => path.fits(sample))) ? name : [],
      )
      const methods = each.at('methods').texts.filter((method) => /^[A-Z]+$/.test(method))
      if (!path.isReadable || paths.length === 0 || methods.length === 0) return []
      return [{ api: definition.name, routes: [...new Set(paths)], methods: [...methods] }]
    }),
  )
}

type Allowance = Pick<PlanSpec, 'limits' | 'quotas'>

/** The limit settings of a policy or key. */
export type LimitOptions = {
  /** Callers by token are told apart by this claim. Null: callers are Consumers. */
  readonly callerClaim: string | null
  /** Several policies may apply, and the highest limit wins. So "no limit" must be explicit. */
  readonly isRanked: boolean
  /** The source is a key without policies. Its limits for single APIs always apply. */
  readonly isOwn?: boolean
}

/** Returns the limits and quotas of a policy or key, for all APIs together or for single ones. */
export function convertAllowance(
  source: Field,
  options: LimitOptions,
  { apis }: MadeApis,
): Allowance {
  const partitions = source.at('partitions')
  const isPartitioned = partitions.members.some(([, { isOn }]) => isOn)
  const parts = {
    rate: !isPartitioned || partitions.at('rate_limit').isOn,
    quota: !isPartitioned || partitions.at('quota').isOn,
  }
  const rights = source.at('access_rights').members
  const hasOwn = options.isOwn === true && rights.some(([, right]) => !right.at('limit').isEmpty)
  const isPerApi = hasOwn || partitions.at('per_api').isOn
  if (!isPerApi) return oneAllowance(source, '', { ...options, ...parts })
  const all = rights.map(([key, right]): Allowance => {
    const id = resolveApiId(key, right)
    const only = apis.flatMap((api) => (api.id === id ? { api: api.definition.name } : []))
    const limit = right.at('limit')
    const own = oneAllowance(limit.isEmpty ? source : limit, `-${allowedName(id.slice(0, 50))}`, {
      ...options,
      rate: true,
      quota: true,
    })
    return only.length === 0
      ? {}
      : {
          limits: own.limits?.map((each) => ({ ...each, only })),
          quotas: own.quotas?.map((each) => ({ ...each, only })),
        }
  })
  return withoutEmpty({
    limits: all.flatMap((each) => each.limits ?? []),
    quotas: all.flatMap((each) => each.quotas ?? []),
  })
}

function oneAllowance(
  source: Field,
  suffix: string,
  {
    callerClaim,
    isRanked,
    rate: hasRate,
    quota: hasQuota,
  }: LimitOptions & { readonly rate: boolean; readonly quota: boolean },
): Allowance {
  const [rate, per] = [source.at('rate').number, source.at('per').number]
  const name = `rate${suffix}`
  const by = callerClaim === null ? {} : { by: { claim: callerClaim } }
  const limits = !hasRate
    ? []
    : isLimit(rate, per)
      ? [{ ...buildLimit(name, rate, per), ...by }]
      : isRanked
        ? [{ name, unlimited: true as const }]
        : []
  const most = source.at('quota_max').number
  const quota: QuotaSpec = {
    name: `quota${suffix}`,
    limit: Math.min(most, COUNT_MAX),
    ...convertPeriod(source.at('quota_renewal_rate').number),
  }
  const quotas = hasQuota && most > 0 && callerClaim === null ? [quota] : []
  return withoutEmpty({ limits, quotas })
}

/** A period begins with the first use, as in Tyk. */
function convertPeriod(seconds: number): Pick<QuotaSpec, 'every' | 'period'> {
  if (seconds <= 0) return { period: 'forever' }
  return {
    every: formatDuration(
      Math.min(QUOTA_PERIOD_MS_MAX, Math.max(QUOTA_PERIOD_MS_MIN, seconds * 1_000)),
    ),
  }
}

/** Returns the requests per second. Among several policies the highest wins: -1 is the highest, and 0 means unset. */
export function computeRate(source: Field): number {
  const [rate, per] = [source.at('rate').number, source.at('per').number]
  if (rate < 0) return Infinity
  return isLimit(rate, per) ? rate / per : 0
}
