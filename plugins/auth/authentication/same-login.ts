import {
  AUTHENTICATION,
  AUTHENTICATORS,
  markAsPersonal,
  type Identity,
  type RequestContext,
} from '../../../gateway/plugin.ts'
import { sameJson } from '../../../shared/routing/same-json.ts'
import { pluginsOf, type CompiledDefaults } from '../../../shared/routing/table.ts'

const LOGIN: readonly string[] = [AUTHENTICATION, ...AUTHENTICATORS]

/**
 * Whether an internal API has exactly the same authentication as the API that calls it. A credential is then checked only once: a
 * signature cannot be used twice, and would not match a rewritten path.
 */
function hasSameLogin(
  { calledBy, route }: Pick<RequestContext, 'calledBy' | 'route'>,
  defaults: CompiledDefaults,
): boolean {
  const callingRoute = calledBy?.route ?? null
  if (callingRoute === null || route === null) return false
  const before: Readonly<Record<string, unknown>> = pluginsOf(defaults, callingRoute) ?? {}
  const now: Readonly<Record<string, unknown>> = pluginsOf(defaults, route) ?? {}
  return LOGIN.every((name) => sameJson(before[name], now[name]))
}

/** The caller, if the calling API has checked the same credentials. Null: they are checked here, and the calling APIs are notified. */
export function knownBefore(context: RequestContext, defaults: CompiledDefaults): Identity | null {
  if (context.identity !== null && hasSameLogin(context, defaults)) return context.identity
  markAsPersonal(context)
  return null
}
