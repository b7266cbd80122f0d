import type { Request, Response } from 'express'
import { RaftwayError } from '#shared/base/errors.ts'
import { SESSION_KEY_HEADER } from './session-protocol.ts'
import { COOKIE_PREFIX } from './manifest.ts'
import type { SignedSession } from './signed-session.ts'
import type { Identity } from '#control-plane/ports.ts'
import type { RequestHead } from '#control-plane/api/request-head.ts'

/**
 * Returns the session that a call presents, or null unless it has both parts. Throws UNAUTHENTICATED if a page of another
 * origin sent the call.
 */
export function readSession(request: RequestHead, identity: Identity | null): SignedSession | null {
  const given = request.headers[SESSION_KEY_HEADER]
  if (typeof given !== 'string') return null
  const [key = '', text = readCookie(request.headers.cookie, cookieName(identity))] =
    given.split('~')
  if (text === null) return null
  assertOwnPage(request)
  return { text, key }
}

/**
 * Sets the cookie of a new session, and returns what the page must send in SESSION_KEY_HEADER. A gateway in front of the
 * node would remove the cookie, so there the page gets both parts.
 */
export function deliverSession(
  { text, key }: SignedSession,
  to: {
    readonly request: Request
    readonly response: Response
    readonly identity: Identity | null
    readonly isSecure: boolean
  },
): string {
  if (/ raftway(,|$)/.test(to.request.headers.via ?? '')) return `${key}~${text}`
  to.response.setHeader('Set-Cookie', sessionCookies(to.identity, text, to.isSecure))
  return key
}

/** Throws UNAUTHENTICATED unless the console's own page, or no page at all, sent the call. */
export function assertOwnPage({ method = 'GET', headers }: RequestHead): void {
  const { origin, host } = headers
  const site = headers['sec-fetch-site']
  const isReading = method === 'GET' || method === 'HEAD'
  // Browsers omit Sec-Fetch-Site for plain HTTP from other machines. In that case only Origin is available.
  const isOwn =
    site === undefined
      ? origin === undefined || URL.parse(origin)?.host === host?.toLowerCase()
      : site === 'same-origin' || (site === 'none' && isReading)
  if (isOwn) return
  const detail =
    'The request comes from a web page of another origin, so the console session is ignored. Behind a proxy, ' +
    'the proxy must forward the Host header.'
  throw new RaftwayError('UNAUTHENTICATED', detail)
}

/**
 * Returns the values of Set-Cookie that start a session, or end it (`text` null). The browser itself limits the cookie to the folder
 * of the call, which is correct under any path prefix. Page scripts cannot read it.
 * \n`isSecure`: the browser sees https. A proxy may have terminated TLS, so only the page's URL shows this.
 *
 * Over plain HTTP there are two: browsers that refuse `Secure` there keep the first, the others replace it with the second.
 */
export function sessionCookies(
  identity: Identity | null,
  text: string | null,
  isSecure: boolean,
): readonly string[] {
  const plain = `${cookieName(identity)}=${text ?? ''}; HttpOnly; SameSite=Strict${text === null ? '; Max-Age=0' : ''}`
  const secure = `${plain}; Secure`
  return isSecure ? [secure] : [plain, secure]
}

/** Browsers share cookies among the ports of a host, where several clusters may have nodes. */
function cookieName(identity: Identity | null): string {
  return `${COOKIE_PREFIX}${(identity?.clusterId ?? 'none').replace(/[^\w-]/g, '').slice(0, 12)}`
}

/** Returns the value of a cookie, or null. */
export function readCookie(header: string | undefined, name: string): string | null {
  for (const pair of (header ?? '').split(';')) {
    const at = pair.indexOf('=')
    if (pair.slice(0, at).trim() === name) return pair.slice(at + 1).trim() || null
  }
  return null
}
