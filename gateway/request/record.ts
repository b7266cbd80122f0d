import { resultKind } from '#shared/protocols/rollout-protocol.ts'
import { type RequestContext, endRequest } from './context.ts'
import { effectiveStatus } from './outcome.ts'
import type { RequestServices } from './services.ts'

/** Counts a finished request, and writes its access record, event and span. Called once per request. */
export function record(context: RequestContext, services: RequestServices): void {
  const { internal, outgoing, response, route } = context
  if (internal.fetch !== null) return endRequest(context)
  const nowMs = services.now()
  const durationMs = nowMs - context.startedAtMs
  internal.isOver = true
  if (internal.plugins?.done) for (const done of internal.plugins.done) done(context)
  const status = effectiveStatus(context)
  const { grpcStatus } = internal
  internal.port?.done?.(context, status, durationMs)
  services.metrics.requestEnded({
    route: route === null ? null : route.name,
    status,
    grpcStatus,
    durationMs,
    requestBytes: outgoing.bytes,
    responseBytes: response.bytes,
  })
  // The gateway's own refusals count by their HTTP status, whatever the protocol.
  const kind = resultKind(status, context.code === null ? grpcStatus : null)
  services.traffic.add(route === null ? null : route.api, kind, durationMs, nowMs)
  if (context.code !== null) services.events.add(context)
  services.records.add(context, durationMs)
  services.tracer?.record(context, durationMs)
  endRequest(context)
}
