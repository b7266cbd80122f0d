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
 * Whether an internal Api asks for callers exactly as the Api that calls it. Then a credential is checked once: a signature could not
 * be used twice, nor fit a path that was rewritten.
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

/**
 * The caller, if another Api calls this one and has checked the same credentials. Null: they are checked here, and the Apis that call
 * this one hear of it.
 */
export function knownBefore(context: RequestContext, defaults: CompiledDefaults): Identity | null {
  if (context.identity !== null && hasSameLogin(context, defaults)) return context.identity
  markAsPersonal(context)
  return null
}
