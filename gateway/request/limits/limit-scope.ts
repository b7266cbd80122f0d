import type { AccessRule } from '#shared/schemas/access-rule.ts'
import type { CountedUnit } from '#shared/schemas/counted.ts'
import { isAmong } from '../../callers/consumers/grants.ts'
import { findCharged, type RequestContext } from '../context.ts'

/** Whether a client's limit or quota applies to a request, by its field `only`. */
export function isFor(
  { only }: { readonly only?: readonly AccessRule[] | undefined },
  { route, exchange }: RequestContext,
): boolean {
  return only === undefined || (route !== null && isAmong(only, route, exchange.method))
}

/** Whether a limit or quota counts now. A unit needs a charge. Only query cost is counted again for the messages in a tunnel. */
export function fitsUnit(count: CountedUnit['count'], context: RequestContext): boolean {
  if (context.response.status === 101 && count !== 'query-cost') return false
  return count === undefined || count === 'requests' || findCharged(context, count) !== null
}

/** Whether a request calls one of the models that a limit or quota is for. True if it is for all requests. */
export function fitsModel(
  { by, models }: CountedUnit & { readonly by?: unknown },
  { access: { model } }: RequestContext,
): boolean {
  if (models === undefined && ![by].flat().includes('model')) return true
  if (model === null || model.name === null) return false
  if (models === undefined || model.mayUseAnyModel === true || models.includes(model.name))
    return true
  return model.otherNames?.some((name) => models.includes(name)) === true
}
