import type { AccessRule } from '../../../shared/definitions/consumers/access-rule.ts'
import { isAmong } from '../../callers/consumers/grants.ts'
import type { RequestContext } from '../context.ts'

/** Whether a client's limit or quota applies to a request, by its field `only`. */
export function isFor(
  { only }: { readonly only?: readonly AccessRule[] | undefined },
  { route, exchange }: RequestContext,
): boolean {
  return only === undefined || (route !== null && isAmong(only, route, exchange.method))
}
