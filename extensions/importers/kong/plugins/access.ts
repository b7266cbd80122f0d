import { BODY_BYTES_BOUND_MAX } from '#shared/base/bounds.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { normalizeNetwork } from '../../parts/network.ts'
import type { Login } from '../draft.ts'
import { textAt, type Fields } from '../read/fields.ts'
import type { PluginReader } from '../plugin-reader.ts'

/** As in the plugin `jwt`. */
const TOKEN_KEYS_MAX = 32

const BYTES: Readonly<Record<string, number>> = {
  bytes: 1,
  kilobytes: 1_024,
  megabytes: 1_048_576,
}
const MEGABYTES_DEFAULT = 128

/** `key-auth`: keys in a header or a parameter. */
export const readKeyAuth: PluginReader = (config, draft, site) => {
  const { place, remarks } = site
  const given = config.texts('key_names')
  const names = given.length === 0 ? ['apikey'] : given.slice(0, 8)
  const [first = 'apikey', ...others] = names
  const isInQuery = config.flag('key_in_query') !== false
  if (isInQuery && others.length > 0) {
    remarks.note(`${place}: in queries, the key is now read only from the parameter ${first}`)
  }
  if (config.flag('key_in_body') === true) {
    remarks.lost(place, 'keys in bodies; clients must send them in a header')
  }
  draft.plugins['key-auth'] = {
    header: config.flag('key_in_header') !== false && (others.length === 0 ? first : names),
    ...(isInQuery && { query: first }),
    ...convertKeep(config),
  }
  addLogin('key-auth', config, draft, site)
  config.ignore('identity_realms', 'realm')
}

/** `basic-auth`: user names and passwords. */
export const readBasicAuth: PluginReader = (config, draft, site) => {
  const realm = config.text('realm')?.replaceAll(/[^\x20\x21\x23-\x5b\x5d-\x7e]+/g, '')
  draft.plugins['basic-auth'] = { realm: realm || 'service', ...convertKeep(config) }
  addLogin('basic-auth', config, draft, site)
}

/** `jwt`: tokens that consumers signed. */
export const readJwt: PluginReader = (config, draft, site) => {
  const { callers, place, remarks } = site
  const claim = config.text('key_claim_name') ?? 'iss'
  const isBase64 = config.flag('secret_is_base64') === true
  const keys = callers.tokens.keysFor(claim, isBase64)
  const checked = config.texts('claims_to_verify')
  const [query] = config.names.includes('uri_param_names')
    ? config.texts('uri_param_names')
    : ['jwt']
  const [cookie] = config.texts('cookie_names')
  const [header = 'authorization'] = config.texts('header_names')
  addLogin('jwt', config, draft, site)
  config.ignore('realm')
  const longest = config.number('maximum_expiration') ?? 0
  if (callers.tokens.isEmpty) {
    remarks.note(`${place}: no consumer has a key for tokens, so none is accepted`)
    return
  }
  if (keys.length > TOKEN_KEYS_MAX) {
    remarks.lost(
      place,
      `jwt accepts at most ${TOKEN_KEYS_MAX} keys; the paths respond with 503 until you publish them as a key set (\`jwks\`)`,
    )
  }
  if (keys.length === 0 || keys.length > TOKEN_KEYS_MAX) {
    draft.closedBy ??= 'the keys of the plugin jwt'
    return
  }
  draft.plugins.jwt = {
    ...(header.toLowerCase() !== 'authorization' && { header }),
    ...(query !== undefined && { query }),
    ...(cookie !== undefined && { cookie }),
    keep: true,
    keys: [...keys],
    ...(longest > 0 && { expiresWithin: formatDuration(Math.ceil(longest) * 1_000) }),
    ...(!checked.includes('exp') && { requireExpiry: false }),
  }
}

/** `mtls-auth`: client certificates of some authorities, whose names are those of consumers. */
export const readMtlsAuth: PluginReader = (config, draft, site) => {
  const { callers, place, remarks } = site
  const wanted = config.texts('ca_certificates')
  const pems = site.config.authorities.flatMap(({ value }) =>
    wanted.includes(textAt(value, 'id')) ? textAt(value, 'cert').trim() : [],
  )
  const by = config.names.includes('consumer_by')
    ? config.texts('consumer_by')
    : ['username', 'custom_id']
  const rules = callers
    .namesBy(by)
    .flatMap(([value, consumer]) =>
      (['common-name', 'dns', 'email'] as const).map((field) => ({ field, value, consumer })),
    )
  addLogin('mtls', config, draft, site)
  config.ignore(
    'cache_ttl',
    'cert_cache_ttl',
    'http_timeout',
    'authenticated_group_by',
    'send_ca_dn',
  )
  const isStrict = config.text('revocation_check_mode') === 'STRICT'
  if (pems.length === 0 || rules.length === 0 || isStrict) {
    remarks.lost(
      place,
      'it needs its authorities, consumers and no strict revocation check; the paths respond with 503 until you write `mtls`',
    )
    draft.closedBy ??= 'the plugin mtls-auth'
    return
  }
  remarks.changed(
    place,
    'revocations are not checked. Add `clients` with the authorities to the Certificate of the host; until then, clients get 401',
  )
  draft.plugins.mtls = { authorities: `${pems.join('\n')}\n`, rules }
}

