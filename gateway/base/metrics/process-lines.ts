import { Lines } from './lines.ts'

/** CPU time and memory of the gateway, under the standard Prometheus names. */
export function processLines(): string {
  const lines = new Lines('process_')
  const { user, system } = process.cpuUsage()
  const seconds = (user + system) / 1_000_000
  lines.single('cpu_seconds_total', 'counter', 'CPU time of all threads.', seconds)
  const memory = process.memoryUsage.rss()
  lines.single('resident_memory_bytes', 'gauge', 'Memory of all threads.', memory)
  return lines.text()
}
