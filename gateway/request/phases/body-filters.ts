import { bodyTooLarge } from '../../http/reply.ts'
import { isWhole, type BodyFilter, type StreamedBody } from './body-filter.ts'
import type { RequestContext } from '../context.ts'

/** Returns the filters for a request body. Null: none, as for most requests. */
export function requestFilters(context: RequestContext): readonly BodyFilter[] | null {
  const { exchange, route } = context
  const { plugins } = context.internal
  // `matchStage` has checked the Content-Length. Without one, count the bytes.
  const bytesMax = exchange.bodyLength === null ? (route?.traits.bodyBytesMax ?? null) : null
  const phase = plugins === null ? null : plugins.requestBody
  if (phase === null && bytesMax === null) return null
  const filters = createFilters(phase ?? [], context)
  if (bytesMax !== null) filters.unshift(boundedBody(bytesMax))
  return filters.length === 0 ? null : filters
}

/** Returns the filters for the body of a target's response. Null: none, as for most responses. */
export function responseFilters(context: RequestContext): readonly BodyFilter[] | null {
  const {
    exchange,
    response: { status },
  } = context
  const { plugins } = context.internal
  const phase = plugins === null ? null : plugins.responseBody
  if (phase === null || exchange.method === 'HEAD' || status === 204 || status === 304) return null
  const filters = createFilters(phase, context)
  return filters.length === 0 ? null : filters
}

function createFilters(
  phase: readonly ((context: RequestContext) => BodyFilter | null)[],
  context: RequestContext,
): BodyFilter[] {
  return phase.map((filterOf) => filterOf(context)).filter((filter) => filter !== null)
}

/** Whether the filters keep the length of a body, so that Content-Length stays correct. */
export function keepLength(filters: readonly BodyFilter[]): boolean {
  return filters.every((filter) => !isWhole(filter) && filter.keepsLength === true)
}

/** Refuses a body that exceeds `bytesMax`. */
export function boundedBody(bytesMax: number): StreamedBody {
  let count = 0
  return {
    keepsLength: true,
    data(bytes, from, to, pass) {
      count += to - from
      return count > bytesMax ? bodyTooLarge(bytesMax) : pass(bytes, from, to)
    },
  }
}
