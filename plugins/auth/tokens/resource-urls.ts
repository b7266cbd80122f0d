// With `oauth-resource`, clients ask for a token for the URL that they call (RFC 8707). Some accept no other spelling of it than their
// own, such as `/mcp/` or `/mcp?toolset=a`. A token for such a URL below an audience is valid, but only at that URL.
import type { Claims } from 'raftway/callers'
import type { Exchange, PluginSite, RequestContext } from 'raftway/plugin'

/** A URL parser removes dot segments and white space, and reads a backslash as a slash. `/team/../mcp` must not become `/mcp`. */
const DISGUISED = /^[^?]*(?:[\0- \\]|\/(?:\.|%2e){1,2}(?:[/?#]|$))/i

/** Marks the claims of a token with the audiences of the key that has verified it. A token cannot contain a symbol. */
export const KEY_AUDIENCES = Symbol('audiences of the key')

/** The audiences that the token plugins of a route list. */
export function listedAudiences(plugins: PluginSite['plugins']): readonly string[] {
  const { jwt, 'oauth2-introspection': introspection } = plugins
  return [...(jwt?.keys ?? []), jwt, introspection].flatMap((each) => each?.audiences ?? [])
}

/** The scheme and the host that the client used. */
export function clientOrigin({ authority, isTls }: Exchange): string {
  return `${isTls ? 'https' : 'http'}://${authority}`
}

/** Whether a URL is the audience, or has its origin and a path at or below it. A final slash and a query make no difference. */
export function isBelow(url: string, audience: string): boolean {
  const [own, base] = [URL.parse(url), URL.parse(audience)]
  if (own === null || base === null || !/^https?:$/.test(base.protocol)) return false
  if (base.search !== '') return own.href === base.href
  return (
    own.origin === base.origin && `${own.pathname}/`.startsWith(base.pathname.replace(/\/?$/, '/'))
  )
}

/** Adds those audiences of a token that are below a listed one. `isForRequest` must check each request with such a token. */
export function withUrlsBelow(listed: readonly string[], ofToken: unknown): readonly string[] {
  const urls = [ofToken]
    .flat()
    .filter((each) => typeof each === 'string')
    .filter((url) => !DISGUISED.test(url))
  return [...listed, ...urls.filter((url) => listed.some((audience) => isBelow(url, audience)))]
}

/** False if a token has no listed audience, and was issued for a URL below one that is not the URL which the client called. */
export function isForRequest(
  claims: (Claims & { readonly [KEY_AUDIENCES]?: readonly string[] }) | null,
  ofRoute: readonly string[] | undefined,
  context: RequestContext,
): boolean {
  if (ofRoute === undefined) return true
  const listed = claims?.[KEY_AUDIENCES] ?? ofRoute
  const ofToken = [claims?.['aud']].flat().filter((each) => typeof each === 'string')
  if (ofToken.some((each) => listed.includes(each))) return true
  const below = withUrlsBelow(listed, ofToken).slice(listed.length)
  const { exchange } = firstRequest(context)
  const called = `${clientOrigin(exchange)}${exchange.path}${exchange.hasQuery ? `?${exchange.query}` : ''}`
  // Clients also normalize `https://a.example` to `https://a.example/`.
  const valid = [called, ...listed].map((each) => URL.parse(each)?.href)
  return below.length === 0 || below.some((each) => valid.includes(URL.parse(each)?.href))
}

/** The client's own request, which an internal API continues or a tool call is made for. */
function firstRequest(context: RequestContext): RequestContext {
  const outer = context.calledBy ?? context.access.sentBy
  return outer === null ? context : firstRequest(outer)
}
