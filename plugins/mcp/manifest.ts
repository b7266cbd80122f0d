import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { explainMcp } from './explain.ts'

/** The record field, metrics and explanation of calls to MCP servers. */
export const manifest = {
  fields: {
    operation: {
      type: 'text',
      title: 'MCP call',
      description:
        'the method of a call to an MCP server, and its tool, prompt or resource, such as `tools/call search`; else null',
    },
  },
  metrics: {
    calls: {
      type: 'counter',
      name: 'mcp_calls_total',
      help: 'Calls to MCP servers by method, tool and class of their response.',
      labels: {
        route: 'route',
        method: 'text',
        tool: 'text',
        class: ['1xx', '2xx', '3xx', '4xx', '5xx', 'aborted'],
      },
    },
    duration: {
      type: 'histogram',
      name: 'mcp_call_duration_seconds',
      help: 'From the head of an MCP call to the end of its response, by method and tool.',
      labels: { route: 'route', method: 'text', tool: 'text' },
    },
  },
  definition: {
    explain: explainMcp,
  },
} as const satisfies PluginManifest
