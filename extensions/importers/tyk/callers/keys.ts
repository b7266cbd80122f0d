import { METADATA_CHARS_MAX, METADATA_MAX } from '#shared/base/bounds.ts'
import { labelsSchema } from '#shared/schemas/common.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { PlanSpec } from '#shared/definitions/consumers/plan.ts'
import { allowedName, type Names } from '../../parts/names.ts'
import type { ImportedDefinition } from '../../source.ts'
import type { Context } from '../context.ts'
import type { Field } from '../field.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { COUNT_MAX } from '../common-plugins.ts'
import { convertAccess, convertAllowance, NOTHING, computeRate, type MadeApis } from './plans.ts'
import { resolveApiId, type Policy } from './policies.ts'
import { withoutEmpty } from '../../parts/values.ts'

/** A key as Tyk's API shows it, with its session. */
export type Session = { readonly key: string; readonly field: Field }

/** The Apis, and the Plans of policies. */
type ConvertedApis = MadeApis & { readonly plans: readonly ImportedDefinition[] }

type ApiKey = NonNullable<NonNullable<ConsumerSpec['credentials']>['keys']>[number]

/** The end of the year 9999. */
const LAST_SECOND = 253_402_300_799

/** Returns the policies of a session. */
export function listPolicies({ field }: Session): readonly string[] {
  const listed = field.at('apply_policies').texts
  const only = field.at('apply_policy_id').text
  return listed.length > 0 || only === '' ? listed : [only]
}

/** Turns keys into Consumers. A key without a policy for its rights gets its own Plan. */
export function convertConsumers(
  sessions: readonly Session[],
  { names, ...made }: ConvertedApis & { readonly names: Names },
  context: Context,
): readonly ImportedDefinition[] {
  const owners = findOwners(sessions, context.settings.keyHash)
  return sessions.flatMap((session): readonly ImportedDefinition[] => {
    const { key, field } = session
    const name = names.allocate(field.at('alias').text, 'caller')
    const spellings = listSpellings(session, context.settings.keyHash).filter(
      (each) => owners.get(each.key) === key,
    )
    const password = field.at('basic_auth_data', 'password')
    if (!password.isEmpty) {
      context.remarks.lost(
        field.at('basic_auth_data'),
        `the password of ${name} cannot be read: set a new one`,
      )
    }
    if (!field.at('jwt_data', 'secret').isEmpty) {
      context.remarks.lost(field.at('jwt_data'), `the secret of ${name} does not sign tokens here`)
    }
    const { spec, own } = convertRights(session, name, { made, context })
    // For a user with a password, the key is only the user name.
    const keys = password.isEmpty ? spellings.map((each) => convertKey(each, field, context)) : []
    const secret = field.at('hmac_enabled').isOn ? field.at('hmac_string').text : ''
    const hmac = secret === '' ? [] : spellings.map((each) => ({ keyId: each.key, secret }))
    // A signing secret has no state of its own, so the Consumer gets that of the key.
    const { enabled, expiresAt } = convertKey({ name, key }, field, context)
    const state = hmac.length > 0 && {
      ...(enabled === false && { enabled }),
      ...(expiresAt && { expiresAt }),
    }
    const labels = convertLabels(field, context)
    const metadata = convertMetadata(field)
    const consumer: ConsumerSpec = {
      ...spec,
      ...state,
      ...(Object.keys(metadata).length === 0 ? {} : { metadata }),
      ...(keys.length === 0 ? {} : { credentials: { keys, ...(hmac.length > 0 && { hmac }) } }),
    }
    return [...own, { kind: 'Consumer', name, ...withoutEmpty({ labels }), spec: consumer }]
  })
}

