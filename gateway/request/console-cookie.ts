import type { Fields } from '../../shared/http1/fields.ts'
import { CONSOLE_COOKIE_PREFIX } from '../../shared/protocols/console-session.ts'
import { withoutCookies } from '../../shared/text/cookies.ts'

/**
 * Removes the cookies of the console from a request, before any route, plugin or target sees it. Browsers send cookies
 * to every port of a host, so a gateway gets them if it shares a host name with a node.
 */
export function removeConsoleCookies(fields: Fields): void {
  if (fields.get('cookie')?.includes(CONSOLE_COOKIE_PREFIX) !== true) return
  fields.rewrite((value, i) => {
    if (fields.nameAt(i).toLowerCase() !== 'cookie') return value
    return withoutCookies(value, (cookie) => cookie.startsWith(CONSOLE_COOKIE_PREFIX)) || null
  })
}
