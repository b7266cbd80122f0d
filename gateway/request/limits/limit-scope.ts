import type { AccessRule } from '#shared/definitions/consumers/access-rule.ts'
import { isAmong } from '../../callers/consumers/grants.ts'
import type { RequestContext } from '../context.ts'

/** Whether a client's limit or quota applies to a request, by its field `only`. */
export function isFor(
  { only }: { readonly only?: readonly AccessRule[] | undefined },
  { route, exchange }: RequestContext,
): boolean {
  return only === undefined || (route !== null && isAmong(only, route, exchange.method))
}

/** Whether a limit or quota counts now. Query cost needs a query. Requests are not counted again for the queries in their tunnel. */
export function fitsUnit(
  countsQueryCost: boolean,
  { access, response: { status } }: RequestContext,
): boolean {
  return countsQueryCost ? access.queryCost !== null : status !== 101
}
