import { addressLists, cacheFor, corsOf, isLimit, limitOf } from '../common-plugins.ts'
import { certificatePlugins } from '../callers/certificates.ts'
import type { Context } from '../context.ts'
import { sizeEffect } from '../effects.ts'
import type { Field } from '../field.ts'
import { headerEdits } from '../headers.ts'
import type { Login, Plugins, Target, TykApi, TykVersion, VersionChoice } from '../model.ts'
import { withPlugins } from '../routes/route-settings.ts'
import type { Remarks } from '../../parts/remarks.ts'
import { targetOf, type GivenTargets } from '../targets.ts'
import { classicEndpoints, noteProcessor, type EndpointContext } from './classic-endpoints.ts'
import { classicLogin } from './classic-login.ts'

/** Reads a definition in the classic form. */
export function classicApi(field: Field, context: Context): TykApi {
  const refusals = [...pluginsThatMayRefuse(field, context), ...unknown(field, context)]
  reportOthers(field, context)
  const proxy = field.at('proxy')
  const listenPath = proxy.at('listen_path').text || '/'
  const login = classicLogin(field, context)
  if (typeof login === 'string') refusals.push(login)
  const certificates = field.at('use_mutual_tls_auth').isOn
    ? certificatePlugins(
        field.at('client_certificates'),
        { hasLogin: !field.at('use_keyless').isOn },
        context,
      )
    : {}
  if (typeof certificates === 'string') refusals.push(certificates)
  const target = classicTarget(field, context)
  if (typeof target === 'string') refusals.push(target)
  const api = {
    id: field.at('api_id').text || field.at('id').text || field.at('slug').text,
    name: field.at('name').text || field.at('slug').text || field.at('api_id').text,
    listenPath,
    stripsListenPath: proxy.at('strip_listen_path').isOn,
    host: field.at('domain_disabled').isOn ? '' : field.at('domain').text,
    target: typeof target === 'string' ? NOWHERE : target,
    login: typeof login === 'string' ? NO_LOGIN : login,
    plugins: {
      ...commonPlugins(field, login, context),
      ...(typeof certificates !== 'string' && certificates),
    },
    reading: context.settings.reading,
  }
  const cache = field.at('cache_options')
  const place: VersionContext = {
    definition: field,
    refusals,
    traits: targetTraits(proxy),
    listenPath,
    strips: api.stripsListenPath,
    targetPath: api.target.path,
    reading: context.settings.reading,
    context,
    cacheSeconds: cache.at('enable_cache').isOn ? cache.at('cache_timeout').number || 60 : 0,
    cacheHeaders: cache.at('cache_by_headers').texts,
    cacheCodes: cache.at('cache_response_codes'),
    processors: new Map(
      field.at('response_processors').items.map((each) => [each.at('name').text, each]),
    ),
  }
  const { versions, choice } = versionsOf(field, place)
  return { ...api, versions, choice, refusals }
}

export const NOWHERE: Target = { upstream: {}, path: '' }
export const NO_LOGIN: Login = { type: 'none' }

type VersionContext = EndpointContext & {
  readonly traits: Pick<GivenTargets, 'keepsHost' | 'isUnverified'>
  /** Grows when a version has something that may have restricted access. */
  readonly refusals: string[]
}

/** Reports custom plugins and custom authentication. */
function pluginsThatMayRefuse(field: Field, { remarks }: Context): string[] {
  const refusals: string[] = []
  const refuse = (at: Field, what: string): void => {
    remarks.lost(
      at,
      `${what} may have refused requests or hidden data. The API responds with 503 until you replace it`,
    )
    refusals.push(what)
  }
  const custom = field.at('custom_middleware')
  for (const list of ['pre', 'post_key_auth', 'post', 'response']) {
    for (const each of custom.at(list).items) {
      if (!each.at('disabled').isOn && !each.isEmpty)
        refuse(each, `the plugin ${each.at('name').text}`)
    }
  }
  const bundle = field.at('custom_middleware_bundle')
  if (bundle.text !== '' && !field.at('custom_middleware_bundle_disabled').isOn) {
    refuse(bundle, `the bundle ${bundle.text}`)
  }
  const graphql = field.at('graphql')
  const isPlain =
    graphql.at('execution_mode').text === 'proxyOnly' &&
    !graphql.at('introspection', 'disabled').isOn
  if (graphql.at('enabled').isOn && !isPlain) refuse(graphql, 'the GraphQL engine')
  const pins = field.at('pinned_public_keys')
  // Without verification, the pins were the only check of the target.
  if (!pins.isEmpty && targetTraits(field.at('proxy')).isUnverified)
    refuse(pins, 'public key pinning')
  for (const [, version] of field.at('version_data', 'versions').members) {
    if (!version.at('use_extended_paths').isOn) continue
    for (const list of ['virtual', 'go_plugin']) {
      for (const each of version.at('extended_paths', list).items) {
        if (!each.at('disabled').isOn) refuse(each, `the plugin on ${each.at('path').text}`)
      }
    }
  }
  return refusals
}

