import { getOwnMember, asObject, type JsonObject } from '#shared/text/json.ts'
import type { ImportInput } from '../../source.ts'
import type { Scheme } from '../checks.ts'
import { schemeAt, type ApiDocument } from '../document.ts'
import { toList, toText } from '../servers.ts'

/** Where Google's gateway looks for a token by default. Our plugin always reads `Authorization`. */
const USUAL_LOCATIONS = { query: 'access_token' }

/** Returns what a security scheme required at Google's gateway. */
export function googleScheme(document: ApiDocument, input: ImportInput, name: string): Scheme {
  const { scheme, place } = schemeAt(document, name)
  const unknown = (text: string, below = ''): Scheme => ({
    type: 'unknown',
    place: place + below,
    text,
  })
  const { type, in: position, name: field } = scheme
  if (type === 'apiKey' && typeof field === 'string') {
    const known = (['header', 'query', 'cookie'] as const).find((each) => each === position)
    return known === undefined
      ? unknown('no plugin can read keys from there', '.in')
      : { type: 'key', in: known, name: field }
  }
  const given = tokenFields(scheme)
  const issuer = toText(given.issuer)
  if (issuer === '')
    return unknown('the document does not specify how these credentials are checked')
  const jwks = toText(given.jwks) || resolveKeySource(issuer, input)
  if (jwks === '') return unknown('the document does not specify where the keys of the issuer are')
  const audiences = parseAudiences(given.audiences, document)
  if (audiences.length === 0) {
    return unknown('the document does not specify the audiences of tokens. Add them to it')
  }
  const places = convertTokenLocations(toList(given.locations))
  if (places === null)
    return unknown('the plugin jwt cannot read tokens from there', given.locationsAt)
  return { type: 'token', token: { issuer, jwks, audiences, places } }
}

type TokenFields = {
  readonly issuer: unknown
  readonly jwks: unknown
  readonly audiences: unknown
  readonly locations: unknown
  readonly locationsAt: string
}

/** Each OpenAPI version has different names for these fields. */
function tokenFields(scheme: JsonObject): TokenFields {
  const auth = scheme['x-google-auth']
  if (auth !== undefined) {
    const { issuer, jwksUri: jwks, audiences, jwtLocations: locations } = asObject(auth)
    return { issuer, jwks, audiences, locations, locationsAt: '.x-google-auth.jwtLocations' }
  }
  return {
    issuer: scheme['x-google-issuer'] ?? scheme['x-issuer'],
    jwks: scheme['x-google-jwks_uri'] ?? scheme['x-jwks_uri'],
    audiences: scheme['x-google-audiences'],
    locations: scheme['x-google-jwt-locations'],
    locationsAt: '.x-google-jwt-locations',
  }
}

/** Google's gateway finds the keys of an issuer by OpenID Connect Discovery, and those of its own service accounts by their name. */
function resolveKeySource(issuer: string, input: ImportInput): string {
  if (/^[^/]+@[^/]+$/.test(issuer)) {
    return `https://www.googleapis.com/service_accounts/v1/metadata/x509/${issuer}`
  }
  const url = /^https?:\/\//.test(issuer) ? issuer : `https://${issuer}`
  const found = input.document(`${url.replace(/\/$/, '')}/.well-known/openid-configuration`)
  return toText(getOwnMember(found, 'jwks_uri'))
}

/** A comma-separated string, or a list. If absent, tokens must be issued for the service itself. */
function parseAudiences(given: unknown, { root, version }: ApiDocument): readonly string[] {
  const texts = Array.isArray(given) ? given.map(String) : toText(given).split(',')
  const audiences = texts.map((text) => text.trim()).filter((text) => text !== '')
  if (audiences.length > 0) return audiences
  const server = URL.parse(toText(getOwnMember(toList(root['servers'])[0], 'url')))
  const host = version === '2.0' ? toText(root['host']) : (server?.host ?? '')
  return host === '' ? [] : [`https://${host}`]
}

/** Null: tokens in several headers or parameters, or with a prefix other than Bearer. */
function convertTokenLocations(
  locations: readonly unknown[],
): { readonly header?: string | false; readonly query?: string } | null {
  if (locations.length === 0) return USUAL_LOCATIONS
  const headers = new Set<string>()
  const queries = new Set<string>()
  for (const location of locations.map(asObject)) {
    const prefix = toText(location['value_prefix'] ?? location['valuePrefix'])
      .trim()
      .toLowerCase()
    const { header, query } = location
    if (prefix !== '' && prefix !== 'bearer') return null
    if (typeof header === 'string') headers.add(header.toLowerCase())
    if (typeof query === 'string') queries.add(query)
  }
  // Only Google's own proxy in front of the gateway sends this one.
  if (headers.size > 1) headers.delete('x-goog-iap-jwt-assertion')
  if (headers.size > 1 || queries.size > 1) return null
  const [header = false] = headers
  const [query] = queries
  return {
    ...(header !== 'authorization' && { header }),
    ...(query !== undefined && { query }),
  }
}