function convertRights(
  session: Session,
  name: string,
  { made, context }: { readonly made: ConvertedApis; readonly context: Context },
): { readonly spec: ConsumerSpec; readonly own: readonly ImportedDefinition[] } {
  const { field } = session
  // Without a policy file, use the rights that the policies copied into the session.
  const policies = context.policies.all === null ? [] : listPolicies(session)
  const known = policies.flatMap((id) => context.policies.byId(id) ?? [])
  const isBlank =
    policies.length < listPolicies(session).length && field.at('access_rights').isEmpty
  if (policies.length > known.length || isBlank) {
    context.remarks.lost(
      field.at('apply_policies'),
      `${name} has a policy that is in no file. Its requests are refused`,
    )
    return { spec: { enabled: false }, own: [] }
  }
  // A session duplicates its policies, except for the partitions that they leave to it.
  const partitions = known.map((policy) => policy.field.at('partitions'))
  const leaves = (part: string): boolean =>
    partitions.every((each) => each.members.some(([, { isOn }]) => isOn) && !each.at(part).isOn)
  const isFree = policies.length === 0
  const options = { callerClaim: null, isRanked: false, isOwn: isFree }
  const { limits, quotas } = convertAllowance(field, options, made)
  const access =
    isFree || (known.length > 0 && leaves('acl'))
      ? convertAccess(field.at('access_rights'), made)
      : undefined
  const plan =
    access === undefined
      ? null
      : { kind: 'Plan', name: context.policies.names.allocate(name, 'caller'), spec: { access } }
  const narrowed = narrowedPlans(known, made, context)
  const plans = [
    ...known.map((policy) => narrowed.get(policy.id)?.name ?? policy.plan),
    ...(plan === null ? [] : [plan.name]),
  ]
  const spec: ConsumerSpec = {
    ...(plans.length === 0 ? {} : { plans: [...new Set(plans)] }),
    ...bestAllowance(known, made),
    ...((isFree || leaves('rate_limit')) && limits !== undefined ? { limits } : {}),
    ...((isFree || leaves('quota')) && quotas !== undefined ? { quotas } : {}),
  }
  return { spec, own: [...narrowed.values(), ...(plan === null ? [] : [plan])] }
}

/**
 * Returns copies of Plans that must not open a whole API to a key, by the id of their policy. Tyk joins the lists of paths of a key's
 * policies, so a policy without a list adds nothing to one with a list. Source: Tyk, `MergeAllowedURLs`.
 */
function narrowedPlans(
  policies: readonly Policy[],
  { apis, plans }: ConvertedApis,
  { policies: { names } }: Context,
): ReadonlyMap<string, ImportedDefinition> {
  const limited = policies
    .flatMap(({ field }) => field.at('access_rights').members)
    .flatMap(([key, right]) => (right.at('allowed_urls').isEmpty ? [] : resolveApiId(key, right)))
  const isTooWide = ({ api, routes }: AccessRule): boolean =>
    routes === undefined &&
    apis.some(({ id, definition }) => definition.name === api && limited.includes(id))
  return new Map(
    policies.flatMap(({ id, plan }) => {
      const spec: PlanSpec = plans.find(({ name }) => name === plan)?.spec ?? {}
      if (spec.access?.some(isTooWide) !== true) return []
      const rules = spec.access.filter((rule) => !isTooWide(rule))
      const access = rules.length === 0 ? NOTHING : rules
      return [
        [
          id,
          {
            kind: 'Plan',
            name: names.allocate(`${plan}-limited`, 'plan'),
            spec: { ...spec, access },
          },
        ],
      ]
    }),
  )
}

/** One way to write a key. */
type KeySpelling = { readonly name: string; readonly key: string }

/**
 * Tyk accepts a key in three forms, and clients use any of them: base64 of organisation and id, both concatenated, and the id alone.
 * Source: Tyk, `storage.GenerateToken` and `SessionDetail`.
 */
function listSpellings({ key, field }: Session, hash: string): readonly KeySpelling[] {
  const inside = decodeKey(key)
  const org = inside?.org ?? field.at('org_id').text
  const id = inside?.id ?? (org !== '' && key.startsWith(org) ? key.slice(org.length) : key)
  if (id === '') return [{ name: 'tyk', key }]
  const token = JSON.stringify({ org, id, h: hash })
  const all = [
    { name: 'tyk', key: inside === null ? Buffer.from(token).toString('base64') : key },
    { name: 'tyk-org-id', key: `${org}${id}` },
    { name: 'tyk-id', key: id },
  ]
  return all.filter((each, at) => all.findIndex((other) => other.key === each.key) === at)
}