function unknown(field: Field, { remarks }: Context): readonly string[] {
  return unknownFields(field).flatMap(({ name, field: each, mayRefuse }) => {
    if (!mayRefuse) {
      remarks.note(`${each.place}: Tyk has no such member here, so the import ignores it`)
      return []
    }
    remarks.lost(
      each,
      `${name} is not supported, and may have rejected requests. The API responds with 503`,
    )
    return name
  })
}

/** Reports unsupported settings that do not restrict access. */
function reportOthers(field: Field, { remarks, settings }: Context): void {
  const lost = (at: Field, text: string): void => {
    if (!at.isEmpty) remarks.lost(at, text)
  }
  if (settings.mayBeSegmented && !field.at('tags_disabled').isOn) {
    lost(
      field.at('tags'),
      'every gateway serves the API. If tags were only labels, import tyk.conf too',
    )
  }
  lost(field.at('enable_batch_request_support'), 'batch requests are not supported')
  lost(field.at('analytics_plugin', 'enable'), 'the plugin does not see access records')
  lost(field.at('certificates'), 'write a Certificate for the domain')
  lost(field.at('upstream_certificates'), 'write upstream.tls.clientCertificate')
  lost(field.at('pinned_public_keys'), 'write upstream.tls.ca: the keys of targets are not pinned')
  lost(field.at('request_signing', 'is_enabled'), 'requests to the target are not signed')
  lost(field.at('upstream_auth', 'enabled'), 'the gateway does not authenticate to the target')
  if (!field.at('uptime_tests', 'check_list').isEmpty) {
    remarks.note(
      `${field.at('uptime_tests').place}: write \`health\` of the upstream for these tests`,
    )
  }
  for (const [name, version] of field.at('version_data', 'versions').members) {
    if (version.at('use_extended_paths').isOn || version.at('extended_paths').isEmpty) continue
    remarks.note(
      `${version.place}: Tyk ignores extended_paths of version ${name} without use_extended_paths, and so does the import`,
    )
  }
  for (const at of [field.at('extended_paths'), field.at('version_data', 'extended_paths')]) {
    if (!at.isEmpty)
      remarks.note(
        `${at.place}: Tyk reads extended_paths only in a version, and so does the import`,
      )
  }
}

function classicTarget(field: Field, { loops, remarks }: Context): Target | string {
  const proxy = field.at('proxy')
  const isBalanced = proxy.at('enable_load_balancing').isOn
  const list = proxy.at('target_list')
  const given = isBalanced && list.texts.length > 0 ? list : proxy.at('target_url')
  const discovery = proxy.at('service_discovery', 'use_discovery_service')
  if (discovery.isOn) {
    remarks.lost(
      discovery,
      'see upstream.discover. The API responds with 503 until it has a target',
    )
    return 'service discovery'
  }
  const urls = (given === list ? list.texts : [given.text]).map((url) => ({ url, weight: 1 }))
  return (
    loops.target(given.text, field) ??
    reportedTarget(given, { urls, ...targetTraits(proxy) }, remarks)
  )
}

function targetTraits(proxy: Field): Pick<GivenTargets, 'keepsHost' | 'isUnverified'> {
  return {
    keepsHost: proxy.at('preserve_host_header').isOn,
    isUnverified: proxy.at('transport', 'ssl_insecure_skip_verify').isOn,
  }
}

/** Returns the target, or reports why there is none. */
export function reportedTarget(
  field: Field,
  given: GivenTargets,
  remarks: Remarks,
): Target | string {
  const target = targetOf(given)
  if (given.urls.some(({ url }) => /\?.|\/\/[^/]*@/.test(url))) {
    remarks.lost(field, 'the query or password of the address: see `rewrite.query` and `headers`')
  }
  if (typeof target !== 'string') return target
  remarks.lost(field, `${target}. The API responds with 503 until it has a target`)
  return 'the target'
}

