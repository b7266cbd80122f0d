import { definePlugin, type ApiToCheck } from 'raftway/define'
import { explainMcp } from '../explain.ts'
import type { McpToolsOptions } from '../tools/options.ts'

const NAME = 'mcp-from-openapi'

export default definePlugin({
  name: 'mcp-from-openapi',
  group: 'AI',
  summary: 'Makes a route an MCP server whose tools are the operations of an OpenAPI document.',
  codes: ['ORIGIN_DENIED', 'OVER_RATE_LIMIT'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    formats: { openapi: 'json' },
    notInDefaults: 'its tools belong to one API: set it on a route of that API',
    needsUpstream: () => false,
    fixedResponse: () => ({}),
    explain: (options: unknown, request) =>
      options
        ? explainMcp(request.plugins['mcp-tools'] as McpToolsOptions | undefined, {
            ...request,
            upstreamPlugins: ['mcp'],
          })
        : null,
    checkApi(api, report) {
      const { internal } = api
      if (internal === true)
        report('internal', `cannot be combined with ${NAME}: set the plugin on the calling API`)
      if (hasOnlyTools(api)) return
      for (const [at, route] of api.routes.entries()) {
        for (const name of servesTools(api, route) ? ['quota', 'concurrency-limit'] : []) {
          if (!route.plugins?.[name]) continue
          const remedy = 'set it on the API, or on the routes of the operations'
          report(`routes.${at}.plugins.${name}`, `would not count tool calls here: ${remedy}`)
        }
      }
    },
  },
})

/** Whether an API has no route for its operations, so that they are available only as tools. */
export function hasOnlyTools(api: ApiToCheck): boolean {
  return api.routes.every(
    (route) => servesTools(api, route) || route.path.startsWith('/.well-known/'),
  )
}

function servesTools(api: ApiToCheck, route: ApiToCheck['routes'][number]): boolean {
  return Boolean(route.plugins?.[NAME] ?? api.plugins?.[NAME])
}
