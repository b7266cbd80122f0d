import type { McpOperation } from '../../../shared/routing/mcp.ts'
import type { Lines } from './lines.ts'
import { SERIES_NAME_BYTES_MAX, OTHER, sumSeries } from './series.ts'
import { MCP_SERIES, MCP_SLOT, type MetricsMemory } from './slots.ts'

/** Clients choose methods and tools. Names of a series are ASCII, and spaces separate their parts. */
const PLAIN = /^[!-~]+$/

/**
 * Returns the name of the series for a call to an MCP server: route, method and tool. Prompts and resources have no series of their
 * own. A part that does not fit is `other`.
 */
export function mcpSeriesName(route: string, { method, name }: McpOperation): string {
  const call = withPart(route, method ?? OTHER)
  return method === 'tools/call' ? withPart(call, name ?? OTHER) : call
}

/** Returns the id of the route in the name of a series. */
export function routeOfMcpSeries(series: string): string {
  return series.split(' ', 1)[0] ?? OTHER
}

/** Adds the metrics of calls to MCP servers. */
export function mcpLines(memory: MetricsMemory, lines: Lines): void {
  const series = [...sumSeries(memory.mcp, MCP_SERIES)]
    .filter(([, values]) => values.some((value) => value !== 0))
    .map(([name, values]) => {
      const [route = OTHER, method = OTHER, tool = ''] = name.split(' ')
      return { labels: { api: route.split('/', 1)[0] ?? route, route, method, tool }, values }
    })
  const calls = 'Calls to MCP servers by method, tool and class of their response.'
  lines.family('mcp_calls_total', 'counter', calls)
  for (const { labels, values } of series) {
    lines.classes('mcp_calls_total', values, MCP_SLOT.statusClass, labels)
  }
  const durations = 'From the head of an MCP call to the end of its response, by method and tool.'
  lines.family('mcp_call_duration_seconds', 'histogram', durations)
  for (const { labels, values } of series) {
    lines.histogram('mcp_call_duration_seconds', values, MCP_SLOT.duration, labels)
  }
}

function withPart(name: string, part: string): string {
  const fits = name.length + 1 + part.length <= SERIES_NAME_BYTES_MAX && PLAIN.test(part)
  return `${name} ${fits ? part : OTHER}`
}