function decodeKey(key: string): { readonly org: string; readonly id: string } | null {
  const { id, org = '' } = asObject(tryParseJson(Buffer.from(key, 'base64').toString('utf8')))
  return typeof id === 'string' && typeof org === 'string' ? { org, id } : null
}

/** Finds the session of each text. Keys of two organisations can share an id, which then belongs to neither. */
function findOwners(sessions: readonly Session[], hash: string): ReadonlyMap<string, string> {
  const owners = new Map<string, string>()
  for (const session of sessions) {
    for (const { key } of listSpellings(session, hash)) {
      const other = owners.get(key)
      owners.set(key, other === undefined || other === session.key ? session.key : '')
    }
  }
  // The exact form in the file always belongs to that key.
  for (const { key } of sessions) owners.set(key, key)
  return owners
}

function convertKey({ name, key }: KeySpelling, field: Field, { policies }: Context): ApiKey {
  const expires = field.at('expires').number
  const isInactive =
    field.at('is_inactive').isOn ||
    listPolicies({ key, field }).some((id) => policies.byId(id)?.field.at('is_inactive').isOn)
  return {
    name,
    hash: hashApiKey(key),
    ...(isInactive ? { enabled: false } : {}),
    ...(expires > 0 && expires < LAST_SECOND
      ? { expiresAt: new Date(expires * 1_000).toISOString().replace('.000', '') }
      : {}),
  }
}

function textsIn(meta: Field): readonly (readonly [string, string])[] {
  return meta.members.flatMap(([name, { value }]) => {
    if (value === null || value === '') return []
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    return text.length <= METADATA_CHARS_MAX ? [[name, text] as const] : []
  })
}

function convertMetadata(field: Field): Record<string, string> {
  const texts = textsIn(field.at('meta_data')).filter(([name]) =>
    /^[A-Za-z0-9_.-]{1,63}$/.test(name),
  )
  return Object.fromEntries(texts.slice(0, METADATA_MAX))
}

/** Headers can send labels to targets, but not metadata. */
function convertLabels(field: Field, { labels, remarks }: Context): Record<string, string> {
  const used = textsIn(field.at('meta_data')).filter(([name]) => labels.has(name))
  const fitting = used.filter(([name, text]) => {
    if (labelsSchema.safeParse({ [name]: text }).success) return true
    remarks.lost(field.at('meta_data', name), 'it is not a valid label, so targets do not get it')
    return false
  })
  return Object.fromEntries(fitting)
}

type Allowance = Pick<ConsumerSpec, 'limits' | 'quotas'>

/**
 * Returns the overrides that a key with several policies needs in addition to their Plans. For each API, Tyk uses the highest rate and
 * the highest quota among the policies that list it. In Raftway, the Plan with the highest priority would apply everywhere.
 */
function bestAllowance(policies: readonly Policy[], made: MadeApis): Allowance {
  const isWhole = ({ field }: Policy): boolean => field.at('partitions').isEmpty
  if (policies.length < 2 || !policies.every(isWhole)) return {}
  const of = ({ field }: Policy): Allowance =>
    convertAllowance(field, { callerClaim: null, isRanked: false }, made)
  const rates = selectWinners(policies, made, ({ field }) => computeRate(field))
  const quotas = selectWinners(policies, made, ({ field }) => {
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

function selectWinners(
  policies: readonly Policy[],
  { apis }: MadeApis,
  rankOf: (policy: Policy) => number,
): readonly Winner[] {
  const bestFirst = policies.toSorted((a, b) => Math.sign(rankOf(b) - rankOf(a)) || 0)
  const byPolicy = Map.groupBy(apis, ({ id }) =>
    bestFirst.find(({ field }) =>
      field.at('access_rights').members.some(([key, right]) => resolveApiId(key, right) === id),
    ),
  )
  return [...byPolicy].flatMap(([policy, own]): readonly Winner[] =>
    policy === undefined ? [] : [[policy, own.map(({ definition }) => definition.name)]],
  )
}
