import type { Remarks } from '../parts/remarks.ts'
import { isPlainPath, type TokenServers } from '../parts/token-servers.ts'
import type { RouteDraft } from './draft.ts'
import { closeOAuthRoute } from './oauth.ts'
import type { RoutePlan } from './routes.ts'

/** The end of a route's path that exists only for the token URL. */
const TOKEN_PATH = /\/oauth2(?:\/token)?\/?$/

/**
 * Adds the token URLs of all routes to `servers`, and lets each route accept the tokens that Kong accepted: those of its service, and
 * with `global_credentials` those of other such plugins. Returns the routes without the paths that only served tokens.
 */
export function linkTokenServers(
  plans: readonly RoutePlan[],
  servers: TokenServers,
  remarks: Remarks,
): readonly RoutePlan[] {
  for (const plan of plans) closeIfAmbiguous(plan, plans, remarks)
  const linked = plans.flatMap((plan) => {
    const { oauth, closedBy, plugins } = plan.draft
    if (oauth === null || closedBy !== null || plugins.reply || !plugins.jwt) return []
    const bases = plan.paths
      .filter(({ isExpression, text }) => !isExpression && isPlainPath(text))
      .map(({ text }) => `${text.replace(TOKEN_PATH, '').replace(/\/$/, '')}/oauth2/`)
    if (bases.length < plan.paths.length)
      remarks.changed(plan.route.place, 'a path with special characters gets no token URL')
    const issuers = plan.hosts.flatMap((host) =>
      bases.map((base) => servers.add({ ...oauth, host, base, requiresHttps: true })),
    )
    return { plan, oauth, issuers, jwt: plugins.jwt }
  })
  for (const { plan, oauth, jwt } of linked) {
    const issuers = linked
      .filter(
        (other) => isSameService(plan, other.plan) || (oauth.isGlobal && other.oauth.isGlobal),
      )
      .flatMap((other) => other.issuers)
    if (issuers.length === 0)
      closeOAuthRoute(plan.draft, oauth.place, 'no route has a token URL', remarks)
    else plan.draft.plugins.jwt = { ...jwt, issuers: [...new Set(issuers)] }
  }
  return plans.map((plan) =>
    linked.some((each) => each.plan === plan)
      ? {
          ...plan,
          paths: plan.paths.filter(({ text }) => !(isPlainPath(text) && TOKEN_PATH.test(text))),
        }
      : plan,
  )
}

function isSameService(a: RoutePlan, b: RoutePlan): boolean {
  return a.route.service?.place === b.route.service?.place
}

/** A client secret is an API key here, and a key is valid for a whole API. So an API cannot accept only one of them on a route. */
function closeIfAmbiguous(plan: RoutePlan, plans: readonly RoutePlan[], remarks: Remarks): void {
  const { draft } = plan
  if (draft.oauth === null) return
  const { place } = draft.oauth
  if (draft.logins.filter(({ plugin }) => plugin === 'jwt').length > 1)
    return closeOAuthRoute(draft, place, 'jwt and oauth2 are on one route', remarks)
  const drafts = plans.filter((other) => isSameService(plan, other)).map((other) => other.draft)
  const hasKeys = ({ plugins }: RouteDraft): boolean => plugins['key-auth'] !== undefined
  const isOfBoth = (each: RouteDraft): boolean =>
    hasKeys(each) && each.oauth !== null && each.logins.every(({ anonymous }) => anonymous !== null)
  const hasOne = (each: RouteDraft): boolean =>
    hasKeys(each) || (each.oauth !== null && each.plugins.jwt !== undefined)
  if (drafts.some(hasKeys) && !drafts.filter(hasOne).every(isOfBoth))
    closeOAuthRoute(
      draft,
      place,
      'the service also has key-auth, and an API key would be accepted as a client secret: move these routes to a service of their own',
      remarks,
    )
}
