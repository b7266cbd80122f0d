import { addressLists, cacheFor, convertCors, apiLimit } from '../common-plugins.ts'
import { certificatePlugins } from '../callers/certificates.ts'
import type { Context } from '../context.ts'
import { sizeEffect, headersEffect } from '../effects.ts'
import type { Field } from '../field.ts'
import type { GivenHeaders } from '../headers.ts'
import type { Login, Plugins, Target, TykApi, TykVersion, VersionChoice } from '../model.ts'
import { withEffects } from '../routes/route-settings.ts'
import { lostDiscovery, NOWHERE, reportedTarget, type GivenTargets } from '../targets.ts'
import { classicEndpoints, noteProcessor, type EndpointContext } from './classic-endpoints.ts'
import { classicLogin } from './classic-login.ts'
import { Refusals } from '../refusals.ts'

/** Reads a definition in the classic form. */
export function classicApi(field: Field, context: Context): TykApi {
  const refusals = new Refusals(context.remarks)
  reportPlugins(field, refusals)
  refusals.all.push(...unknown(field, context))
  reportOthers(field, context)
  const proxy = field.at('proxy')
  const listenPath = proxy.at('listen_path').text || '/'
  const login = refusals.or(classicLogin(field, context), { type: 'none' })
  const hasLogin = !field.at('use_keyless').isOn
  const certificates = field.at('use_mutual_tls_auth').isOn
    ? refusals.or(certificatePlugins(field.at('client_certificates'), { hasLogin }, context), {})
    : {}
  const target = refusals.or(classicTarget(field, context), NOWHERE)
  const cache = field.at('cache_options')
  const place: VersionContext = {
    definition: field,
    refusals,
    listenPath,
    strips: proxy.at('strip_listen_path').isOn,
    targetPath: target.path,
    reading: context.settings.reading,
    context,
    cache: {
      seconds: cache.at('enable_cache').isOn ? cache.at('cache_timeout').number || 60 : 0,
      headers: cache.at('cache_by_headers').texts,
      codes: cache.at('cache_response_codes'),
    },
    processors: new Map(
      field.at('response_processors').items.map((each) => [each.at('name').text, each]),
    ),
  }
  return {
    id: field.at('api_id').text || field.at('id').text || field.at('slug').text,
    name: field.at('name').text || field.at('slug').text || field.at('api_id').text,
    listenPath,
    stripsListenPath: place.strips,
    host: field.at('domain_disabled').isOn ? '' : field.at('domain').text,
    groups: context.groupsOf(field),
    target,
    login,
    plugins: { ...commonPlugins(field, login, place), ...certificates },
    ...readVersions(field, place),
    refusals: refusals.all,
  }
}

type VersionContext = EndpointContext & { readonly refusals: Refusals }

/** Reports custom plugins and custom authentication. */
function reportPlugins(field: Field, refusals: Refusals): void {
  const custom = field.at('custom_middleware')
  for (const list of ['pre', 'post_key_auth', 'post', 'response']) {
    for (const each of custom.at(list).items) {
      if (!each.at('disabled').isOn && !each.isEmpty)
        refusals.add(each, `the plugin ${each.at('name').text}`)
    }
  }
  const bundle = field.at('custom_middleware_bundle')
  if (bundle.text !== '' && !field.at('custom_middleware_bundle_disabled').isOn) {
    refusals.add(bundle, `the bundle ${bundle.text}`)
  }
  const graphql = field.at('graphql')
  const isPlain = graphql.at('execution_mode').text === 'proxyOnly'
  if (graphql.at('enabled').isOn && !isPlain) refusals.add(graphql, 'the GraphQL engine')
  const pins = field.at('pinned_public_keys')
  // Without verification, the pins were the only check of the target.
  if (!pins.isEmpty && targetTraits(field.at('proxy')).isUnverified)
    refusals.add(pins, 'public key pinning')
  for (const [, version] of field.at('version_data', 'versions').members) {
    if (!version.at('use_extended_paths').isOn) continue
    for (const list of ['virtual', 'go_plugin']) {
      for (const each of version.at('extended_paths', list).items) {
        if (!each.at('disabled').isOn) refusals.add(each, `the plugin on ${each.at('path').text}`)
      }
    }
  }
}

