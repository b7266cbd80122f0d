import type { RequestContext } from './context.ts'
import { guardedModel } from './phases/guarded-plugin.ts'
import type { RequestServices } from './services.ts'

/** Counts a finished request, and writes its access record, event and span. Called once per request. */
export function record(context: RequestContext, services: RequestServices): void {
  const done = context.plugins?.done ?? null
  if (context.fetch !== null) {
    if (done !== null) context.runDone(done)
    context.over()
    return
  }
  const { mcp, route, status, requestBytes, responseBytes } = context
  if (context.model !== null) settleModel(context, services)
  const durationMs = services.now() - context.startedAtMs
  mcp?.ended(context, services.metrics, durationMs)
  if (done !== null) context.runDone(done)
  services.metrics.requestEnded({
    route: route === null ? null : route.id,
    status,
    durationMs,
    requestBytes,
    responseBytes,
  })
  if (context.code !== null) services.events.add(context)
  services.records.add(context, durationMs)
  services.tracer?.ended(context, durationMs)
  context.over()
}

/** A function of its own, so that requests without a model allocate no closure. */
function settleModel(context: RequestContext, services: RequestServices): void {
  guardedModel(context, services, () => context.model?.settle(), undefined)
}
