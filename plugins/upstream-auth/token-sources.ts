import { tryParseJson } from 'raftway/content'
import {
  clientAuthentication,
  describeConnectionFailure,
  oauthClient,
  oauthTransport,
  type SendToUrl,
} from 'raftway/http'
import { describeError } from 'raftway/util'

/** Length of a token that `upstream-auth` sends or exchanges. @limit Other plugins */
const UPSTREAM_TOKEN_CHARS_MAX = 16 * 1_024
const RESPONSE_BYTES_MAX = 128 * 1_024
/** For a response without `expires_in`, and for AWS credentials, which the SDK renews itself. */
const LIFETIME_MS_DEFAULT = 300_000
const LIFETIME_MS_MAX = 86_400_000
const AWS_MS_MAX = 10_000
/** RFC 8693 2.2.2 specifies `invalid_request` for an invalid subject token. Issuers also use the others. */
const CALLERS_ERRORS = new Set([
  'invalid_request',
  'invalid_grant',
  'invalid_token',
  'access_denied',
])

/** A request for an OAuth token. */
export type OauthSource = {
  readonly type: 'oauth'
  /** A hash of all other members. */
  readonly key: string
  readonly client: {
    readonly tokenUrl: string
    readonly clientId: string
    readonly clientAuth: 'basic' | 'basic-unencoded' | 'post'
    readonly ca: string | null
    readonly timeoutMs: number
    readonly form: Readonly<Record<string, string>>
  }
  readonly secret: string
  /** The token to exchange. Empty: none. */
  readonly subject: string
}

/** Where a token comes from. The token of `aws` is the gateway's own credentials, as JSON. */
export type TokenSource =
  | OauthSource
  | { readonly type: 'aws'; readonly key: 'aws'; readonly subject: '' }

/** Why there is no token. `isCallers`: the issuer has rejected the caller's token. */
export type TokenFailure = {
  readonly type: 'failure'
  readonly reason: string
  readonly isCallers: boolean
}

/** The result of one call to a source. */
export type TokenOutcome =
  | { readonly type: 'token'; readonly value: string; readonly lifetimeMs: number }
  | TokenFailure

/** Calls token endpoints, and the credential chain of the AWS SDK. */
export class TokenSources {
  readonly #send: SendToUrl
  /** Exchanges, which any client can cause, must not delay the gateway's own tokens. */
  readonly #pools = { own: {}, exchanges: {} }
  #awsChain: (() => Promise<{ readonly expiration?: Date }>) | null = null

  constructor(send: SendToUrl) {
    this.#send = send
  }

  /** Never rejects. */
  async fetch(source: TokenSource): Promise<TokenOutcome> {
    return source.type === 'aws' ? this.#aws() : this.#oauth(source)
  }

  async #oauth({ client, secret, subject }: OauthSource): Promise<TokenOutcome> {
    const { tokenUrl, clientId, ca, timeoutMs } = client
    const { origin, pathname } = new URL(tokenUrl)
    const endpoint = `the token endpoint ${origin}${pathname}`
    const transport = oauthTransport(this.#send, {
      pool: subject === '' ? this.#pools.own : this.#pools.exchanges,
      ca: ca ?? undefined,
      timeoutMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    })
    try {
      const { oauth, options } = await oauthClient(transport)
      const { grant_type: grant = '', ...form } = client.form
      const response = await oauth.genericTokenEndpointRequest(
        { issuer: origin, token_endpoint: tokenUrl },
        { client_id: clientId },
        clientAuthentication(oauth, secret, client.clientAuth),
        grant,
        subject === '' ? form : { ...form, subject_token: subject },
        options,
      )
      // The library's own parser rejects responses that are common, such as one without `token_type`.
      const body = Object(tryParseJson(await response.text())) as Readonly<Record<string, unknown>>
      return response.ok
        ? tokenIn(body, subject, endpoint)
        : refusalIn(body, response.status, { endpoint, secret, subject })
    } catch (error) {
      return tokenFailure(`${endpoint} did not respond: ${describeConnectionFailure(error)}`)
    }
  }

  async #aws(): Promise<TokenOutcome> {
    const late = Promise.withResolvers<never>()
    const timer = setTimeout(
      late.reject,
      AWS_MS_MAX,
      new Error(`no response within ${AWS_MS_MAX} ms`),
    ).unref()
    try {
      const { defaultProvider } = await import('@aws-sdk/credential-provider-node')
      this.#awsChain ??= defaultProvider()
      const credentials = await Promise.race([this.#awsChain(), late.promise])
      const leftMs = (credentials.expiration?.getTime() ?? Infinity) - Date.now()
      return {
        type: 'token',
        value: JSON.stringify(credentials),
        lifetimeMs: Math.min(leftMs, LIFETIME_MS_DEFAULT),
      }
    } catch (error) {
      return tokenFailure(`the gateway has no AWS credentials: ${describeError(error)}`)
    } finally {
      clearTimeout(timer)
    }
  }
}

/** Whether a value can be sent as a token in a header. */
export function isToken(value: unknown): value is string {
  return (
    typeof value === 'string' && value.length <= UPSTREAM_TOKEN_CHARS_MAX && /^[!-~]+$/.test(value)
  )
}

/** A failure that is not the caller's fault. */
export function tokenFailure(reason: string): TokenFailure {
  return { type: 'failure', reason, isCallers: false }
}

function tokenIn(
  body: Readonly<Record<string, unknown>>,
  subject: string,
  endpoint: string,
): TokenOutcome {
  const { access_token: value, token_type: type, expires_in: seconds } = body
  if (!isToken(value)) return tokenFailure(`${endpoint} returned no usable \`access_token\``)
  // Issuers have many names for a bearer token, such as `BearerToken` of Apigee.
  if (typeof type === 'string' && /^(?:d?pop|mac)$/i.test(type))
    return tokenFailure(
      `${endpoint} returned a ${type} token, which needs a proof: configure it for bearer tokens`,
    )
  const givenMs = Number.parseFloat(String(seconds)) * 1_000
  const ownMs = Number.isNaN(givenMs) ? (remainingMs(value) ?? LIFETIME_MS_DEFAULT) : givenMs
  // An expired token of a caller must not go on working from the cache.
  const subjectMs = subject === '' ? Infinity : (remainingMs(subject) ?? LIFETIME_MS_DEFAULT)
  return { type: 'token', value, lifetimeMs: Math.min(ownMs, subjectMs, LIFETIME_MS_MAX) }
}

/** The time until a JWT expires. Null: the token is not a JWT with `exp`. */
function remainingMs(token: string): number | null {
  const payload = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()
  const { exp } = Object(tryParseJson(payload)) as Readonly<Record<string, unknown>>
  return typeof exp === 'number' ? exp * 1_000 - Date.now() : null
}

/** Reports only the error code: a description may quote the request. */
function refusalIn(
  { error }: Readonly<Record<string, unknown>>,
  status: number,
  {
    endpoint,
    secret,
    subject,
  }: { readonly endpoint: string; readonly secret: string; readonly subject: string },
): TokenFailure {
  const isCode =
    typeof error === 'string' &&
    /^[a-z_]{1,40}$/.test(error) &&
    error !== secret &&
    error !== subject
  return {
    type: 'failure',
    reason: `${endpoint} responded with ${status}${isCode ? ` (${error})` : ''}`,
    isCallers: subject !== '' && status < 500 && isCode && CALLERS_ERRORS.has(error),
  }
}
