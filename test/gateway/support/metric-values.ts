import { readPluginMetrics } from '#sdk/testing/gateway.ts'
import type { OneWorker } from './one-worker.ts'

/** The metrics of plugins, by name and labels: `cache_requests_total{outcome="hit"}`. */
export function pluginMetrics({ metricsMemory }: OneWorker): Readonly<Record<string, number>> {
  return readPluginMetrics(metricsMemory)
}
