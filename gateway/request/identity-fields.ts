import { FIELD, fieldIdOfName } from '../http/http1/field-names.ts'
import type { IdentityHeaders } from '#shared/registry/identity-headers.ts'
import { normalHeaderName } from '#shared/text/name-spellings.ts'
import type { Check, RequestContext } from './context.ts'
import { IDENTITY_FIELDS } from './forward/rewrite-request.ts'
import { dropFields } from './plugin-request.ts'

/**
 * Removes identity fields on routes without authentication. The target may trust these fields, because another route sets them. In an
 * internal API, the calling API has set them.
 */
export function dropForged(context: RequestContext): undefined {
  if (context.calledBy === null) removeForgedHeaders(context, IDENTITY_FIELDS)
}

/** The credentials that a route handles itself. */
type RouteCredentials = {
  /** The headers that its authenticators read. They decide whether the target gets a verified one. */
  readonly fields: readonly string[]
  /** The schemes of Authorization that it verifies and forwards. */
  readonly schemes: readonly string[]
}

/** Returns the check that removes the identity headers of an API from a request, before any plugin runs. Null: there are none. */
export function identityHeaderRemover(
  { set, verified, schemes }: IdentityHeaders,
  own: RouteCredentials,
  headersOf: (caller: RequestContext) => IdentityHeaders,
): Check | null {
  const read = own.fields.map(normalHeaderName)
  // Plugins and services must still see a credential that the gateway replaces.
  const isCredential = (name: string): boolean => name === 'authorization' || read.includes(name)
  const removed: RemovedHeaders = {
    hidden: set.filter((name) => !isCredential(name)).filter(isRemovable),
    dropped: [
      ...set.filter(isCredential),
      ...verified.filter((name) => !read.includes(name)),
    ].filter(isRemovable),
    schemes: schemes.filter((scheme) => !own.schemes.includes(scheme)),
  }
  if (Object.values(removed).flat().length === 0) return null
  return (context) => {
    let left = removed
    for (let caller = context.calledBy; caller !== null; caller = caller.calledBy)
      left = excludeCallerHeaders(headersOf(caller), left)
    if (left.hidden.length > 0) removeForgedHeaders(context, left.hidden)
    if (left.dropped.length > 0) dropFields(context, left.dropped)
    if (left.schemes.some((scheme) => hasScheme(context, scheme)))
      dropFields(context, AUTHORIZATION)
    return undefined
  }
}

/** `hidden`: plugins do not see them either. */
type RemovedHeaders = Readonly<Record<'hidden' | 'dropped' | 'schemes', readonly string[]>>

const AUTHORIZATION = ['authorization']

/** A calling API has removed the client's values of its own identity headers, and may have set them since. */
function excludeCallerHeaders(
  caller: IdentityHeaders,
  { hidden, dropped, schemes }: RemovedHeaders,
): RemovedHeaders {
  const trusted = [...IDENTITY_FIELDS, ...caller.set, ...caller.verified]
  const isLeft = (name: string): boolean => !trusted.includes(name)
  return {
    hidden: hidden.filter(isLeft),
    dropped: dropped.filter(isLeft),
    schemes: schemes.filter(
      (scheme) => isLeft('authorization') && !caller.schemes.includes(scheme),
    ),
  }
}

/** Cookie has much besides an identity. The gateway already controls the fields that it interprets. */
function isRemovable(name: string): boolean {
  const id = fieldIdOfName(name)
  return name !== 'cookie' && (id === FIELD.OTHER || id === FIELD.OF_PROXIES)
}

/** Many targets that expect a token ignore the scheme before it, so everything but a password counts as `bearer`. */
function hasScheme({ exchange }: RequestContext, scheme: string): boolean {
  const field = exchange.header('authorization')?.toLowerCase()
  if (field === undefined) return false
  if (scheme === 'bearer') return !/^basic [\w+/=]+$/.test(field)
  return field.split(',').some((value) => value.trim().startsWith(scheme))
}

/** Hides the fields from the target, and from later plugins too: a template or a script would trust them as the caller's identity. */
export function removeForgedHeaders(context: RequestContext, names: readonly string[]): void {
  // This also covers trailers.
  dropFields(context, names)
  const { fields } = context.internal.exchange
  for (let at = 0; at < fields.count; at++) {
    if (fields.isNamed(at, names)) return fields.keep((each) => !fields.isNamed(each, names))
  }
}
