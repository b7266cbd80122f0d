import { allowedName } from '../../parts/names.ts'
import { hasTokenServer, WITHOUT_ISSUERS } from '../../parts/token-servers.ts'
import type { Context } from '../context.ts'
import { fromBase64 } from '../effects.ts'
import type { Field } from '../field.ts'
import type { Login, Plugins, TokenPolicies } from '../model.ts'
import { getOwnMember } from '#shared/text/json.ts'
import { formatDuration } from '#shared/text/duration.ts'

/** As in the plugin `hmac`. */
const SIGNATURE_AGE_SECONDS_MAX = 86_400

/** Where requests carry their credential. An empty string: not in that location. */
export type Locations = {
  readonly header: string
  readonly query: string
  readonly cookie: string
  /** Whether the target gets it too. */
  readonly keep: boolean
}

/** Returns the login by API key. */
export function keyLogin(locations: Locations): Login {
  const { header, ...others } = convertLocations(locations)
  const plugins: Plugins = {
    'key-auth': locations.header.toLowerCase() === 'x-api-key' ? others : { header, ...others },
    // Clients keep sending old keys after a migration. That must not lock out their address.
    authentication: { attempts: false },
  }
  return { type: 'login', plugins, policies: null }
}

/** Reports an unsupported login, and returns its description. */
export function refused(field: Field, what: string, { remarks }: Context): string {
  remarks.lost(field, `${what} does not carry over. The API responds with 503 until it has a login`)
  return what
}

/** Explains what happens to the users of `basicLogin`. */
export const WITHOUT_USERS =
  'passwords cannot be read here: give the users new ones with "raftway consumer password set"'

/** Returns the login by user name and password. */
export function basicLogin(keep: boolean): Login {
  return { type: 'login', plugins: { 'basic-auth': keep ? { keep } : {} }, policies: null }
}

/** Returns the login by signed requests, and reports the signatures that it no longer accepts. */
export function hmacLogin(
  given: { readonly algorithms: Field; readonly skew: Field; readonly keep: boolean },
  { remarks }: Context,
): Login | string {
  const wanted = given.algorithms.texts
  const algorithms = HMAC_ALGORITHMS.filter((name) => wanted.length === 0 || wanted.includes(name))
  if (algorithms.length === 0) return `the login by signatures with ${wanted.join(', ')}`
  if (algorithms.length !== wanted.length) {
    remarks.changed(given.algorithms, `clients must sign with ${algorithms.join(', ')}`)
  }
  const seconds = Math.min(Math.ceil(given.skew.number / 1_000), SIGNATURE_AGE_SECONDS_MAX)
  const skew = formatDuration(seconds * 1_000)
  if (seconds <= 0)
    remarks.changed(given.skew, 'signatures expire after 5 minutes: see hmac.maxAge')
  const plugins: Plugins = {
    hmac: {
      forms: ['draft-cavage'],
      algorithms,
      components: ['date'],
      ...(seconds > 0 && { maxAge: skew, skew }),
      ...(given.keep && { keep: true }),
    },
  }
  return { type: 'login', plugins, policies: null }
}

const HMAC_ALGORITHMS = ['hmac-sha256', 'hmac-sha384', 'hmac-sha512'] as const

type Jwt = Exclude<Plugins['jwt'], false | undefined>
type TokenKey = NonNullable<Jwt['keys']>[number]

function convertLocations({ header, query, cookie, keep }: Locations) {
  return {
    // Tyk also accepts tokens without "Bearer".
    header: header !== '' && header,
    ...(query === '' ? {} : { query }),
    ...(cookie === '' ? {} : { cookie }),
    ...(keep ? { keep } : {}),
  }
}

/** Returns the login by tokens of Tyk's own server, without its issuers. `grants` are named as in RFC 6749. */
export function oauthLogin(
  { field, grants }: { readonly field: Field; readonly grants: readonly string[] },
  places: Locations,
  { remarks }: Context,
): Login | string {
  if (!grants.includes('client_credentials') || !hasTokenServer()) return 'the OAuth 2.0 server'
  const others = grants.filter((grant) => grant !== 'client_credentials')
  if (others.length > 0)
    remarks.lost(
      field,
      `clients get no tokens for ${others.join(', ')}: that needs an identity provider`,
    )
  remarks.note(
    `${field.place}: only APIs with OAuth accept its tokens. Clients come from the file of GET /tyk/oauth/clients/API_ID`,
  )
  const jwt = { ...convertLocations(places), ...WITHOUT_ISSUERS }
  return { type: 'login', plugins: { jwt }, policies: null, tokenServer: field }
}

/** A provider of OpenID Connect, and the policy of each of its clients. */
export type Provider = {
  readonly issuer: Field
  readonly clients: readonly (readonly [clientId: string, policy: string])[]
}

