import type { Field } from '../field.ts'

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
export function unknownFields(
  definition: Field,
): readonly { readonly name: string; readonly field: Field; readonly mayRefuse: boolean }[] {
  return definition.members.flatMap(([name, field]) => {
    if (KNOWN.has(name.toLowerCase()) || /^[_$]/.test(name) || field.isEmpty) return []
    return { name, field, mayRefuse: PROTECTING.test(name) && !MISPLACED.test(name) }
  })
}
