import { METHOD_OVERRIDES } from '../http/http1/method-overrides.ts'
import { isStricter, matchRoute, otherRoutes, type isEvaded } from '#shared/routing/table.ts'
import { errorReply, type Reply } from '../http/reply.ts'
import { hasBorrowedRoute, type RequestContext } from './context.ts'
import type { SharedServices } from './phases/plugin.ts'

const AMBIGUOUS_PATH = errorReply('AMBIGUOUS_PATH')
const AMBIGUOUS_METHOD = errorReply('AMBIGUOUS_PATH.method')
const OVERRIDE_SIZES = METHOD_OVERRIDES.reduce((bits, { length }) => bits | (1 << length), 0)
/** PHP trims a name, and reads a dot as `_`. */
const METHOD_PARAMETER = /^ *[._]method$/
const MAY_NAME_METHOD = /method|%[67]/
/** Each one costs a search of the routing table. */
const OVERRIDES_MAX = 4

/**
 * Refuses a request whose target could read the path as that of a stricter route: 400 AMBIGUOUS_PATH. The API of the stricter route
 * decides whether it is refused, only counted, or allowed.
 */
export function refuseAmbiguousPath(
  context: RequestContext,
  { current, metrics }: Pick<SharedServices, 'current' | 'metrics'>,
  canRefuse: typeof isEvaded,
): Reply | undefined {
  const { exchange, route } = context
  if (route === null) return undefined
  const { table } = current
  for (const other of otherRoutes(table, exchange, route)) {
    if (other.traits.ambiguousPaths === 'allow' || !canRefuse(other, route, table, exchange))
      continue
    // No spelling of the path would lead such a request to another API.
    if (other.api !== route.api && hasBorrowedRoute(context)) continue
    metrics.pathWasAmbiguous(other.name)
    if (other.traits.ambiguousPaths === 'refuse') return AMBIGUOUS_PATH
  }
  return undefined
}

/**
 * Refuses a request whose method override specifies a method that has no route, or a stricter one: 400 AMBIGUOUS_PATH. Other overrides
 * pass, because protocols such as tus depend on them.
 */
export function refuseMethodOverride(
  { internal: { exchange }, route }: RequestContext,
  { current: { table }, metrics }: Pick<SharedServices, 'current' | 'metrics'>,
): Reply | undefined {
  const { fields, host, localPort, path, query } = exchange
  const hasField = fields.hasAny(METHOD_OVERRIDES, OVERRIDE_SIZES)
  if (route === null || (!hasField && !MAY_NAME_METHOD.test(query))) return undefined
  const pairs = [...new URLSearchParams(query)]
  const values = pairs.filter(([name]) => METHOD_PARAMETER.test(name)).map(([, value]) => value)
  for (let i = 0; i < fields.count; i++) {
    if (fields.isNamed(i, METHOD_OVERRIDES)) values.push(...fields.valueAt(i).split(','))
  }
  const methods = new Set(values.map((value) => value.trim().toUpperCase()))
  if (methods.size > OVERRIDES_MAX) return AMBIGUOUS_METHOD
  const header = (name: string): string | undefined => exchange.header(name)
  for (const method of methods) {
    const request = { method, host, localPort, path, query, header }
    const matched = matchRoute(table, request)
    const others = matched === null ? [] : [matched, ...otherRoutes(table, request, route)]
    const stricter = others.filter((other) => isStricter(other, route, table))
    for (const { name: other, traits } of matched === null ? [route] : stricter) {
      if (traits.ambiguousPaths !== 'allow') metrics.pathWasAmbiguous(other)
      if (traits.ambiguousPaths === 'refuse') return AMBIGUOUS_METHOD
    }
  }
  return undefined
}
