import type { PluginServices, RequestContext } from 'raftway/plugin'
import { effectiveStatus } from 'raftway/routing'
import plugin from './plugin.ts'
import type { McpOperation } from './operation.ts'

/** Sets the record field and the metrics of a finished call. `isServed`: it has reached a server. */
export function recordCall(
  context: RequestContext,
  { method, name }: McpOperation,
  isServed: boolean,
  { workerMetrics, now }: PluginServices,
): void {
  const { identity, route } = context
  const status = context.response.status === 0 ? 0 : effectiveStatus(context)
  if (method === null) return
  context.record({ operation: name === null ? method : `${method} ${name}` })
  // Rejected anonymous clients get no series: they could fill the table with arbitrary names.
  if (route === null || (identity === null && !isServed)) return
  const tool = method === 'tools/call' ? name || 'other' : ''
  const labels = { route: route.name, method: method || 'other', tool }
  const classes = plugin.metrics.calls.labels.class
  const ofStatus = classes[Math.min(5, Math.trunc(status / 100)) - 1] ?? 'aborted'
  const { calls, duration } = workerMetrics.of(plugin)
  calls.add(1, { ...labels, class: ofStatus })
  duration.observe(now() - context.startedAtMs, labels)
}
