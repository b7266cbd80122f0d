// What an application needs to work below a path prefix that its route strips.
import { KEEP_PATH } from '#shared/routing/compile/rewrite.ts'
import { normalPath } from '#shared/routing/match/normal-path.ts'
import { findValue } from '../http/headers.ts'
import { without } from '../http/hop-by-hop.ts'
import { reply, type Reply } from '../http/reply.ts'
import type { RequestContext } from './context.ts'

const PREFIX_FIELD = 'x-forwarded-prefix'
/** Targets copy a prefix into URLs and pages, so it must not name a host or contain markup. */
const SAFE_PREFIX = /^(?:\/[\w.~%@:+=!$-]+)+$/

/**
 * Sets X-Forwarded-Prefix, unless a plugin has edited it. Returns a redirect if a browser opens the prefix without its final slash,
 * because relative URLs would then resolve outside of it. Call it when the path and the lines for the target are known.
 */
export function applyPublicPrefix(context: RequestContext): Reply | undefined {
  const { exchange, internal } = context
  const prefix = findPublicPrefix(context)
  if (prefix === '') return undefined
  const isRead = exchange.method === 'GET' || exchange.method === 'HEAD'
  if (isRead && exchange.header('accept')?.includes('text/html') && isBarePrefix(context)) {
    const { hasQuery, query } = outermost(context).exchange
    const location = hasQuery ? `${prefix}/?${query}` : `${prefix}/`
    return reply({ status: 301, headers: { Location: location, Vary: 'Accept' } })
  }
  if (!isEdited(context))
    internal.requestLines = `${without(internal.requestLines ?? '', [PREFIX_FIELD])}X-Forwarded-Prefix: ${prefix}\r\n`
  return undefined
}

/** Returns what trusted proxies, a calling gateway and this gateway have stripped from the path, without a final slash. */
export function findPublicPrefix(context: RequestContext): string {
  const { exchange } = context
  const { access } = outermost(context)
  const isTrusted = exchange.isFromProxy || exchange.tls?.isFromGateway === true
  // The headers of an inner request may come from the client's body.
  const reported = isTrusted && access.sentBy === null ? exchange.header(PREFIX_FIELD) : undefined
  const stripped = findStrippedPrefix(context)
  // The header of a trusted proxy then passes unchanged.
  if (stripped === '' && exchange.isFromProxy) return ''
  return ifSafe(reported?.replace(/\/$/, '') ?? '') + stripped
}

/** Whether the client has requested `/app`, and the target gets `/`. */
export function isBarePrefix(context: RequestContext): boolean {
  return findStrippedPrefix(context) === normalPath(outermost(context).exchange.path)
}

function findStrippedPrefix(context: RequestContext): string {
  const { exchange, route, upstream } = context
  if (route === null || upstream?.redirects !== 'translate' || !changesOnlyPrefix(context))
    return ''
  // The internal API counts what both have stripped, if its own upstream translates.
  if (upstream.spec.api !== undefined) return ''
  const called = outermost(context).exchange.path
  const sent = route.traits.rewritePath(exchange.path)
  if (called.endsWith(sent)) return ifSafe(normalPath(called.slice(0, -sent.length)))
  return sent === '/' ? ifSafe(normalPath(called)) : ''
}

/** Other kinds of match may end within a segment, or let the client choose the prefix. */
function changesOnlyPrefix({ calledBy, outgoing, route }: RequestContext): boolean {
  if (route === null || route.traits.rewrite?.to || outgoing.address?.path) return false
  const { match, rewritePath } = route.traits
  if (match !== 'prefix' && rewritePath !== KEEP_PATH.rewritePath) return false
  return calledBy === null || changesOnlyPrefix(calledBy)
}

function isEdited({ calledBy, internal }: RequestContext): boolean {
  return (
    internal.requestDropped?.includes(PREFIX_FIELD) === true ||
    findValue(internal.addedLines, PREFIX_FIELD) !== undefined ||
    (calledBy !== null && isEdited(calledBy))
  )
}

function outermost(context: RequestContext): RequestContext {
  return context.calledBy === null ? context : outermost(context.calledBy)
}

function ifSafe(prefix: string): string {
  return SAFE_PREFIX.test(prefix) ? prefix : ''
}
