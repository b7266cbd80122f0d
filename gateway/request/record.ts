import type { RequestContext } from './context.ts'
import { guardedModel } from './phases/guarded-plugin.ts'
import type { RequestServices } from './services.ts'

/** Counts a finished request, and writes its access record, event and span. Called once per request. */
export function record(context: RequestContext, services: RequestServices): void {
  if (context.fetch !== null) {
    context.over()
    return
  }
  const { mcp, route, status, requestBytes, responseBytes } = context
  if (context.model !== null) settleModel(context, services)
  const durationMs = services.now() - context.startedAtMs
  services.metrics.requestEnded({
    route: route === null ? null : route.id,
    status,
    durationMs,
    requestBytes,
    responseBytes,
  })
  // Strangers who were refused get no series: they could fill the table with names of their choice.
  if (mcp !== null && mcp.method !== null && route !== null) {
    const isKnown = context.identity !== null || context.attempts > 0
    if (isKnown) services.metrics.mcpCallEnded(route.id, mcp, status, durationMs)
  }
  if (context.cache !== null) services.metrics.cacheDid(context.cache)
  if (context.code !== null) services.events.add(context)
  services.records?.add(context, durationMs)
  services.blocks.add(context, durationMs)
  services.tracer?.ended(context, durationMs)
  context.over()
}

/** A function of its own, so that requests without a model allocate no closure. */
function settleModel(context: RequestContext, services: RequestServices): void {
  guardedModel(context, services, () => context.model?.settle(), undefined)
}
