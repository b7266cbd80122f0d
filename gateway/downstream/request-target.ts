import { errorMessage } from '#shared/base/traffic-messages.ts'
import type { Refusal } from '../http/http1/head-bounds.ts'
import type { RequestTarget } from '../http/exchange.ts'
import { readHost } from '../http/host.ts'

/** The cached host of a connection: a `HostCache`. */
type KnownHost = {
  readonly authority: string
  readonly host: string | null
  read(authority: string): void
}

const SLASH = 47
const COLON = 58
const NO_CONNECT = errorMessage('BAD_REQUEST.connect')
const NO_URL = errorMessage('BAD_REQUEST.target')
const OTHER_HOST = errorMessage('BAD_REQUEST.target-other-host')
const OTHER_SCHEME = errorMessage('MISDIRECTED_REQUEST.scheme')
const NO_AUTHORITY = errorMessage('BAD_REQUEST.target-host')
const FRAGMENT = errorMessage('BAD_REQUEST.fragment')
const BAD_HOST = errorMessage('BAD_REQUEST.host')

/** The scheme of the connection. `any`: the peer is a trusted proxy, and its client may have used either. */
export type Scheme = 'http' | 'https' | 'any'

/** The parts of a request head that identify the target. */
type Line = {
  readonly target: string
  /** Null: HTTP/1.0 may omit it. */
  readonly host: string | null
}

/**
 * Parses the target of a request line together with its Host, in origin form or absolute form (RFC 9112 3.2.1, 3.2.2).
 * Refuses everything that the gateway and a target might read differently, and repairs nothing. Dot segments
 * are checked later, with the route. An absolute target must also match the Host and the scheme of the connection (RFC 9110
 * 7.4).
 */
export function readTarget(
  { target, host }: Line,
  scheme: Scheme,
  cache: KnownHost,
): RequestTarget | Refusal {
  if (target.charCodeAt(0) === SLASH) return readOrigin(target, host ?? '', cache)
  const start = afterScheme(target)
  if (start === -1) return NO_URL
  const end = endOfAuthority(target, start)
  if (end === start) return NO_AUTHORITY
  const authority = target.slice(start, end)
  const isTls = target.charCodeAt(4) !== COLON
  if (host !== null && !isSameHost(host, authority, isTls)) return OTHER_HOST
  if (scheme !== 'any' && (scheme === 'https') !== isTls) return OTHER_SCHEME
  const rest = target.slice(end)
  const path = rest.charCodeAt(0) === SLASH ? rest : `/${rest}`
  return readOrigin(path, authority, cache)
}

/** RFC 9112 3.2: a client sends the same authority twice. One of them may omit the default port. */
function isSameHost(host: string, authority: string, isTls: boolean): boolean {
  if (host === authority) return true
  const port = isTls ? ':443' : ':80'
  return bare(host, port) === bare(authority, port)
}

function bare(authority: string, port: string): string {
  const lower = authority.toLowerCase()
  return lower.endsWith(port) ? lower.slice(0, -port.length) : lower
}

/**
 * Parses the target of a request with this method. Like `readTarget`, but also allows `*` for OPTIONS (RFC 9112 3.2.4).
 * Refuses CONNECT: a gateway is not a forward proxy.
 */
export function readTargetFor(
  method: string,
  line: Line,
  scheme: Scheme,
  cache: KnownHost,
): RequestTarget | Refusal {
  if (method === 'CONNECT') return NO_CONNECT
  if (line.target.charCodeAt(0) === SLASH) return readOrigin(line.target, line.host ?? '', cache)
  if (line.target !== '*' || method !== 'OPTIONS') return readTarget(line, scheme, cache)
  const authority = line.host ?? ''
  const host = readHost(authority)
  return host === null ? BAD_HOST : { authority, host, path: '*', query: '', hasQuery: false }
}

/** Whether `readTarget` refused the target. */
export function isRefusal(read: RequestTarget | Refusal): read is Refusal {
  return 'code' in read
}

function readOrigin(target: string, named: string, cache: KnownHost): RequestTarget | Refusal {
  if (target.includes('#')) return FRAGMENT
  if (named !== cache.authority) cache.read(named)
  const { authority, host } = cache
  if (host === null) return BAD_HOST
  const question = target.indexOf('?')
  const path = question === -1 ? target : target.slice(0, question)
  const query = question === -1 ? '' : target.slice(question + 1)
  return { authority, host, path, query, hasQuery: question !== -1 }
}

/** Where the authority of `http://…` or `https://…` starts, or -1 for other texts. */
function afterScheme(target: string): number {
  const colon = target.indexOf(':')
  if ((colon !== 4 && colon !== 5) || !target.startsWith('//', colon + 1)) return -1
  const scheme = target.slice(0, colon).toLowerCase()
  return scheme === 'http' || scheme === 'https' ? colon + 3 : -1
}

function endOfAuthority(target: string, start: number): number {
  let at = start
  while (at < target.length) {
    const code = target.charCodeAt(at)
    if (code === SLASH || code === 63 || code === 35) break
    at++
  }
  return at
}