function commonPlugins(field: Field, login: Login | string, { remarks }: Context): Plugins {
  const limit = field.at('global_rate_limit')
  const [rate, per] = [limit.at('rate').number, limit.at('per').number]
  const isLimited = !limit.at('disabled').isOn && isLimit(rate, per)
  const limits = [{ ...limitOf('api', rate, per), by: 'api' as const }]
  const hasCallers = typeof login !== 'string' && login.type !== 'none'
  const hasLists = !field.at('ip_access_control_disabled').isOn
  const allowed = hasLists && field.at('enable_ip_whitelisting').isOn
  const blocked = hasLists && field.at('enable_ip_blacklisting').isOn
  const cache = field.at('cache_options')
  const isCached = cache.at('enable_cache').isOn && cache.at('cache_all_safe_requests').isOn
  return {
    ...addressLists(
      allowed ? field.at('allowed_ips') : null,
      blocked ? field.at('blacklisted_ips') : null,
      remarks,
    ),
    ...(field.at('CORS', 'enable').isOn ? corsOf((name) => field.at('CORS', name), remarks) : {}),
    ...(isLimited ? { 'rate-limit': { limits } } : {}),
    ...(isCached
      ? cacheFor(
          cache.at('cache_timeout').number || 60,
          cache.at('cache_by_headers').texts,
          cache.at('cache_response_codes'),
        )
      : {}),
    ...(hasCallers && field.at('disable_quota').isOn ? { quota: { cost: 0 } } : {}),
  }
}

function versionsOf(
  field: Field,
  place: VersionContext,
): { readonly versions: readonly TykVersion[]; readonly choice: VersionChoice | null } {
  const data = field.at('version_data')
  const all = data.at('versions').members
  const versions = all.map(([name, version]) => versionOf(name, version, place))
  const unversioned = data.at('not_versioned').value
  const isVersioned = unversioned === undefined ? all.length > 1 : !unversioned && all.length > 0
  if (!isVersioned) {
    // Then Tyk does not look at `expires` of the version.
    const only = versions[0] ?? versionOf('', data.at('versions', 'Default'), place)
    const endsAt = endOf(field.at('expiration').text)
    return { versions: [{ ...only, name: '', endsAt }], choice: null }
  }
  const definition = field.at('definition')
  const location = definition.at('location').text
  const choice: VersionChoice = {
    location: location === 'url' ? 'path' : location === 'url-param' ? 'query' : 'header',
    key: definition.at('key').text,
    defaultVersion: data.at('default_version').text || definition.at('default').text,
    fallsBack: definition.at('fallback_to_default').isOn,
    isStripped: definition.at('strip_path').isOn || definition.at('strip_versioning_data').isOn,
  }
  const last = endOf(field.at('expiration').text)
  const ending = versions.map((each) =>
    last !== null && (each.endsAt ?? last) >= last ? { ...each, endsAt: last } : each,
  )
  return { versions: ending, choice }
}

function versionOf(name: string, version: Field, place: VersionContext): TykVersion {
  const { context } = place
  const override = version.at('override_target')
  const urls = [{ url: override.text, weight: 1 }]
  const target =
    override.text === ''
      ? null
      : reportedTarget(override, { urls, ...place.traits }, context.remarks)
  if (typeof target === 'string') place.refusals.push(target)
  const sizeMax = version.at('global_size_limit_disabled').isOn
    ? 0
    : version.at('global_size_limit').number
  let plugins: Plugins = {}
  if (!version.at('global_headers_disabled').isOn) {
    const given = {
      set: version.at('global_headers').members,
      remove: version.at('global_headers_remove').items,
    }
    const request = headerEdits(given, context)
    if (request !== null) plugins = withPlugins(plugins, { headers: { request } })
  }
  const response = responseEdits(version, place)
  if (response !== null) plugins = withPlugins(plugins, { headers: { response } })
  const size = sizeMax > 0 ? sizeEffect(sizeMax) : null
  if (size?.type === 'plugins') plugins = withPlugins(plugins, size.plugins)
  const own = target === null || typeof target === 'string' ? null : target
  return {
    name,
    endsAt: endOf(version.at('expires').text),
    target: own,
    plugins,
    endpoints: classicEndpoints(version, { ...place, targetPath: own?.path ?? place.targetPath }),
  }
}

