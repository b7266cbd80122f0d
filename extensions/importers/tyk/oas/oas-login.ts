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
import { withoutEmpty } from '../../parts/values.ts'

/** Returns the authentication of a definition in OpenAPI form, or a string that describes what is unsupported, to be reported. */
export function oasLogin(document: Field, context: Context): Login | string {
  const given = document.at('x-tyk-api-gateway', 'server', 'authentication')
  if (!given.at('enabled').isOn) return { type: 'none' }
  for (const [name, what] of [
    ['custom', 'the login by a plugin'],
    ['certificateAuth', 'the login by client certificates'],
  ] as const) {
    if (given.at(name, 'enabled').isOn) return refused(given.at(name), what, context)
  }
  const schemes = given.at('securitySchemes').members.filter(([, each]) => each.at('enabled').isOn)
  const oidc = given.at('oidc')
  const all = [
    ...schemes.map(([name, scheme]) => ({
      scheme,
      component: document.at('components', 'securitySchemes', name),
    })),
    ...(oidc.at('enabled').isOn ? [{ scheme: oidc, component: null }] : []),
  ]
  const [only, other] = all
  const keep = !given.at('stripAuthorizationData').isOn
  const hmac = given.at('hmac')
  if (hmac.at('enabled').isOn) {
    if (only !== undefined) return refused(hmac, 'a second login on the same API', context)
    const [algorithms, skew] = [hmac.at('allowedAlgorithms'), hmac.at('allowedClockSkew')]
    const signed = hmacLogin({ algorithms, skew, keep }, context)
    return typeof signed === 'string' ? refused(hmac, signed, context) : signed
  }
  if (only === undefined) return keyLogin({ header: 'Authorization', query: '', cookie: '', keep })
  if (other !== undefined) return refused(other.scheme, 'a second login on the same API', context)
  const login = loginBy(only, keep, { document, context })
  return typeof login === 'string' ? refused(only.scheme, login, context) : login
}

type Scheme = { readonly scheme: Field; readonly component: Field | null }

function loginBy(
  { scheme, component }: Scheme,
  keep: boolean,
  { document, context }: { readonly document: Field; readonly context: Context },
): Login | string {
  const places = readLocations(scheme, component, keep)
  if (component === null) {
    const providers = scheme.at('providers').items.map((provider) => ({
      issuer: provider.at('issuer'),
      clients: provider
        .at('clientToPolicyMapping')
        .items.map((each) => [each.at('clientId').text, each.at('policyId').text] as const),
    }))
    return openIdLogin(providers, places, context)
  }
  const kind = `${component.at('type').text} ${component.at('scheme').text.toLowerCase()}`.trim()
  if (kind === 'apiKey') {
    if (scheme.at('enableClientCertificate').isOn) return 'the login by client certificates'
    if (scheme.at('signatureValidation', 'enabled').isOn)
      return 'the signature in addition to the key'
    return keyLogin(places)
  }
  if (kind === 'http basic') {
    if (scheme.at('extractCredentialsFromBody', 'enabled').isOn)
      return 'the login by a password in the body'
    context.remarks.lost(scheme, WITHOUT_USERS)
    return basicLogin(keep)
  }
  // With `providers`, another server issues the tokens.
  if (kind === 'oauth2' && scheme.at('providers').isEmpty) {
    const grants = component
      .at('flows')
      .members.map(([flow]) => flow.replace(/[A-Z]/, '_$&').toLowerCase())
    return oauthLogin({ field: scheme, grants }, places, context)
  }
  if (kind !== 'http bearer') return 'the OAuth 2.0 server'
  if (!scheme.at('customClaimValidation').isEmpty) return 'the custom validation of claims'
  const api = document.at('x-tyk-api-gateway', 'info', 'id').text
  return jwtLogin(oasJwt(scheme), api, { places, context })
}

function oasJwt(scheme: Field): Parameters<typeof jwtLogin>[0] {
  const scopes = scheme.at('scopes')
  const skews = ['expiresAtValidationSkew', 'notBeforeValidationSkew', 'issuedAtValidationSkew']
  const allowed = (name: string): string[] => [...scheme.at(`allowed${name}`).texts]
  const [issuers, audiences, sub] = [allowed('Issuers'), allowed('Audiences'), allowed('Subjects')]
  const claims = {
    ...(sub.length > 0 && { sub }),
    ...(scheme.at('jtiValidation', 'enabled').isOn && { jti: { present: true as const } }),
  }
  return {
    checks: withoutEmpty({ issuers, audiences, claims }),
    source: scheme.at('source'),
    jwksUris: scheme.at('jwksURIs').items.map((each) => each.at('url').text),
    signing: scheme.at('signingMethod').text,
    callerClaim: scheme.at('identityBaseField').text,
    policyClaim: scheme.at('policyFieldName').text,
    scopes: {
      claim: scopes.at('claimName').text,
      policies: Object.fromEntries(
        scopes
          .at('scopeToPolicyMapping')
          .items.map((each) => [each.at('scope').text, each.at('policyId').text]),
      ),
    },
    defaultPolicies: scheme.at('defaultPolicies').texts,
    skewSeconds: Math.max(...skews.map((name) => scheme.at(name).number)),
  }
}

/** Only enabled locations are used. If there are none, the document specifies where the key is. */
function readLocations(scheme: Field, component: Field | null, keep: boolean): Locations {
  const fallback = component?.at('name').text || 'Authorization'
  const placeIn = (part: 'header' | 'query' | 'cookie'): string => {
    const place = scheme.at(part)
    if (place.value !== undefined)
      return place.at('enabled').isOn ? place.at('name').text || fallback : ''
    const usual = component?.at('in').text || 'header'
    return usual === part ? fallback : ''
  }
  return { header: placeIn('header'), query: placeIn('query'), cookie: placeIn('cookie'), keep }
}
