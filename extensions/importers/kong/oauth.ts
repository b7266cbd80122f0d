// Kong's plugin `oauth2`, for client credentials. Source: Kong, `kong/plugins/oauth2`.
import { hashedKey } from '#cli/consumers/import/rows.ts'
import { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'
import type { Names } from '../parts/names.ts'
import type { Remarks } from '../parts/remarks.ts'
import { describeNewClientId, hasTokenServer, WITHOUT_ISSUERS } from '../parts/token-servers.ts'
import type { ImportedDefinition } from '../source.ts'
import type { RouteDraft } from './draft.ts'
import type { PluginReader } from './plugin-reader.ts'
import { addLogin, convertKeep } from './plugins/access.ts'
import type { Fields } from './read/fields.ts'

/** RFC 6749 3.3. No client can ask for another one. */
const SCOPE = /^[\x21\x23-\x5b\x5d-\x7e]{1,256}$/
const OTHER_GRANTS = ['enable_authorization_code', 'enable_implicit_grant', 'enable_password_grant']

/** `oauth2`: tokens that Kong issued. `linkTokenServers` completes it. */
export const readOAuth: PluginReader = (config, draft, site) => {
  const { place, remarks } = site
  const others = OTHER_GRANTS.filter((name) => config.flag(name) === true)
  const hasGrant = config.flag('enable_client_credentials') === true
  const header = config.text('auth_header_name') ?? 'authorization'
  const scopes = config.texts('scopes')
  const keep = convertKeep(config)
  const oauth = {
    place,
    scopes,
    lifetimeSeconds: config.number('token_expiration') ?? 7_200,
    isGlobal: config.flag('global_credentials') === true,
  }
  addLogin('jwt', config, draft, site)
  config.ignore('provision_key', 'refresh_token_ttl', 'reuse_refresh_token', 'pkce', 'realm')
  config.ignore('persistent_refresh_token', 'mandatory_scope', 'accept_http_if_already_terminated')
  if (!hasGrant || !hasTokenServer()) {
    closeOAuthRoute(draft, place, 'oauth2 has a counterpart only for client credentials', remarks)
    return
  }
  for (const name of others)
    remarks.lost(
      `${place}.config.${name}`,
      'this grant needs an identity provider: its clients get no tokens',
    )
  if (scopes.length > 0)
    remarks.changed(
      `${place}.config.scopes`,
      'targets get no X-Authenticated-Scope, and a client that asks for no scope gets all',
    )
  draft.oauth = oauth
  draft.plugins.jwt = {
    ...(header.toLowerCase() !== 'authorization' && { header }),
    query: 'access_token',
    ...keep,
    ...WITHOUT_ISSUERS,
  }
  // Kong overwrites them, so targets trust them.
  draft.request.remove.add('X-Authenticated-Scope').add('X-Authenticated-Userid')
}

/** Reports why a route with `oauth2` responds with 503. */
export function closeOAuthRoute(
  draft: RouteDraft,
  place: string,
  reason: string,
  remarks: Remarks,
): void {
  remarks.lost(place, `${reason}; the paths respond with 503 until you decide`)
  draft.closedBy ??= 'the plugin oauth2'
}

/** Returns the client's secret as a key, or null. `consumer` is the name that the client must send. */
export function convertClient(
  fields: Fields,
  consumer: string,
  { known, remarks }: { readonly known: Set<string>; readonly remarks: Remarks },
): ReturnType<typeof hashedKey> | null {
  const [id, secret] = [fields.text('client_id') ?? '', fields.text('client_secret') ?? '']
  const [missing] = fields.missing
  const faults = [
    missing !== undefined && `${missing} is not set`,
    fields.text('client_type') === 'public' && 'a public client cannot use client credentials',
    (secret === '' || secret.length > API_KEY_CHARS_MAX) && 'it is empty or too long',
    fields.flag('hash_secret') === true &&
      /^\$(argon2|2[aby]|pbkdf2)/.test(secret) &&
      'it is hashed',
    known.has(secret) && 'another credential has the same value',
  ]
  const fault = faults.find((each) => each !== false)
  if (fault !== undefined) {
    remarks.lost(
      fields.place,
      `the client secret: ${fault}; \`raftway key create ${consumer}\` creates a new one`,
    )
    return null
  }
  known.add(secret)
  if (id !== consumer) remarks.changed(fields.place, describeNewClientId(id, consumer))
  return hashedKey(secret)
}

/**
 * Returns a Plan for each scope, or one if there are none. Kong grants every scope to every client. `apis` are those that issue or
 * accept tokens.
 */
export function buildScopePlans(
  drafts: readonly RouteDraft[],
  apis: readonly string[],
  names: Names,
): readonly ImportedDefinition[] {
  if (apis.length === 0) return []
  const scopes = new Set(
    drafts.flatMap(({ oauth }) => oauth?.scopes ?? []).filter((each) => SCOPE.test(each)),
  )
  return (scopes.size === 0 ? ['oauth-client'] : [...scopes]).map((scope) => {
    const name = names.allocate(scope, 'scope')
    const spec = { ...(name !== scope && { scope }), access: apis.map((api) => ({ api })) }
    return { kind: 'Plan', name, spec }
  })
}
