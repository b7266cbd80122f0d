import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { isNetwork } from '#shared/addresses/networks.ts'
import { API_KEY_CHARS_MAX, USERNAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { hashedKey } from '#cli/consumers/import/rows.ts'
import { Names } from '../parts/names.ts'
import { hashedPassword } from '../parts/password.ts'
import type { ImportedDefinition } from '../source.ts'
import { buildScopePlans, convertClient } from './oauth.ts'
import type { Callers } from './callers.ts'
import type { RouteDraft } from './draft.ts'
import { Fields, textAt } from './read/fields.ts'
import { isLimiter, convertLimits } from './limits.ts'
import { readAddressLists } from './plugins/access.ts'
import { isHarmless } from './plugins.ts'
import type { KongConfig, KongConsumer, KongPlugin, WithOwner } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import { withoutEmpty } from '../parts/values.ts'

type Credentials = NonNullable<ConsumerSpec['credentials']>

/** Plugins of consumers that have an equivalent in the spec of a Consumer. */
const OF_CONSUMERS = ['rate-limiting', 'ip-restriction', 'request-termination']

/**
 * Returns the locations of consumers whose requests must all be rejected: a plugin terminates them, or an unsupported plugin rejected
 * some of them.
 */
export function endedConsumers(config: KongConfig, remarks: Remarks): ReadonlySet<string> {
  const ended = new Set<string>()
  for (const plugin of config.plugins) {
    const { consumer, group, name, place } = plugin
    if ((consumer === null && group === null) || !isOn(plugin)) continue
    const owners =
      consumer === null
        ? config.members.filter((member) => member.place === group?.place).map(({ owner }) => owner)
        : [consumer]
    const isSimple = consumer !== null && OF_CONSUMERS.includes(name) && !hasPlace(plugin)
    const fields = new Fields({ place, value: plugin.config })
    const { allow, deny } = readAddressLists(fields)
    const isDenied = name === 'ip-restriction' && (deny.length > 0 || !allow.every(isNetwork))
    if (isLimiter(name) || (isSimple && !isDenied && name !== 'request-termination')) continue
    if (isHarmless(plugin)) {
      remarks.lost(place, `${name} for single consumers`)
      continue
    }
    if (!isSimple || isDenied) {
      remarks.lost(
        place,
        `${name} for single consumers; their requests are refused until you decide`,
      )
    }
    for (const owner of owners) ended.add(owner.place)
  }
  return ended
}

/** Returns the rules that select where a plugin applies: the APIs of its service or route. */
type RulesOf = (plugin: KongPlugin) => readonly AccessRule[] | undefined

type Parts = {
  readonly callers: Callers
  readonly remarks: Remarks
  readonly apis: readonly { readonly name: string; readonly drafts: readonly RouteDraft[] }[]
  /** The APIs that issue tokens. */
  readonly servers: readonly string[]
  readonly rulesOf: RulesOf
  readonly buckets: ReadonlyMap<string, string>
}

/** Returns Consumers with their credentials, and Plans for groups of consumers. */
export function consumerDefinitions(
  config: KongConfig,
  parts: Parts,
): readonly ImportedDefinition[] {
  const { callers, remarks } = parts
  const planNames = new Names()
  const plans = new Map(
    config.groups.map(({ place, value }) => [
      place,
      planNames.allocate(textAt(value, 'name'), 'group'),
    ]),
  )
  const plugins = Map.groupBy(
    config.plugins.filter(isOn),
    ({ consumer, group }) => (consumer ?? group)?.place ?? '',
  )
  const general = (plugins.get('') ?? []).filter(({ name }) => isLimiter(name))
  const ofGroups = Array.from(plans, ([place, name]) => {
    const spec = convertAllowance(plugins.get(place) ?? [], general, parts)
    return { kind: 'Plan', name, spec }
  })
  const members = Map.groupBy(config.members, ({ owner }) => owner.place)
  const owned = Map.groupBy(
    [...config.credentials].flatMap(([list, items]) => items.map((item) => ({ ...item, list }))),
    ({ owner }) => owner.place,
  )
  const known = new Set<string>()
  const validIn = findKeyApis(parts.apis)
  const drafts = parts.apis.flatMap((api) => api.drafts)
  const ofScopes = buildScopePlans(
    drafts,
    [...parts.servers, ...(validIn.secrets ?? [])],
    planNames,
  )
  // The Plans of scopes must not limit a client's other credentials.
  const unlimited = { kind: 'Plan', name: planNames.allocate('all-apis', 'plan'), spec: {} }
  const consumers = config.consumers.map((consumer): ImportedDefinition => {
    const own = plugins.get(consumer.place) ?? []
    const names = (members.get(consumer.place) ?? []).flatMap(({ place }) => plans.get(place) ?? [])
    const credentials = convertCredentials(owned.get(consumer.place) ?? [], config, {
      known,
      remarks,
      validIn,
      consumer: callers.nameOf(consumer),
    })
    const lists = new Set(owned.get(consumer.place)?.map(({ list }) => list))
    if (lists.has('oauth2_credentials') && ofScopes.length > 0) {
      if (lists.size > 1 && names.length === 0) names.push(unlimited.name)
      names.push(...ofScopes.map(({ name }) => name))
    }
    const roles = callers.groupsOf(consumer).map((group) => callers.roleForGroup(group))
    const metadata = callers.buildMetadata(consumer)
    const labels = callers.buildLabels(consumer)
    const ips = convertNetworks(own)
    const spec: ConsumerSpec = {
      ...(callers.isEnded(consumer) && { enabled: false }),
      ...withoutEmpty({ plans: [...new Set(names)], roles: [...new Set(roles)], metadata }),
      ...convertAllowance(own, general, parts),
      ...(ips.length > 0 && { allow: { ips: [...ips] } }),
      ...(Object.keys(credentials).length > 0 && { credentials }),
    }
    const name = callers.nameOf(consumer)
    return { kind: 'Consumer', name, ...withoutEmpty({ labels }), spec }
  })
  const isUsed = consumers.some(({ spec }) =>
    (spec as ConsumerSpec).plans?.includes(unlimited.name),
  )
  return [...ofGroups, ...ofScopes, ...(isUsed ? [unlimited] : []), ...consumers]
}

/** The APIs in which each type of key is valid. Undefined: all. */
type KeyApis = Readonly<Record<'keys' | 'secrets', string[] | undefined>>

/** A client secret is an API key here, so each must be limited to the APIs that accepted it. */
function findKeyApis(apis: Parts['apis']): KeyApis {
  const namesWith = (has: (draft: RouteDraft) => boolean): string[] =>
    apis
      .filter(({ drafts }) => drafts.some((draft) => draft.closedBy === null && has(draft)))
      .map(({ name }) => name)
  const secrets = namesWith(({ oauth }) => oauth !== null)
  if (secrets.length === 0) return { keys: undefined, secrets: undefined }
  const keys = namesWith(({ plugins }) => plugins['key-auth'] !== undefined)
  return { keys: keys.length === 0 ? ['no-api'] : keys, secrets }
}

/** Returns the names of the limits that plugins have. */
function collectLimitNames(plugins: readonly KongPlugin[]): ReadonlySet<string> {
  const silent = { bucket: undefined, onChanged: () => {} }
  const limits = plugins.flatMap(({ name, place, config: value }) =>
    isLimiter(name) ? convertLimits(name, new Fields({ place, value }), silent).limits : [],
  )
  return new Set(limits.map(({ name }) => name))
}

/** Returns the limits of a consumer or a group. `general` are the plugins that limit all callers. */
function convertAllowance(
  plugins: readonly KongPlugin[],
  general: readonly KongPlugin[],
  { buckets, remarks, rulesOf }: Parts,
): Pick<ConsumerSpec, 'limits' | 'replaceLimits' | 'quotas'> {
  const [limits, quotas]: [RateLimitSpec[], QuotaSpec[]] = [[], []]
  const names = new Names()
  const limiters = plugins.filter(({ name }) => isLimiter(name))
  for (const plugin of limiters) {
    const { place } = plugin
    const only = rulesOf(plugin)
    if (only?.length === 0) continue
    const onChanged = (text: string): void => remarks.changed(place, text)
    const fields = new Fields({ place, value: plugin.config })
    const own = convertLimits(plugin.name, fields, { bucket: buckets.get(place), onChanged })
    for (const what of fields.missing) remarks.lost(place, `${what} is not set`)
    const others = [...general, ...limiters].filter(
      (each) => each !== plugin && meets(each, plugin),
    )
    const placed = <T extends { readonly name: string }>(limit: T): T => {
      // Only a limit of the same name replaces another, and a Consumer has each name once.
      const name = names.allocate(limit.name, '')
      if (name !== limit.name && collectLimitNames(others).has(limit.name)) {
        onChanged(
          `this limit applies in addition to the other one for a ${limit.name}, not instead of it`,
        )
      }
      return { ...limit, name, ...(only !== undefined && { only: [...only] }) }
    }
    limits.push(...own.limits.map(placed))
    quotas.push(...own.quotas.map(placed))
  }
  // A consumer's plugin replaces the service's plugin entirely, including limits for other periods.
  const leavesOthers =
    limits.length > 0 &&
    [...collectLimitNames(general)].some((name) => limits.every((limit) => limit.name !== name))
  return {
    ...(limits.length > 0 && { limits }),
    ...(leavesOthers && limits.some(({ only }) => only === undefined) && { replaceLimits: true }),
    ...(quotas.length > 0 && { quotas }),
  }
}

/** Whether two plugins run for some route together. */
function meets(a: KongPlugin, b: KongPlugin): boolean {
  if (!hasPlace(a) || !hasPlace(b)) return true
  if (a.route !== null && b.route !== null) return a.route.place === b.route.place
  return (a.service ?? a.route?.service)?.place === (b.service ?? b.route?.service)?.place
}

function convertNetworks(plugins: readonly KongPlugin[]): readonly string[] {
  return plugins
    .filter(({ name }) => name === 'ip-restriction')
    .flatMap(({ place, config: value }) => readAddressLists(new Fields({ place, value })).allow)
    .filter(isNetwork)
}

type CredentialContext = {
  /** The keys of earlier consumers. */
  readonly known: Set<string>
  readonly remarks: Remarks
  readonly validIn: KeyApis
  readonly consumer: string
}

function convertCredentials(
  owned: readonly (WithOwner<KongConsumer> & { readonly list: string })[],
  { hasPlainPasswords, isDeck }: KongConfig,
  { known, remarks, validIn, consumer }: CredentialContext,
): Credentials {
  const own = (list: string): readonly WithOwner<KongConsumer>[] =>
    owned.filter((item) => item.list === list)
  const keys = own('keyauth_credentials').flatMap((credential, at) => {
    const fields = new Fields(credential)
    const key = fields.text('key') ?? ''
    const fault = findFault(fields, key, API_KEY_CHARS_MAX)
    const isRepeated = known.has(key)
    const reason = fault ?? (isRepeated ? 'another consumer has the same key' : null)
    if (reason === null && (fields.number('ttl') ?? 0) === 0) {
      known.add(key)
      return [
        { name: `key-${at + 1}`, ...hashedKey(key), ...(validIn.keys && { apis: validIn.keys }) },
      ]
    }
    remarks.lost(
      credential.place,
      `the key: ${reason ?? 'it expires, and the file does not say when'}`,
    )
    return []
  })
  const basic = own('basicauth_credentials').flatMap((credential) => {
    const fields = new Fields(credential)
    const [username, password] = [fields.text('username') ?? '', fields.text('password') ?? '']
    const fault =
      findFault(fields, username, USERNAME_CHARS_MAX) ?? (password === '' ? 'it is empty' : null)
    // A decK dump contains hashes without marking them as such.
    const isPlain = hasPlainPasswords && !(isDeck && /^[\da-f]{40}$/.test(password))
    if (fault === null && isPlain && !username.includes(':')) {
      return [{ username, hash: hashedPassword(password) }]
    }
    const reason = fault ?? 'its hash format is not supported'
    remarks.lost(
      credential.place,
      `the password: ${reason}; \`raftway consumer password set\` sets a new one`,
    )
    return []
  })
  const apis = validIn.secrets
  const secrets = (apis ? own('oauth2_credentials') : []).flatMap((credential, at) => {
    const key = convertClient(new Fields(credential), consumer, { known, remarks })
    return key === null ? [] : [{ name: `client-secret-${at + 1}`, ...key, apis }]
  })
  for (const list of ['keyauth_enc', 'hmacauth', 'mtls_auth', ...(apis ? [] : ['oauth2'])]) {
    for (const { place } of own(`${list}_credentials`))
      remarks.lost(place, 'no plugin accepts these credentials')
  }
  return withoutEmpty({ keys: [...keys, ...secrets], basic })
}

/** Why a credential cannot be used. Null: it can. */
function findFault(fields: Fields, text: string, charsMax: number): string | null {
  const [missing] = fields.missing
  if (missing !== undefined) return `${missing} is not set`
  if (text === '') return 'it is empty'
  return text.length > charsMax ? `it has more than ${charsMax} characters` : null
}

function hasPlace({ service, route }: KongPlugin): boolean {
  return service !== null || route !== null
}

/** A disabled plugin is treated as absent. */
export function isOn({ place, value }: KongPlugin): boolean {
  return new Fields({ place, value }).flag('enabled') !== false
}
