import { unescape } from 'node:querystring'
import { basicCredentials, type ApiKeyCredential } from 'raftway/callers'
import { isObject, tryParseJson } from 'raftway/content'
import { AddressThrottle } from 'raftway/counters'
import {
  errorReply,
  HttpHeaders,
  reply,
  withHeaders,
  withRetryAfter,
  type PluginHost,
  type Reply,
  type RequestContext,
  toSeconds,
} from 'raftway/plugin'
import { createTokenSigner, listTokenPlans } from '#plugins/auth/tokens/own-tokens.ts'
import type { plugin } from './manifest.ts'
import type { OAuthServerOptions } from './options.ts'

type Host = PluginHost<typeof plugin>
type Client = { readonly id: string; readonly secret: string }

const LIFETIME_SECONDS_DEFAULT = 900
/** As in `key-auth`: failures count only for secrets that are short enough to guess. */
const GUESSABLE_SECRET_CHARS = 20
const FAILURES = { name: 'oauth-server', limit: 20, windowMs: 60_000 }
const TOO_MANY_ATTEMPTS = errorReply('TOO_MANY_ATTEMPTS')

/** RFC 6749 5.1. */
const HEADERS = {
  'Content-Type': 'application/json',
  'Cache-Control': 'no-store',
  Pragma: 'no-cache',
}
const FORM_TYPE = /^application\/x-www-form-urlencoded\s*(;|$)/i
const JSON_TYPE = /^application\/json\s*(;|$)/i
const SINGLE_PARAMETERS = ['grant_type', 'scope', 'client_id', 'client_secret']

/** Returns the handler of requests for tokens (RFC 6749 4.4). */
export function createTokenEndpoint(
  { issuer, audiences: known, lifetime }: OAuthServerOptions,
  host: Host,
): (context: RequestContext) => Reply {
  const { refuse } = host
  const lifetimeSeconds = toSeconds(lifetime) ?? LIFETIME_SECONDS_DEFAULT
  const issuers = host.findService('ownIssuers')
  const authenticate = createClientCheck(host)
  let signer = { version: -1, sign: null as ReturnType<typeof createTokenSigner> }

  return (context) => {
    const { exchange } = context
    const form = exchange.method === 'POST' ? readParameters(context) : null
    if (form === null)
      return refuse(
        'OAUTH_INVALID_REQUEST',
        'the request is not a POST with a form or a JSON object',
      )
    // RFC 6749 3.1: a parameter without a value counts as omitted.
    const values = (name: string): string[] => form.getAll(name).filter((value) => value !== '')
    const repeated = SINGLE_PARAMETERS.find((name) => values(name).length > 1)
    if (repeated !== undefined) return refuse('OAUTH_INVALID_REQUEST', `${repeated} is repeated`)
    const [[grantType], [id = ''], [secret = ''], [scope = '']] = [
      values('grant_type'),
      values('client_id'),
      values('client_secret'),
      values('scope'),
    ]
    if (grantType === undefined) return refuse('OAUTH_INVALID_REQUEST', 'grant_type is missing')
    if (grantType !== 'client_credentials') return refuse('OAUTH_UNSUPPORTED_GRANT_TYPE')
    const basic = readBasic(exchange.header('authorization'))
    if (basic !== null && (secret !== '' || (id !== '' && id !== basic[0]?.id)))
      return refuse('OAUTH_INVALID_REQUEST', 'the client is in both Authorization and the form')
    const key = authenticate(context, basic ?? [{ id, secret }])
    if ('status' in key) return key

    const held = listTokenPlans(key, host.api, host).map((each) => each.scope)
    if (held.length === 0)
      return refuse(
        'OAUTH_UNAUTHORIZED_CLIENT',
        `no Plan of the Consumer has {api: ${host.api}} in its \`access\``,
      )
    const asked = [...new Set(scope.split(' '))].filter((each) => each !== '')
    if (asked.some((each) => !held.includes(each)))
      return refuse(
        'OAUTH_INVALID_SCOPE',
        `the Plans of the Consumer whose \`access\` names this API have the scopes: ${held.join(' ')}`,
      )
    const targets = [...new Set([...values('resource'), ...values('audience')])]
    if (targets.some((each) => !known.includes(each))) return refuse('OAUTH_INVALID_TARGET')

    if (issuers !== null && signer.version !== issuers.version) {
      const isOwn = issuers.findSigningKey(issuer)?.api === host.api
      signer = { version: issuers.version, sign: isOwn ? createTokenSigner(issuer, host) : null }
    }
    if (signer.sign === null)
      return refuse(
        'OAUTH_KEYS_UNAVAILABLE',
        'the gateway has not received the SigningKeySet of this API, or cannot decrypt it',
      )
    const scopes = asked.length > 0 ? asked : held
    const audiences = targets.length > 0 ? targets : known
    const body = JSON.stringify({
      access_token: signer.sign({ key, audiences, scopes, lifetimeSeconds }),
      token_type: 'Bearer',
      expires_in: lifetimeSeconds,
      // Some clients fail if they get a scope that they have not sent.
      scope: asked.join(' ') || undefined,
    })
    return { ...reply({ headers: HEADERS, body }), isLogin: true }
  }
}

