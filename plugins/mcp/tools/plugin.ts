import { definePlugin } from 'raftway/define'
import { explainMcp } from '../explain.ts'

export default definePlugin({
  name: 'mcp-tools',
  group: 'AI',
  summary:
    'Controls who may see and call which tools of MCP servers. Needs `mcp: true` in the upstream, or `mcp-from-openapi`.',
  codes: [
    'ACCESS_DENIED',
    'BAD_REQUEST',
    'OVER_RATE_LIMIT',
    'RESPONSE_TOO_LARGE',
    'UPSTREAM_BAD_RESPONSE',
  ],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => ['allow.*.consumers', 'allow.*.plans', 'allow.*.roles'],
    explain: explainMcp,
  },
})
