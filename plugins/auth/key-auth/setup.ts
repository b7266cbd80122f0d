import {
  API_KEY_CHARS_MAX,
  basicCredentials,
  hashApiKey,
  keepCredential,
  unverifiedRemover,
  type ApiKeyCredential,
  type AuthenticationResult,
  type TeamConsumers,
  type Lockout,
} from 'raftway/callers'
import { compileRegex } from 'raftway/content'
import { cookieValue, queryValues } from 'raftway/http'
import {
  dropCookies,
  dropParameter,
  errorReply,
  HttpHeaders,
  withHeaders,
  withReason,
  type Authenticator,
  type Exchange,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import type { KeyAuthOptions } from './options.ts'
import plugin from './plugin.ts'
import { service, type AdoptionRequest } from './service.ts'

/** The key of a request, and where it came from. `name` is that of the header, the query parameter or the cookie. */
type PresentedKey = {
  readonly key: string
  readonly place: 'header' | 'query' | 'cookie'
  readonly name: string
}

/** Shorter keys can be guessed. */
const GUESSABLE_KEY_CHARS = 20

const DISABLED = errorReply('API_KEY_DISABLED')
const UNVERIFIED = errorReply('API_KEY_UNVERIFIED')

export const setup: Setup<typeof plugin> = (options, host) => {
  const { api } = host
  return {
    authenticator: keyAuth(options, { ...host, api }),
  }
}

/**
 * Authenticates clients by an API key in a header, a query parameter, a cookie, or the user name or password of basic
 * authentication.
 */
function keyAuth(
  options: KeyAuthOptions,
  services: PluginServices & { readonly api: string },
): Authenticator {
  const { consumers, epochMs } = services
  const places = compileLocations(options)
  const { missing, invalid, expired } = buildRefusals(places, services.api)
  const verifiedFromMs = verifiedFrom(options.emailVerified)
  const adopt =
    options.adopt === undefined ? () => null : keyAdoption(options.adopt, invalid, services)

  function authenticate(
    context: RequestContext,
    lockout: Lockout,
  ): AuthenticationResult | Promise<AuthenticationResult> {
    const sent =
      keyIn(context.exchange, places) ??
      (places.isBasic ? basicKey(context.exchange, consumers) : null)
    if (options.keep !== true) strip(context, places, sent)
    if (sent === null) return null
    if (options.keep === true) keepCredential(context, sent)
    const { key } = sent
    context.access.isGuessable = key.length < GUESSABLE_KEY_CHARS
    const found = consumers.byApiKey(key)
    if (found !== null) return admitted(context, found)
    const locked =
      options.adopt !== undefined && context.access.isGuessable ? lockout(context) : null
    if (locked !== null) return locked
    const adopting = adopt(context.exchange, sent)
    if (adopting === null) return invalid
    return adopting.then((refusal) => {
      const adopted = refusal === null ? consumers.byApiKey(key) : null
      return adopted === null ? (refusal ?? invalid) : admitted(context, adopted)
    })
  }

  function admitted(context: RequestContext, found: ApiKeyCredential): AuthenticationResult {
    context.access.presented = found.identity
    if (!found.isEnabled) return DISABLED
    if (found.expiresAtMs !== Infinity && found.expiresAtMs <= epochMs()) return expired
    const { consumer, createdAtMs } = found.identity
    const isExcused = (createdAtMs ?? -Infinity) < verifiedFromMs
    return isExcused || consumer?.spec.emailVerified === true ? found.identity : UNVERIFIED
  }

  const { fields, query } = places
  // Without `keep`, the target expects no key.
  const ofKept = options.keep === true && { removeUnverified: otherKeysRemover(places) }
  return { authenticate, fields, parameter: query ?? undefined, missing, ...ofKept }
}

function otherKeysRemover({
  fields,
  query,
  cookie,
}: KeyLocations): (context: RequestContext) => void {
  const removers = [
    ...fields.map((name) => unverifiedRemover({ place: 'header', name })),
    ...(query === null ? [] : [unverifiedRemover({ place: 'query', name: query })]),
    ...(cookie === null ? [] : [unverifiedRemover({ place: 'cookie', name: cookie })]),
  ]
  return (context) => {
    for (const remove of removers) remove(context)
  }
}

/** Keys created before this time do not need a verified email. Milliseconds since 1970. */
function verifiedFrom(verified: KeyAuthOptions['emailVerified'] = false): number {
  if (typeof verified === 'boolean') return verified ? -Infinity : Infinity
  return Date.parse(verified.from)
}

/** Where requests may carry a key. */
type KeyLocations = {
  /** Lower-case names, in the order in which they are checked. */
  readonly fields: readonly string[]
  /** Null: none. */
  readonly query: string | null
  readonly cookie: string | null
  readonly isBasic: boolean
}

function compileLocations({
  header = 'X-Api-Key',
  query,
  cookie,
  basic,
}: KeyAuthOptions): KeyLocations {
  const names = header === false ? [] : [header].flat()
  return {
    fields: names.map((name) => name.toLowerCase()),
    query: query === undefined || query === false ? null : query,
    cookie: cookie ?? null,
    isBasic: basic ?? false,
  }
}

function keyIn(exchange: Exchange, { fields, query, cookie }: KeyLocations): PresentedKey | null {
  for (const field of fields) {
    const value = exchange.header(field)
    const key = value === undefined ? '' : extractKey(field, value)
    if (key !== '') return { key, place: 'header', name: field }
  }
  if (query !== null && exchange.query !== '') {
    const [inQuery] = queryValues(exchange.query, query)
    if (inQuery !== undefined && inQuery !== '')
      return { key: inQuery, place: 'query', name: query }
  }
  const inCookie = cookie === null ? undefined : cookieValue(exchange.header('cookie'), cookie)
  if (cookie !== null && inCookie !== undefined && inCookie !== '') {
    return { key: inCookie, place: 'cookie', name: cookie }
  }
  return null
}

/** Clients differ: some send the key as the user name with any password, and others as the password of any user. */
function basicKey(exchange: Exchange, consumers: TeamConsumers): PresentedKey | null {
  const { username = '', password = '' } = basicCredentials(exchange.header('authorization')) ?? {}
  const given = [username, password].filter((part) => part !== '')
  const key = given.find((part) => consumers.byApiKey(part) !== null) ?? given[0]
  return key === undefined ? null : { key, place: 'header', name: 'authorization' }
}

const LOWER_B = 98

/** Returns the key in a field, or an empty text. Authorization with another scheme is ignored. */
function extractKey(field: string, value: string): string {
  // A fast check first: most keys do not start with "b".
  if ((value.charCodeAt(0) | 32) === LOWER_B && /^bearer +/i.test(value)) {
    return value.slice('bearer'.length).trim()
  }
  return field === 'authorization' && value.includes(' ') ? '' : value
}

/** Removes the key from the request for the target. Other fields stay, since they may be meant for the target. */
function strip(
  context: RequestContext,
  { fields, query, cookie }: KeyLocations,
  sent: PresentedKey | null,
): void {
  // Another plugin may admit the request, and it may have a key in another spelling.
  if (sent === null)
    context.request.removeReceived(fields.filter((name) => name !== 'authorization'))
  if (sent?.place === 'header') context.request.removeReceived([sent.name])
  if (query !== null) dropParameter(context, query)
  if (cookie !== null) dropCookies(context, (name) => name === cookie)
}

/** The 401 replies. git and skopeo send credentials only after a Basic challenge. */
function buildRefusals({ cookie, fields, isBasic, query }: KeyLocations, api: string) {
  const places = [
    ...fields.map((name) => `the header ${name}`),
    ...(query === null ? [] : [`the query parameter ${query}`]),
    ...(cookie === null ? [] : [`the cookie ${cookie}`]),
    ...(isBasic ? ['basic authentication'] : []),
  ]
  const challenges = new HttpHeaders({
    'WWW-Authenticate': isBasic ? `Basic realm="${api}", charset="UTF-8"` : null,
  })
  challenges.append('WWW-Authenticate', 'ApiKey')
  const challenged = (reply: Reply): Reply => withHeaders(reply, challenges)
  return {
    missing: challenged(
      withReason(errorReply('API_KEY_MISSING'), `there is no key in ${places.join(' or ')}`),
    ),
    invalid: challenged(
      withReason(
        errorReply('API_KEY_INVALID'),
        'no Consumer has this key: it is mistyped, was revoked, or is not for this gateway group',
      ),
    ),
    expired: challenged(errorReply('API_KEY_EXPIRED')),
  }
}

type AdoptOptions = NonNullable<KeyAuthOptions['adopt']>

/** With Retry-After. */
const UNAVAILABLE = withReason(
  errorReply('IDENTITY_UNAVAILABLE'),
  'the key cannot be adopted: the old gateway or the nodes did not respond',
)

/** The last four characters of a shorter key would reveal too much. */
const LAST_FOUR_CHARS_MIN = 16

/**
 * Returns a function that adopts an unknown key. It resolves with null once this gateway knows the key, or with the response for the
 * client: `refused` only if the old gateway has refused the key. Null: the key cannot be adopted.
 */
function keyAdoption(
  { url, until, pattern = '[A-Za-z0-9_-]+' }: AdoptOptions,
  refused: Reply,
  services: PluginServices & { readonly api: string },
): (exchange: Exchange, sent: PresentedKey) => Promise<Reply | null> | null {
  const { api, consumers, epochMs, workerMetrics } = services
  const adoptions = services.service(service)
  const untilMs = Date.parse(until)
  const keys = compileRegex(`^(?:${pattern})$`)
  return (exchange, sent) => {
    const { key } = sent
    if (epochMs() >= untilMs || key.length > API_KEY_CHARS_MAX) return null
    if (!keys.ok || !keys.regex.test(key)) return null
    // The old gateway may ignore case. Another spelling must not evade what was decided here about a key.
    const [lower, upper] = [key.toLowerCase(), key.toUpperCase()]
    if ((consumers.byApiKey(lower) ?? consumers.byApiKey(upper)) !== null) return null
    const named = { api, url, hash: hashApiKey(key), lowerCaseHash: hashApiKey(lower) }
    const adoption =
      key.length < LAST_FOUR_CHARS_MIN ? named : { ...named, lastFour: key.slice(-4) }
    return adoptions.adopt({ adoption, ...asSent(url, exchange, sent) }).then((outcome) => {
      if (outcome === 'refused') return refused
      workerMetrics.of(plugin)[outcome === 'adopted' ? 'keysAdopted' : 'adoptionsFailed'].add(1)
      return outcome === 'adopted' ? null : UNAVAILABLE
    })
  }
}

/** A request to the old gateway, with the key where the client sent it. */
function asSent(
  url: string,
  exchange: Exchange,
  { key, place, name }: PresentedKey,
): Pick<AdoptionRequest, 'target' | 'headers'> {
  if (place === 'header') {
    const value = exchange.header(name) ?? key
    // Without the password: the old gateway must accept the key, and not something that came with it.
    const headers = {
      [name]: /^basic /i.test(value) ? `Basic ${Buffer.from(`${key}:`).toString('base64')}` : value,
    }
    return { target: url, headers }
  }
  if (place === 'cookie') return { target: url, headers: { cookie: `${name}=${key}` } }
  const target = new URL(url)
  target.searchParams.set(name, key)
  return { target: target.href, headers: {} }
}
