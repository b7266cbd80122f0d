import type { PluginSet } from '../../plugins/schema.ts'
import { isRepeatableMethod, operationOfHeaders, toolMatcher } from '../mcp.ts'
import type { ExplainedMcpCall, RequestView } from '../types.ts'

/** Explains the call to an MCP server that `Mcp-Method` and `Mcp-Name` describe. Null: the request has no `Mcp-Method`. */
export function explainMcp(
  plugins: PluginSet | null,
  request: RequestView,
): ExplainedMcpCall | null {
  const { method, name } = operationOfHeaders(request)
  if (method === null) return null
  const call = { method, ...(name !== null && { name }), repeatable: isRepeatableMethod(method) }
  const rules = plugins?.['mcp-tools']?.allow
  if (rules === undefined || method !== 'tools/call' || name === null) return call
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
  return { ...call, allowed: callers.includes(EVERYBODY) ? [EVERYBODY] : [...new Set(callers)] }
}

const EVERYBODY = 'everybody'