/** Kong forwards credentials, unless they are hidden. */
export function convertKeep(config: Fields): { readonly keep?: true } {
  return config.flag('hide_credentials') === true ? {} : { keep: true }
}

/** Records that a route identifies callers with a plugin. */
export function addLogin(
  plugin: Login['plugin'],
  config: Fields,
  draft: Parameters<PluginReader>[1],
  { callers, place }: Parameters<PluginReader>[2],
): void {
  const anonymous = config.text('anonymous')
  const guest = anonymous === undefined || anonymous === '' ? null : callers.guest(anonymous)
  const isOpenToOptions = config.flag('run_on_preflight') === false
  draft.logins.push({ plugin, place, anonymous: guest, isOpenToOptions })
}

/** `acl`: groups of consumers. `login.ts` converts them to roles. */
export const readAcl: PluginReader = (config, draft, { callers, place, remarks }) => {
  draft.groups = {
    allow: [...config.texts('allow'), ...config.texts('whitelist')],
    deny: [...config.texts('deny'), ...config.texts('blacklist')],
    isHidden: config.flag('hide_groups_header') === true,
  }
  config.ignore('always_use_authenticated_groups')
  if (config.flag('include_consumer_groups') === true && callers.haveGroups) {
    remarks.lost(
      place,
      'consumer groups do not become roles; the paths respond with 503 until their Plans have `roles`',
    )
    draft.closedBy ??= 'the consumer groups of the plugin acl'
  }
}

/** `ip-restriction`: addresses and networks. */
export const readIpRestriction: PluginReader = (config, draft) => {
  const { allow, deny } = readAddressLists(config)
  if (allow.length > 0) draft.plugins['ip-allow'] = { networks: allow }
  if (deny.length > 0) draft.plugins['ip-deny'] = { networks: deny }
  config.ignore('status', 'message')
}

/** Returns the lists of `ip-restriction`, by their old and new names. */
export function readAddressLists(config: Fields): Readonly<Record<'allow' | 'deny', string[]>> {
  // A variable often holds several networks.
  const listOf = (...names: readonly string[]): string[] =>
    names
      .flatMap((name) => config.texts(name))
      .flatMap((text) => text.split(','))
      .map((text) => normalizeNetwork(text) ?? text)
  return { allow: listOf('allow', 'whitelist'), deny: listOf('deny', 'blacklist') }
}

/** `request-size-limiting`. */
export const readSizeLimit: PluginReader = (config, draft) => {
  const unit = BYTES[config.text('size_unit') ?? 'megabytes'] ?? 1
  const size = config.number('allowed_payload_size') ?? MEGABYTES_DEFAULT
  draft.plugins['size-limit'] = {
    bytes: Math.min(Math.floor(size * unit), BODY_BYTES_BOUND_MAX),
    ...(config.flag('require_content_length') === true && { requireLength: true }),
  }
}

/** Names from Kong's built-in list of bots. */
const BOTS = (
  'bot spider crawl scrape archiver indexer slurp facebookexternalhit axios okhttp Go-http-client ' +
  'Python-urllib Apache-HttpClient Google-HTTP-Java-Client WinHTTP JNLP nutch heritrix ia_archiver ' +
  'Mediapartners-Google'
).split(' ')

/** `bot-detection`: User-Agents. Its expressions match anywhere. */
export const readBotDetection: PluginReader = (config, draft) => {
  const patterns = (...names: readonly string[]): { regex: string }[] =>
    names.flatMap((name) => config.texts(name)).map((regex) => ({ regex }))
  const [allow, deny] = [patterns('allow', 'whitelist'), patterns('deny', 'blacklist')]
  draft.plugins['bot-deny'] = {
    deny: [...BOTS, ...deny],
    ...(allow.length > 0 && { allow }),
  }
}