/** Reports non-empty members that the importer does not recognize, and returns those that may restrict access. Tyk ignores the others too. */
function unknown(definition: Field, { remarks }: Context): readonly string[] {
  return definition.members.flatMap(([name, field]) => {
    if (KNOWN.has(name.toLowerCase()) || /^[_$]/.test(name) || field.isEmpty) return []
    if (!PROTECTING.test(name) || MISPLACED.test(name)) {
      remarks.note(`${field.place}: Tyk has no such member here, so the import ignores it`)
      return []
    }
    remarks.lost(
      field,
      `${name} is not supported, and may have rejected requests. The API responds with 503`,
    )
    return name
  })
}

/** Reports unsupported settings that do not restrict access. */
function reportOthers(field: Field, { remarks }: Context): void {
  const lost = (at: Field, text: string): void => {
    if (!at.isEmpty) remarks.lost(at, text)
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
  if (discovery.isOn) return lostDiscovery(discovery, remarks)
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

function commonPlugins(field: Field, login: Login, { cache, context }: EndpointContext): Plugins {
  const { remarks } = context
  const limit = field.at('global_rate_limit')
  const hasLists = !field.at('ip_access_control_disabled').isOn
  const allowed = hasLists && field.at('enable_ip_whitelisting').isOn
  const blocked = hasLists && field.at('enable_ip_blacklisting').isOn
  const isCached = cache.seconds !== 0 && field.at('cache_options', 'cache_all_safe_requests').isOn
  return {
    ...addressLists(
      allowed ? field.at('allowed_ips') : null,
      blocked ? field.at('blacklisted_ips') : null,
      remarks,
    ),
    ...(field.at('CORS', 'enable').isOn
      ? convertCors((name) => field.at('CORS', name), remarks)
      : {}),
    ...(!limit.at('disabled').isOn && apiLimit(limit.at('rate').number, limit.at('per').number)),
    ...(isCached && cacheFor(cache)),
    ...(login.type !== 'none' && field.at('disable_quota').isOn ? { quota: { cost: 0 } } : {}),
  }
}

function readVersions(
  field: Field,
  place: VersionContext,
): { readonly versions: readonly TykVersion[]; readonly choice: VersionChoice | null } {
  const data = field.at('version_data')
  const all = data.at('versions').members
  const versions = all.map(([name, version]) => readVersion(name, version, place))
  const unversioned = data.at('not_versioned').value
  const isVersioned = unversioned === undefined ? all.length > 1 : !unversioned && all.length > 0
  if (!isVersioned) {
    // Then Tyk does not look at `expires` of the version.
    const only = versions[0] ?? readVersion('', data.at('versions', 'Default'), place)
    const endsAt = parseExpiry(field.at('expiration').text)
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
  const last = parseExpiry(field.at('expiration').text)
  const ending = versions.map((each) =>
    last !== null && (each.endsAt ?? last) >= last ? { ...each, endsAt: last } : each,
  )
  return { versions: ending, choice }
}

function readVersion(name: string, version: Field, place: VersionContext): TykVersion {
  const { context, definition, refusals } = place
  const override = version.at('override_target')
  const given = {
    urls: [{ url: override.text, weight: 1 }],
    ...targetTraits(definition.at('proxy')),
  }
  const target = refusals.or(
    override.text === '' ? null : reportedTarget(override, given, context.remarks),
    null,
  )
  const isOn = (member: string): boolean => !version.at(`${member}_disabled`).isOn
  const request = {
    set: version.at('global_headers').members,
    remove: version.at('global_headers_remove').items,
  }
  const plugins = withEffects({}, [
    isOn('global_headers') ? headersEffect('request', request, context) : null,
    headersEffect('response', responseHeaders(version, place), context),
    isOn('global_size_limit') ? sizeEffect(version.at('global_size_limit')) : null,
  ])
  const targetPath = target?.path ?? place.targetPath
  const endpoints = classicEndpoints(version, { ...place, targetPath })
  return { name, endsAt: parseExpiry(version.at('expires').text), target, plugins, endpoints }
}

/** Returns the edits of all responses: those of the version, and those in the options of the processor. */
function responseHeaders(version: Field, place: VersionContext): GivenHeaders {
  const isOn = !version.at('global_response_headers_disabled').isOn
  const options = place.processors.get('header_injector')?.at('options')
  const set = isOn ? version.at('global_response_headers').members : []
  const remove = isOn ? version.at('global_response_headers_remove').items : []
  if (options === undefined) {
    if (set.length > 0) noteProcessor(version, place.context)
    return { set: [], remove }
  }
  return {
    set: [...set, ...options.at('add_headers').members],
    remove: [...remove, ...options.at('remove_headers').items],
  }
}

/** Reads `2026-01-31 00:00`. Null: the version does not expire. */
export function parseExpiry(text: string): string | null {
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