/** RFC 6749 requires a form, but generated SDKs also use JSON and the query. Null: the body is unreadable. */
function readParameters({ exchange, outgoing }: RequestContext): URLSearchParams | null {
  const [type, text] = [exchange.header('content-type') ?? '', outgoing.body?.toString() ?? '']
  const isForm = text === '' || FORM_TYPE.test(type)
  const json = isForm ? {} : JSON_TYPE.test(type) && tryParseJson(text)
  if (!isObject(json)) return null
  const form = new URLSearchParams(isForm ? text : '')
  for (const [name, value] of Object.entries(json)) {
    const texts = [value ?? []]
      .flat()
      .map((each) => (typeof each === 'string' ? each : JSON.stringify(each)))
    for (const each of name === 'scope' ? [texts.join(' ')] : texts) form.append(name, each)
  }
  // URLs end up in logs, so the secret is never read from there.
  const ignored = new Set(['client_secret', ...form.keys()])
  for (const [name, value] of new URLSearchParams(exchange.query))
    if (!ignored.has(name)) form.append(name, value)
  return form
}

/** RFC 6749 2.3.1 has both parts form-encoded, but some clients encode nothing. Returns both readings, or null without Basic. */
function readBasic(field: string | undefined): readonly Client[] | null {
  const given = basicCredentials(field)
  if (given === null) return null
  const id = unescape(given.username)
  return [unescape(given.password.replaceAll('+', ' ')), given.password].map((secret) => ({
    id,
    secret,
  }))
}

/** The `apis` of the key apply where the token is used, so they need not list this API. */
function createClientCheck(
  host: Host,
): (context: RequestContext, readings: readonly Client[]) => ApiKeyCredential | Reply {
  const failures = new AddressThrottle(FAILURES, host)
  const challenge = { 'WWW-Authenticate': `Basic realm="${host.api}", charset="UTF-8"` }
  const refuse = (reason: string): Reply =>
    withHeaders(host.refuse('OAUTH_INVALID_CLIENT', reason), challenge)
  return ({ access, exchange: { clientAddress } }, readings) => {
    if (readings.every(({ secret }) => secret === ''))
      return refuse('the request has no client secret')
    const isGuessable = readings.some(({ secret }) => secret.length < GUESSABLE_SECRET_CHARS)
    const waitMs = isGuessable ? failures.waitMs(clientAddress) : 0
    if (waitMs > 0) return withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
    const [key] = readings.flatMap(({ id, secret }) => {
      const found = host.consumers.byApiKey(secret)
      return found?.identity.consumer?.name === id ? found : []
    })
    if (key === undefined) {
      if (isGuessable) failures.count(clientAddress)
      return refuse(
        'no Consumer has this name and key: one is mistyped, was revoked, or is not for this gateway group',
      )
    }
    const { identity } = key
    access.presented = identity
    if (identity.validity(identity) <= host.epochMs())
      return refuse('the key or its Consumer is disabled, or has expired')
    if (identity.consumer?.networks?.hasText(clientAddress) === false)
      return refuse('the address of the client is not in the networks of the Consumer')
    return key
  }
}

/** Formats an error of any plugin as in RFC 6749 5.2. Without a member `error`, some clients would store the body as their token. */
export function formatError(given: Reply): Reply {
  const { code, status, message = '' } = given
  const isOwn = code?.startsWith('OAUTH_') === true && status < 500
  const other =
    status === 429 || status >= 500
      ? 'temporarily_unavailable'
      : status === 401
        ? 'invalid_client'
        : 'invalid_request'
  const error = isOwn ? code.slice('OAUTH_'.length).toLowerCase() : other
  const headers = new HttpHeaders(given.headers)
  for (const [name, value] of Object.entries(HEADERS)) headers.set(name, value)
  const description = message.replaceAll(/[^\x20\x21\x23-\x5b\x5d-\x7e]/g, '')
  return {
    ...given,
    headers,
    body: Buffer.from(JSON.stringify({ error, error_description: description })),
  }
}