/** Returns the edits of all responses: those of the version, and those in the options of the processor. */
function responseEdits(version: Field, place: VersionContext): ReturnType<typeof headerEdits> {
  const isOn = !version.at('global_response_headers_disabled').isOn
  const options = place.processors.get('header_injector')?.at('options')
  const own = [
    version.at('global_response_headers'),
    version.at('global_response_headers_remove'),
  ] as const
  const [set, remove] = isOn ? [own[0].members, own[1].items] : [[], []]
  if (options === undefined) {
    if (set.length > 0) noteProcessor(version, place.context)
    return headerEdits({ set: [], remove }, place.context)
  }
  const given = {
    set: [...set, ...options.at('add_headers').members],
    remove: [...remove, ...options.at('remove_headers').items],
  }
  return headerEdits(given, place.context)
}

/** Reads `2026-01-31 00:00`. Null: the version does not expire. */
export function endOf(text: string): string | null {
  const [, day, time = '00:00'] = /^(\d{4}-\d{2}-\d{2})(?:[ T](\d{2}:\d{2}))?/.exec(text) ?? []
  const moment = `${day}T${time}:00Z`
  return day === undefined || Number.isNaN(Date.parse(moment)) ? null : moment
}

/** Members of classic definitions that are read elsewhere, or that do not restrict access. */
const KNOWN = new Set(
  `
  _id active allowed_ips analytics_plugin api_definition api_id auth auth_configs auth_provider
  base_identity_provided_by basic_auth blacklisted_ips cache_options
  certificate_pinning_disabled certificates client_certificates config_data config_data_disabled
  CORS created_at custom_middleware custom_middleware_bundle custom_middleware_bundle_disabled
  custom_plugin_auth_enabled definition detailed_tracing disable_quota disable_rate_limit
  do_not_track domain domain_disabled dont_set_quota_on_create enable_batch_request_support
  enable_context_vars enable_coprocess_auth enable_detailed_recording enable_ip_blacklisting
  enable_ip_whitelisting enable_jwt enable_proxy_protocol enable_signature_checking
  event_handlers expiration expire_analytics_after extended_paths external_oauth
  global_rate_limit graphql hmac_allowed_algorithms hmac_allowed_clock_skew hook_references id
  idp_client_id_mapping_disabled internal ip_access_control_disabled is_oas
  jwt_client_base_field jwt_default_policies jwt_disable_expires_at_validation
  jwt_disable_issued_at_validation jwt_disable_not_before_validation
  jwt_expires_at_validation_skew jwt_identity_base_field jwt_issued_at_validation_skew
  jwt_jwks_uris jwt_not_before_validation_skew jwt_policy_field_name jwt_scope_claim_name
  jwt_scope_to_policy_mapping jwt_signing_method jwt_skip_kid jwt_source listen_port name
  notifications oauth_meta openid_options org_id pinned_public_keys protocol proxy
  request_signing response_processors scopes security_requirements session_lifetime
  session_lifetime_respects_key_expiration session_provider slug strip_auth_data tag_headers
  tags tags_disabled updated_at upstream_auth upstream_certificates
  upstream_certificates_disabled uptime_tests use_basic_auth use_go_plugin_auth use_keyless
  use_mutual_tls_auth use_oauth2 use_openid use_standard_auth user_group_owners user_owners
  version_data version_definition versions
  `
    .toLowerCase()
    .trim()
    .split(/\s+/),
)

/** Names that suggest access control. A newer Tyk may support them. */
const PROTECTING =
  /^(use|enable|require)_|auth|jwt|secur|cert|sign|access|_ips?$|^ip_|valid|plugin/i

/** Members of versions and of `proxy`. People put them at the top, where Tyk does not read them. */
const MISPLACED = /^use_extended_paths$|^enable_(load_balancing|cache|cors)$|^auth_header_name$/

/** Returns non-empty members that the importer does not recognize. Tyk also ignores members that it does not recognize. */
function unknownFields(
  definition: Field,
): readonly { readonly name: string; readonly field: Field; readonly mayRefuse: boolean }[] {
  return definition.members.flatMap(([name, field]) => {
    if (KNOWN.has(name.toLowerCase()) || /^[_$]/.test(name) || field.isEmpty) return []
    return { name, field, mayRefuse: PROTECTING.test(name) && !MISPLACED.test(name) }
  })
}
