import type { RequestToExplain } from '#shared/plugins/manifest.ts'
import { isRepeatableMethod, operationOfHeaders, toolMatcher } from './operation.ts'
import type { McpToolsOptions } from './tools/options.ts'

/** Explains the call that `Mcp-Method` and `Mcp-Name` describe. Null: the request is not a call to an MCP server. */
export function explainMcp(
  options: McpToolsOptions | undefined,
  request: RequestToExplain,
): { readonly mcp: object } | null {
  if (!request.upstreamPlugins.includes('mcp')) return null
  const { method, name } = operationOfHeaders(request)
  if (method === null) return null
  const call = { method, ...(name !== null && { name }), repeatable: isRepeatableMethod(method) }
  const rules = options?.allow
  if (rules === undefined || method !== 'tools/call' || name === null) return { mcp: call }
  const callers = rules
    .filter(({ tools }) => toolMatcher(tools)(name))
    .flatMap(({ consumers = [], roles = [], plans = [] }) => {
      const named = [
        ...consumers.map((consumer) => `Consumer/${consumer}`),
        ...roles.map((role) => `role ${role}`),
        ...plans.map((plan) => `Plan/${plan}`),
      ]
      return named.length === 0 ? [EVERYBODY] : named
    })
  const allowed = callers.includes(EVERYBODY) ? [EVERYBODY] : [...new Set(callers)]
  return { mcp: { ...call, allowed } }
}

const EVERYBODY = 'everybody'
