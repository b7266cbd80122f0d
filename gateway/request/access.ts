import { IDENTITY_FIELDS } from './forward/rewrite-request.ts'
import { dropFields } from './plugin-request.ts'
import { shedLoad } from './phases/shed-load.ts'
import type { StageResult } from '../http/reply.ts'
import type { Check, RequestContext } from './context.ts'
import type { RequestServices } from './services.ts'

/** Runs the checks of the route's plugins until one of them replies. */
export function accessStage(context: RequestContext, services: RequestServices): StageResult {
  const { plugins } = context.internal
  if (plugins === null) {
    if (context.calledBy === null) dropFields(context, IDENTITY_FIELDS)
    const { shedding } = services
    return shedding === null || shedding.share === 0 ? undefined : shedLoad(context, services)
  }
  return runChecks(plugins.checks, context, 0)
}

/** Lets a plugin respond in place of the target. */
export function respondStage(context: RequestContext): StageResult {
  const respond = context.internal.plugins?.respond ?? null
  return respond === null ? undefined : runChecks(respond, context, 0)
}

function runChecks(checks: readonly Check[], context: RequestContext, from: number): StageResult {
  for (let at = from; at < checks.length; at++) {
    const result = checks[at]?.(context)
    if (result === undefined) continue
    if (!(result instanceof Promise)) return result
    // A client that has disconnected must not be counted or use up the limits of others.
    return result.then((reply) =>
      context.isOver ? reply : (reply ?? runChecks(checks, context, at + 1)),
    )
  }
  return undefined
}
