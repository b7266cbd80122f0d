import { cookieValue, queryValues } from 'raftway/http'
import {
  encodeHeaderValue,
  errorReply,
  withHeaders,
  type Exchange,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import { keepCredential, unverifiedRemover, type CredentialLocation } from 'raftway/callers'
import type { TokenLocationOptions } from './options.ts'

/** Length of a bearer token. Longer tokens are rejected without a lookup. @limit Authentication */
const BEARER_CHARS_MAX = 16 * 1024

/** Responses for refused tokens (RFC 6750 3). */
export const TOKEN_REPLIES = {
  missing: challenged(errorReply('TOKEN_MISSING'), ''),
  invalid: invalid(errorReply('TOKEN_INVALID')),
  otherUrl: {
    ...invalid(errorReply('TOKEN_INVALID')),
    reason: 'the audience of the token is another URL of this API',
  },
  otherType: invalid(errorReply('TOKEN_INVALID.type')),
  bound: invalid(errorReply('TOKEN_INVALID.bound')),
  revoked: invalid(errorReply('TOKEN_INVALID.revoked')),
  expired: invalid(errorReply('TOKEN_EXPIRED')),
  claims: challenged(errorReply('SCOPE_INSUFFICIENT.claims'), 'error="insufficient_scope"'),
  noConsumer: errorReply('ACCESS_DENIED.no-consumer'),
  unavailable: errorReply('IDENTITY_UNAVAILABLE'),
  unusable: errorReply('PLUGIN_UNUSABLE.secret'),
}

/** The response for a token without the required scopes. */
export function insufficientScope(scopes: readonly string[]): Reply {
  const scope = scopes.length === 0 ? '' : `, scope="${scopes.filter(isScope).join(' ')}"`
  return challenged(errorReply('SCOPE_INSUFFICIENT.scopes'), `error="insufficient_scope"${scope}`)
}

function invalid(reply: Reply): Reply {
  return challenged(reply, `error="invalid_token", error_description="${reply.message ?? ''}"`)
}

function challenged(reply: Reply, parameters: string): Reply {
  const challenge = parameters === '' ? 'Bearer' : `Bearer ${parameters}`
  return withHeaders(reply, { 'WWW-Authenticate': encodeHeaderValue(challenge) })
}

/** RFC 6749 3.3: characters allowed in a quoted scope. */
function isScope(text: string): boolean {
  return /^[\x21\x23-\x5b\x5d-\x7e]+$/.test(text)
}

/** Where requests may carry a token. */
export type TokenLocations = {
  /**
   * Returns the token of a request, or null without one. A token that is too long becomes empty, which is never valid.
   */
  readonly find: (exchange: Exchange) => string | null
  /** Lower-case names of header fields that carry nothing but a token. */
  readonly fields: readonly string[]
  /** Notes that the token of a request is valid. With `keep`, the target gets it. */
  readonly accept: (context: RequestContext) => void
  /** See Authenticator. */
  readonly removeUnverified: (context: RequestContext) => void
}

/** Returns the token places for the options of a plugin. */
export function tokenLocations({
  header,
  query,
  cookie,
  keep,
}: TokenLocationOptions): TokenLocations {
  const name = header === false ? null : (header ?? 'Authorization').toLowerCase()
  // Authorization may carry another kind of credential, which has a space after its scheme.
  const isBare = (field: string): boolean =>
    name !== 'authorization' || (header !== undefined && !field.includes(' '))
  const fields = name === null ? [] : [name]
  const given = (exchange: Exchange): (CredentialLocation & { readonly token: string }) | null => {
    const field = name === null ? undefined : exchange.header(name)
    if (name !== null && field !== undefined && field !== '') {
      const token = afterScheme(field) ?? (isBare(field) ? field.trim() : null)
      if (token !== null) return { place: 'header', name, token }
    }
    if (query !== undefined && exchange.query !== '') {
      const [token = ''] = queryValues(exchange.query, query)
      if (token !== '') return { place: 'query', name: query, token }
    }
    if (cookie === undefined) return null
    const token = cookieValue(exchange.header('cookie'), cookie) ?? ''
    return token === '' ? null : { place: 'cookie', name: cookie, token }
  }
  const ofHeader = name === null ? null : unverifiedRemover({ place: 'header', name })
  const ofQuery = query === undefined ? null : unverifiedRemover({ place: 'query', name: query })
  const ofCookie =
    cookie === undefined ? null : unverifiedRemover({ place: 'cookie', name: cookie })
  // Another scheme may be meant for the target. A target that expects a token may ignore the scheme, so only Basic passes then.
  const isForTarget = (field: string): boolean =>
    keep === true ? /^basic [\w+/=]+$/i.test(field) : !isBare(field) && !/\bbearer\b/i.test(field)
  return {
    find: (exchange) => {
      const token = given(exchange)?.token ?? null
      return token !== null && token.length > BEARER_CHARS_MAX ? '' : token
    },
    fields,
    accept(context) {
      const location = keep === true ? given(context.exchange) : null
      if (location !== null) keepCredential(context, location)
    },
    removeUnverified(context) {
      if (name !== 'authorization' || !isForTarget(context.exchange.header(name) ?? ''))
        ofHeader?.(context)
      ofQuery?.(context)
      ofCookie?.(context)
    },
  }
}

const SCHEME = 'bearer '

/** Returns the text after "Bearer ", or null without that prefix. */
function afterScheme(field: string): string | null {
  if (field.length < SCHEME.length || field.charCodeAt(SCHEME.length - 1) !== 32) return null
  if (field.slice(0, SCHEME.length).toLowerCase() !== SCHEME) return null
  return field.slice(SCHEME.length).trim()
}
