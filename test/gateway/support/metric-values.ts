import { Lines } from '#gateway/base/metrics/lines.ts'
import { pluginLines } from '#gateway/base/metrics/plugin-metrics.ts'
import type { OneWorker } from './one-worker.ts'

/** The metrics of plugins, by name and labels: `cache_requests_total{outcome="hit"}`. */
export function pluginMetrics({ metricsMemory }: OneWorker): Readonly<Record<string, number>> {
  const lines = new Lines('')
  pluginLines(metricsMemory, lines)
  const values = lines.text().matchAll(/^(\w\S*) (\S+)$/gm)
  return Object.fromEntries(Array.from(values, ([, name = '', value]) => [name, Number(value)]))
}
