import { hostNamed } from '#shared/definitions/upstreams/host-header.ts'
import { isInternalHost } from '#shared/routing/match/hosts.ts'
import type { CompiledTarget } from '#shared/routing/types.ts'
import type { RequestContext } from '../context.ts'
import { httpsUrl } from '../https-redirect.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import { findPublicPrefix, isBarePrefix } from '../public-prefix.ts'

/** Response headers in which a target may include its own address: those for `translateAddresses`. */
export const ADDRESS_NAMES = [
  'location',
  'content-location',
  'set-cookie',
  'link',
  'refresh',
  'operation-location',
  'azure-asyncoperation',
  'upload-concat',
  'use-as-dictionary',
  'service-worker-allowed',
  'hx-location',
  'hx-push-url',
  'hx-redirect',
  'hx-replace-url',
  'x-inertia-location',
]
/** Their lengths, as bits. */
export const ADDRESS_SIZES = ADDRESS_NAMES.reduce((bits, { length }) => bits | (1 << length), 0)
const LINES = new RegExp(`^(${ADDRESS_NAMES.join('|')}):(.*)`, 'gim')

/** Request headers with URLs of other resources of the target: those of WebDAV (RFC 4918 10.3, 10.4) and of tus. */
const REQUEST_NAMES = ['destination', 'if', 'upload-concat']
const REQUEST_SIZES = REQUEST_NAMES.reduce((bits, { length }) => bits | (1 << length), 0)
const REQUEST_LINES = new RegExp(`^(${REQUEST_NAMES.join('|')}):(.*)`, 'gim')

/** Whether `translateAddresses` may find something in header lines. Decided once for a stored response. */
export function containsAddresses(headers: ReadonlyHeaders): boolean {
  return headers.serialize().search(LINES) >= 0
}

/**
 * Replaces addresses of the target in the headers of ADDRESS_NAMES with the address that the
 * client requested. Without that, a client would be sent to a host that it cannot reach, and a browser would never return the cookie.
 * `lines` are header lines with their CRLF.
 */
export function translateAddresses(lines: string, context: RequestContext): string {
  return withCookieFlags(withClientAddresses(lines, context), context.upstream?.cookieFlags)
}

function withClientAddresses(lines: string, context: RequestContext): string {
  if (context.upstream === null || context.upstream.redirects === 'keep') return lines
  const isOnlyWhole = context.upstream.redirects === 'absolute'
  const translate = (address: string): string => translateUrl(address, context)
  return lines.replaceAll(LINES, (line, name: string, value: string) => {
    const given = value.trim()
    const field = name.toLowerCase()
    if (field === 'set-cookie' && isOnlyWhole) return line
    const translated =
      field === 'set-cookie'
        ? translateCookie(given, context)
        : given.replace(URLS_IN[field] ?? /.+/, (part) =>
            part.startsWith('"') ? part : translate(part),
          )
    return translated === given ? line : `${name}: ${translated}`
  })
}