/** Returns the login by tokens of OpenID providers. A string explains why there is none. */
export function openIdLogin(
  providers: readonly Provider[],
  places: Locations,
  context: Context,
): Login | string {
  const keys: TokenKey[] = []
  const named = findPlans(
    providers.flatMap((provider) => provider.clients),
    context,
  )
  if (typeof named === 'string') return named
  for (const { issuer } of providers) {
    const base = issuer.text.replace(/\/$/, '')
    const found = context.input.document(`${base}/.well-known/openid-configuration`)
    const uri = getOwnMember(found, 'jwks_uri')
    if (typeof uri !== 'string') {
      context.remarks.lost(
        issuer,
        'the provider did not report where its keys are: write `jwt.keys` yourself',
      )
      return `the keys of ${issuer.text}`
    }
    keys.push(providers.length === 1 ? { jwks: uri } : { jwks: uri, issuer: issuer.text })
  }
  const byIssuer = Map.groupBy(providers, ({ issuer }) => issuer.text)
  const plansByIssuer = Object.fromEntries(
    Array.from(byIssuer, ([issuer, same]) => {
      const own = findPlans(
        same.flatMap(({ clients }) => clients),
        context,
      )
      return [issuer, typeof own === 'string' ? {} : own.plans]
    }),
  )
  if (keys.length === 0 || named.ids.length === 0) return 'a login without providers or clients'
  const jwt: Jwt = {
    ...convertLocations(places),
    keys,
    issuers: providers.map(({ issuer }) => issuer.text),
    // Tyk's clients send ID tokens.
    otherTypes: ['id'],
    scopes: { claim: 'aud', ...(byIssuer.size > 1 ? { plansByIssuer } : { plans: named.plans }) },
  }
  return { type: 'login', plugins: { jwt }, policies: { ids: named.ids, callerClaim: 'sub' } }
}

const WITHOUT_POLICIES = 'a login by policies that are in no file'

type NamedPlans = { readonly plans: Record<string, string>; readonly ids: readonly string[] }

/** Finds the Plans of policies. As in Tyk, a policy that does not exist grants no access. */
function findPlans(
  policies: readonly (readonly [value: string, policy: string])[],
  { policies: known }: Context,
): NamedPlans | string {
  if (known.all === null && policies.length > 0) return WITHOUT_POLICIES
  const found = policies.flatMap(([value, id]) => {
    const policy = known.byId(id)
    return policy === undefined ? [] : [{ value, id, plan: policy.tokenPlan }]
  })
  return {
    plans: Object.fromEntries(found.map(({ value, plan }) => [value, plan])),
    ids: [...new Set(found.map(({ id }) => id))],
  }
}

/** A login by signed tokens, as both forms of definitions have it. */
export type GivenJwt = {
  /** Base64 of a PEM, a secret or an address; or the address itself. */
  readonly source: Field
  readonly jwksUris: readonly string[]
  readonly signing: string
  /** The claim that names the caller. */
  readonly callerClaim: string
  /** The claim that names a policy. */
  readonly policyClaim: string
  readonly scopes: { readonly claim: string; readonly policies: Readonly<Record<string, string>> }
  readonly defaultPolicies: readonly string[]
  readonly skewSeconds: number
  /** Conditions on claims, which only the OpenAPI form has. */
  readonly checks?: Pick<Jwt, 'issuers' | 'audiences' | 'claims'>
}

/** Returns the login by signed tokens. A string explains why there is none. */
export function jwtLogin(
  given: GivenJwt,
  api: string,
  { places, context }: { readonly places: Locations; readonly context: Context },
): Login | string {
  const keys = tokenKeys(given, api, context)
  if (typeof keys === 'string') return keys
  const { policyClaim, scopes, defaultPolicies } = given
  if (policyClaim !== '' && context.policies.all === null) return WITHOUT_POLICIES
  // Any policy for the API may be in a token.
  const inTokens = context.policies.forApi(api).map(({ id }) => [id, id] as const)
  const named = findPlans(policyClaim === '' ? Object.entries(scopes.policies) : inTokens, context)
  const usual = findPlans(
    defaultPolicies.slice(0, 1).map((id) => ['', id] as const),
    context,
  )
  if (typeof named === 'string') return named
  if (typeof usual === 'string') return usual
  const claim = policyClaim || scopes.claim || 'scope'
  const byDefault = usual.plans['']
  if (named.ids.length === 0 && byDefault === undefined) return 'a login by tokens without a policy'
  const jwt: Jwt = {
    ...convertLocations(places),
    keys,
    ...given.checks,
    scopes: {
      ...(named.ids.length === 0 ? {} : { claim, plans: named.plans }),
      ...(byDefault === undefined ? {} : { default: byDefault }),
      // A token that names a policy gets no other.
      ...(byDefault === undefined || policyClaim === '' ? {} : { claim, others: 'refuse' }),
    },
    ...(given.skewSeconds > 30
      ? { skew: formatDuration(Math.min(given.skewSeconds, 3_600) * 1_000) }
      : {}),
    requireExpiry: false,
  }
  const ids = [...new Set([...named.ids, ...usual.ids])]
  const policies: TokenPolicies = { ids, callerClaim: given.callerClaim || 'sub' }
  return { type: 'login', plugins: { jwt }, policies }
}

function tokenKeys(
  { source, jwksUris, signing }: GivenJwt,
  api: string,
  { secrets }: Context,
): TokenKey[] | string {
  if (jwksUris.length > 0) return jwksUris.map((jwks) => ({ jwks }))
  const isUrl = /^https?:\/\//.test(source.text)
  const text = (isUrl ? source.text : (fromBase64(source.text) ?? '')).trim()
  if (/^https?:\/\//.test(text)) return [{ jwks: text }]
  if (text.includes('-----BEGIN')) return [{ pem: text }]
  if (signing !== 'hmac' || text === '') return 'a login by tokens without their keys'
  const secret = allowedName(`${api}-tokens`) || 'tokens'
  // A secret may have any bytes.
  const isText = /^[ -~]+$/.test(fromBase64(source.text) ?? '')
  secrets.set(secret, isText ? (fromBase64(source.text) ?? '') : source.text)
  return [isText ? { secret } : { secret, encoding: 'base64' }]
}
