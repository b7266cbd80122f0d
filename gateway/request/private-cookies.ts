import type { Fields } from '../http/http1/fields.ts'
import { declaredIn } from '#shared/registry/sections.ts'
import { cookieValue, withoutCookies } from '#shared/text/cookies.ts'
import type { RequestContext } from './context.ts'

/** All private cookies start with it, so other requests need only one search. */
const PREFIX = 'raftway-'

let declared: readonly string[] | null = null

/** Returns the names of the cookies that plugins and extensions declare. Throws PLUGIN_UNUSABLE for an invalid one. */
export function listPrivateCookies(): readonly string[] {
  return (declared ??= declaredIn('cookies', ({ key }) =>
    key.startsWith(PREFIX) ? null : `the name must start with ${PREFIX}`,
  ).map(({ key }) => key))
}

/**
 * Removes the cookies that plugins and extensions declare as private, before any route, plugin or target sees the request. Returns the
 * Cookie header as received, or undefined if it has no such cookie.
 */
export function removePrivateCookies(fields: Fields): string | undefined {
  const header = fields.get('cookie')
  if (header?.includes(PREFIX) !== true || withoutCookies(header, isPrivate) === header)
    return undefined
  fields.rewrite((value, i) =>
    fields.nameAt(i).toLowerCase() === 'cookie' ? withoutCookies(value, isPrivate) || null : value,
  )
  return header
}

/** Returns a cookie of the client that is listed under `cookies` in a manifest. */
export function privateCookie(context: RequestContext, name: string): string | undefined {
  if (context.calledBy !== null) return privateCookie(context.calledBy, name)
  return listPrivateCookies().includes(name)
    ? cookieValue(context.internal.cookies, name)
    : undefined
}

function isPrivate(name: string): boolean {
  return listPrivateCookies().some((each) =>
    each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : name === each,
  )
}