/** The URLs in a field value. Link also matches quoted parameters, so that a `<` within them is skipped (RFC 8288 3). */
const URLS_IN: Readonly<Record<string, RegExp>> = {
  link: /"(?:[^"\\]|\\.)*(?:"|$)|(?<=<)[^<>]*(?=>)/g,
  refresh: /(?<=^[\d.]{1,12} ?[;,] {0,4}(?:url ?= ?)?['"]?)(?:https?:|\/)[^'"]*/i,
  'use-as-dictionary': /(?<=(?:^|[, ])match=")[^"]*/,
  'upload-concat': /(?<=[; ])(?:https?:|\/)\S*/gi,
  if: /(?<=<)(?:https?:|\/)[^<>]*(?=>)/gi,
}

/** Translates a URL from the target into the one that the client must call. */
export function translateUrl(url: string, context: RequestContext): string {
  const redirects = context.upstream?.redirects ?? 'keep'
  const isKept = redirects === 'keep' || (redirects === 'absolute' && !WHOLE.test(url))
  return isKept ? url : translateAddress(url, context)
}

/** Whether `translateRequestUrls` may find something in a request. */
export function hasRequestUrls({ internal, outgoing }: RequestContext): boolean {
  const { method } = outgoing
  // A plugin may have set Destination.
  if (method === 'MOVE' || method === 'COPY') return true
  return method !== 'GET' && internal.exchange.fields.hasAny(REQUEST_NAMES, REQUEST_SIZES)
}

/**
 * Translates the URLs in request header lines for the target, if they are on the same host and below the same prefix as the request.
 * `origin` is the scheme and the Host that the target gets.
 */
export function translateRequestUrls(
  lines: string,
  origin: string,
  context: RequestContext,
): string {
  const { exchange, route, upstream } = context
  if (route === null || upstream?.redirects !== 'translate') return lines
  const translate = (url: string): string => {
    const [, scheme, authority, path = '', rest = ''] = ADDRESS.exec(url) ?? []
    const named =
      authority === undefined ? null : bareAuthority(authority, scheme?.toLowerCase() === 'https')
    if (named !== null && named !== calledAuthority(context)) return url
    const { restorePath: restore, rewritePath } = route.traits
    const rewritten = rewritePath(path)
    if (restore(rewritten, exchange.path) !== path) return url
    const isSameHost = origin.endsWith(`//${exchange.authority}`)
    return isSameHost && rewritten === path
      ? url
      : `${named === null ? '' : origin}${rewritten}${rest}`
  }
  return lines.replaceAll(
    REQUEST_LINES,
    (_line, name: string, value: string) =>
      `${name}:${value.replace(URLS_IN[name.toLowerCase()] ?? /\S+/, translate)}`,
  )
}

const WHOLE = /^(https?:)?\/\//i

/** Scheme, authority, path, and what follows. */
const ADDRESS = /^(?:(?:(https?):)?\/\/([^/\\?#]*))?([^?#]*)(.*)$/i

function translateAddress(address: string, context: RequestContext): string {
  const [, scheme, authority, path = '', rest = ''] = ADDRESS.exec(address) ?? []
  const { exchange } = context
  if (authority === undefined) {
    const restored = restorePath(path, context)
    // Without its prefix, a path such as `/v2//a.example` would be the address of another host (RFC 3986 4.2).
    const isHost = restored !== path && /^\/\t*[/\\]/.test(restored)
    return `${isHost ? originOf(context) : ''}${restored}${rest}`
  }
  const isTls = scheme === undefined ? exchange.isTls : scheme.toLowerCase() === 'https'
  const bare = bareAuthority(authority, isTls)
  if (exchange.host === '' || !isTarget(bare, context)) return address
  const target = `${path === '' ? '' : restorePath(path, context)}${rest}`
  if (isTls && !exchange.isTls) {
    // The target received the client's host, and redirects to https on it.
    if (bare === bareAuthority(exchange.authority, false)) return `https://${authority}${target}`
    // It redirects the client to the same URL over https. Translating that to http would loop forever.
    if (isSameUrl(target, context)) return httpsUrl(exchange, null)
  }
  return `${originOf(context)}${target}`
}

/** Relative paths stay: clients resolve them (RFC 9110 10.2.2). */
function restorePath(path: string, context: RequestContext): string {
  const { exchange, route } = context
  if (route === null || !path.startsWith('/')) return path
  const restored = route.traits.restorePath(path, exchange.path)
  const prefix = restored === path ? '' : findPublicPrefix(context)
  // A target that follows X-Forwarded-Prefix has also added what earlier proxies have stripped.
  return prefix !== '' && `${path}/`.startsWith(`${prefix}/`) ? path : restored
}

function originOf({ exchange }: RequestContext): string {
  return `${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`
}

function isSameUrl(target: string, { exchange }: RequestContext): boolean {
  const { hasQuery, method, path, query } = exchange
  const isRead = method === 'GET' || method === 'HEAD'
  return isRead && target.replace(/#.*$/, '') === `${path}${hasQuery ? `?${query}` : ''}`
}

const LOCAL_HOSTS = ['localhost', '127.0.0.1', '[::1]', '0.0.0.0']

/** Whether an authority belongs to a target, or is one that the target received in Host or X-Forwarded-Host. */
function isTarget(authority: string, context: RequestContext): boolean {
  const sentHost = sentAuthority(context)
  if (authority === sentHost || authority === calledAuthority(context)) return true
  const host = parseHost(sentHost)
  return listTargets(context).some(
    ({ authority: own, host: address, origin, port }) =>
      authority === own ||
      authority === origin.slice(origin.indexOf('//') + 2) ||
      // Some servers append their listening port to the Host that they received.
      authority === `${host}:${port}` ||
      // For a remote target, localhost is the client's machine, as in the OAuth redirect of a native application.
      (isLoopbackHost(address) && LOCAL_HOSTS.some((name) => authority === `${name}:${port}`)),
  )
}

/** Returns the Host that targets received, unless it was their own. */
function sentAuthority(context: RequestContext): string {
  return hostNamed(context.upstream?.hostHeader)?.toLowerCase() ?? calledAuthority(context)
}

function calledAuthority({ exchange }: RequestContext): string {
  return bareAuthority(exchange.authority, exchange.isTls)
}

function listTargets({
  upstream,
  internal: { discovered },
}: RequestContext): readonly CompiledTarget[] {
  return discovered?.map(({ target }) => target) ?? upstream?.targets ?? []
}

/** Returns an authority in lower case, without the default port of its scheme. */
export function bareAuthority(authority: string, isTls: boolean): string {
  return authority.toLowerCase().replace(isTls ? /\.?:443$/ : /\.?:80$/, '')
}

function parseHost(authority: string): string {
  return authority.replace(/:\d*$/, '')
}

const ATTRIBUTE = /^(\s*(path|domain)\s*=\s*)(.*)$/i

function translateCookie(cookie: string, context: RequestContext): string {
  const sticky = context.upstream?.sticky
  // The gateway's own cookie is in the lines of a response that several clients share.
  if (sticky?.type === 'cookie' && cookie.startsWith(`${sticky.name}=`)) return cookie
  // Browsers refuse these with a path other than `/`, or with a domain (RFC 6265bis 4.1.3.2).
  if (/^__host-/i.test(cookie)) return cookie
  const [pair = '', ...attributes] = cookie.split(';')
  const translated = attributes.map((attribute) => {
    const [, start = '', name = '', value = ''] = ATTRIBUTE.exec(attribute) ?? []
    if (name === '') return attribute
    const isPath = name.toLowerCase() === 'path'
    return start + (isPath ? translateCookiePath(value, context) : translateDomain(value, context))
  })
  // The default path of a cookie from `/app` is `/`, the whole host (RFC 6265 5.1.4).
  if (!attributes.some((each) => /^\s*path\s*=/i.test(each)) && isBarePrefix(context))
    translated.push(` Path=${translateCookiePath('/', context)}`)
  return [pair, ...translated].join(';')
}

/** The target's root is also served at `/app`, which gets no cookie with `Path=/app/` (RFC 6265 5.1.4). */
function translateCookiePath(path: string, context: RequestContext): string {
  const restored = restorePath(path, context)
  const isRoot = path === '/' && context.route?.traits.match === 'prefix'
  return isRoot ? restored.replace(/(?<=.)\/$/, '') : restored
}

function translateDomain(domain: string, context: RequestContext): string {
  const name = domain.trim().replace(/^\./, '').toLowerCase()
  const { authority, host: called } = context.exchange
  // An internal API has the host of its caller.
  const host = isInternalHost(called) ? parseHost(authority.toLowerCase()) : called
  if (name === '' || host === '' || isWithin(host, name)) return domain
  const own = [
    parseHost(sentAuthority(context)),
    ...listTargets(context).flatMap((target) => [target.host, target.serverName]),
  ]
  return own.some((each) => isWithin(each, name)) ? host : domain
}

function isWithin(host: string, domain: string): boolean {
  return host === domain || host.endsWith(`.${domain}`)
}

/** Sets attributes, such as `Secure` or `SameSite=Lax`, on every `Set-Cookie` among header lines. */
function withCookieFlags(lines: string, flags: readonly string[] | undefined): string {
  if (flags === undefined || flags.length === 0) return lines
  const names = flags.map(attributeName)
  return lines.replaceAll(/^set-cookie:[^\r\n]*/gim, (line) => {
    const [pair = '', ...attributes] = line.split(';')
    const kept = attributes.filter(
      (each) => each.trim() !== '' && !names.includes(attributeName(each)),
    )
    return `${[pair, ...kept].join(';')}; ${flags.join('; ')}`
  })
}

function attributeName(attribute: string): string {
  return attribute.replace(/=.*/s, '').trim().toLowerCase()
}
