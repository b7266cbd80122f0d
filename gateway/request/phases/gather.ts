import { isWhole, type BodyFilter } from './body-filter.ts'
import type { RequestContext } from '../context.ts'
import { keepLength, requestFilters } from './body-filters.ts'
import { GatheredBody } from './gathered-body.ts'
import { BODY_TOO_LARGE, type Reply, type StageResult } from '../../http/reply.ts'

/** Prepares the filters for the request body. If a plugin needs the whole body, reads it before the request is forwarded. */
export function gatherStage(context: RequestContext): StageResult {
  if (context.exchange.bodyLength === 0) return undefined
  const filters = requestFilters(context)
  if (filters === null) return undefined
  if (filters.some(isWhole)) return gather(context, filters)
  context.internal.bodyFilters = filters
  if (!keepLength(filters)) context.outgoing.bodyLength = null
  return undefined
}

async function gather(
  context: RequestContext,
  filters: readonly BodyFilter[],
): Promise<Reply | undefined> {
  const { exchange } = context
  const body = new GatheredBody(filters)
  const { promise, resolve } = Promise.withResolvers<Reply | undefined>()
  context.internal.gathering = {
    onBodyData(bytes, from, to) {
      context.outgoing.bytes += to - from
      if (!body.add(bytes, from, to)) resolve(body.strictest.tooLarge ?? BODY_TOO_LARGE)
      return true
    },
    onBodyEnd: () => resolve(undefined),
  }
  // The pipeline attaches the body's handler in this tick.
  await Promise.resolve()
  if (exchange.expectsContinue) exchange.inform(100, '')
  exchange.startBody()
  const refusal = await promise
  context.internal.gathering = null
  if (refusal !== undefined) return refusal
  const result = await body.filtered()
  if (!Buffer.isBuffer(result)) return result
  context.outgoing.body = result
  context.outgoing.bodyLength = result.length
  return undefined
}
