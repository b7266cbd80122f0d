import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'mcp',
  summary:
    'Keeps the sessions of MCP clients with their server, and retries calls that change nothing.',
  load: {
    setup: () => import('./setup.ts'),
  },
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
  protocol: {
    description:
      'The targets are MCP servers (Model Context Protocol). Sessions stay with their target, calls that change nothing are sent ' +
      'again after a failure, and streams stay open. Also sets `hostHeader: target`, unless it is set. Default false.',
    sessionHeader: 'mcp-session-id',
    defaults: {
      // Some servers send the first byte of a long call after 30 s.
      firstByteMs: 60_000,
      hostHeader: 'target',
      // For read-only calls. A client that gets a single 503 while connecting permanently falls back to an old version.
      retries: { attempts: 3, statuses: [502, 503], backoff: { base: '100ms' } },
    },
  },
})
