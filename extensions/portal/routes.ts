// Where a portal is served. Every process loads this file with the manifest.
import type { ApiToCheck } from '../../shared/plugins/manifest.ts'
import { sameJson } from '../../shared/routing/same-json.ts'

/** The name of the cookie of a developer's session. */
export const SESSION_COOKIE = 'raftway-portal'

/** The path of a portal's home page, with a final slash. `openid` and the form of API Umbrella may have routes of their own. */
export function baseOf(routePath: string): string {
  return routePath.replace(/\/?$/, '/').replace(/\/(openid|api-umbrella(\/v1(\/users)?)?)\/$/, '/')
}

/** Reports what would give an API two portals, or a portal links that lead nowhere. */
export function checkApi(api: ApiToCheck, report: (path: string, message: string) => void): void {
  const inherited = api.plugins?.['portal']
  let first = inherited ? { place: 'plugins.portal', options: inherited } : null
  let hasOpenIdRoute = false
  for (const [at, { path, match = 'prefix', plugins }] of api.routes.entries()) {
    const options = plugins?.['portal'] ?? inherited
    if (!options) continue
    const place = `routes.${at}.plugins.portal`
    first ??= { place, options }
    if (!sameJson(options, first.options))
      report(
        place,
        `differs from ${first.place}, but an API has only one portal: set the options once, in \`plugins\` of the API, or use a second API`,
      )
    if (match !== 'prefix' || !/^(\/[\w.~-]+)*\/?$/.test(path))
      report(
        `routes.${at}`,
        'serves a portal, so it needs `match: prefix` and a plain path such as /developers. For another route, write `portal: false` in its plugins',
      )
    hasOpenIdRoute ||= /\/openid\/?$/.test(path)
  }
  if (first !== null && 'openid' in Object(first.options) && !hasOpenIdRoute)
    report(
      `${first.place}.openid`,
      'needs a route for the path of the portal followed by /openid, with the plugins `portal` and `oidc`',
    )
}
