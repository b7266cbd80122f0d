import type { Context } from '../context.ts'
import type { Field } from '../field.ts'
import {
  basicLogin,
  hmacLogin,
  jwtLogin,
  keyLogin,
  oauthLogin,
  openIdLogin,
  WITHOUT_USERS,
  refused,
  type Locations,
} from '../callers/logins.ts'
import type { Login } from '../model.ts'

/** Logins that have no equivalent, by the member that switches them on. */
const WITHOUT_COUNTERPART: Readonly<Record<string, string>> = {
  enable_coprocess_auth: 'the login by a plugin',
  use_go_plugin_auth: 'the login by a plugin',
  custom_plugin_auth_enabled: 'the login by a plugin',
}

/** Returns the authentication of a classic definition, or a string that describes what is unsupported, to be reported. */
export function classicLogin(field: Field, context: Context): Login | string {
  // Tyk then skips authentication, regardless of what else is enabled.
  if (field.at('use_keyless').isOn) return { type: 'none' }
  const lost = Object.entries(WITHOUT_COUNTERPART).filter(([name]) => field.at(name).isOn)
  const check = field.at('custom_middleware', 'auth_check')
  const external = field.at('external_oauth', 'enabled')
  const [first] = lost
  if (!check.at('name').isEmpty && !check.at('disabled').isOn) {
    return refused(check, `the login by the plugin ${check.at('name').text}`, context)
  }
  if (external.isOn) return refused(external, 'the login by an OAuth server', context)
  if (first !== undefined) return refused(field.at(first[0]), first[1], context)
  const chosen = [
    'use_oauth2',
    'enable_jwt',
    'use_openid',
    'use_basic_auth',
    'enable_signature_checking',
    'use_standard_auth',
  ].filter((name) => field.at(name).isOn)
  const [only = 'use_standard_auth', other] = chosen
  if (other !== undefined)
    return refused(field.at(other), 'a second login on the same API', context)
  const login = loginBy(only, field, context)
  return typeof login === 'string' ? refused(field.at(only), login, context) : login
}

function loginBy(method: string, field: Field, context: Context): Login | string {
  const api = field.at('api_id').text
  switch (method) {
    case 'use_oauth2': {
      const grants = field.at('oauth_meta', 'allowed_access_types').texts
      return oauthLogin({ field: field.at(method), grants }, readLocations('oauth', field), context)
    }
    case 'enable_jwt':
      return jwtLogin(classicJwt(field), api, { places: readLocations('jwt', field), context })
    case 'use_openid': {
      const providers = field.at('openid_options', 'providers').items.map((provider) => ({
        issuer: provider.at('issuer'),
        clients: provider
          .at('client_ids')
          .members.map(([id, policy]) => [decoded(id), policy.text] as const),
      }))
      return openIdLogin(providers, readLocations('oidc', field), context)
    }
    case 'enable_signature_checking': {
      const [algorithms, skew] = [
        field.at('hmac_allowed_algorithms'),
        field.at('hmac_allowed_clock_skew'),
      ]
      return hmacLogin({ algorithms, skew, keep: !field.at('strip_auth_data').isOn }, context)
    }
    case 'use_basic_auth':
      if (field.at('basic_auth', 'extract_from_body').isOn)
        return 'the login by a password in the body'
      context.remarks.lost(field.at('use_basic_auth'), WITHOUT_USERS)
      return basicLogin(!field.at('strip_auth_data').isOn)
    default: {
      const config = readConfig('authToken', field)
      if (config.at('use_certificate').isOn) return 'the login by client certificates'
      if (config.at('validate_signature').isOn) return 'the signature in addition to the key'
      return keyLogin(readLocations('authToken', field))
    }
  }
}

function readConfig(type: string, field: Field): Field {
  const own = field.at('auth_configs', type)
  return own.isEmpty ? field.at('auth') : own
}

function readLocations(type: string, field: Field): Locations {
  const config = readConfig(type, field)
  const header = config.at('auth_header_name').text || 'Authorization'
  const query = config.at('param_name').text
  const cookie = config.at('cookie_name').text
  return {
    header: config.at('disable_header').isOn ? '' : header,
    query: config.at('use_param').isOn ? query || header : query,
    cookie: config.at('use_cookie').isOn ? cookie || header : '',
    keep: !field.at('strip_auth_data').isOn,
  }
}

function classicJwt(field: Field): Parameters<typeof jwtLogin>[0] {
  const scopes = field.at('scopes', 'jwt')
  const mapping = scopes.isEmpty
    ? field.at('jwt_scope_to_policy_mapping')
    : scopes.at('scope_to_policy')
  const skews = [
    'jwt_expires_at_validation_skew',
    'jwt_not_before_validation_skew',
    'jwt_issued_at_validation_skew',
  ]
  return {
    source: field.at('jwt_source'),
    jwksUris: field.at('jwt_jwks_uris').items.map((each) => each.at('url').text),
    signing: field.at('jwt_signing_method').text,
    callerClaim: field.at('jwt_identity_base_field').text,
    policyClaim: field.at('jwt_policy_field_name').text,
    scopes: {
      claim: scopes.at('scope_claim_name').text || field.at('jwt_scope_claim_name').text,
      policies: Object.fromEntries(mapping.members.map(([scope, { text }]) => [scope, text])),
    },
    defaultPolicies: field.at('jwt_default_policies').texts,
    skewSeconds: Math.max(...skews.map((name) => field.at(name).number)),
  }
}

/** Client ids are in base64. */
function decoded(id: string): string {
  const text = Buffer.from(id, 'base64').toString('utf8')
  return Buffer.from(text).toString('base64').replace(/=+$/, '') === id.replace(/=+$/, '')
    ? text
    : id
}
