import type { RequestToExplain } from 'raftway/define'
import { isRepeatableMethod, operationOfHeaders, toolMatcher } from './operation.ts'
import type { McpToolsOptions } from './tools/options.ts'

/** Explains the call that `Mcp-Method` and `Mcp-Name` describe. Null: the request is not a call to an MCP server. */
export function explainMcp(
  options: McpToolsOptions | undefined,
  request: RequestToExplain,
): string | null {
  if (!request.upstreamPlugins.includes('mcp')) return null
  const { method, name } = operationOfHeaders(request)
  if (method === null) return null
  const retries = isRepeatableMethod(method) ? 'retried after a failure' : 'never retried'
  const call = `MCP ${name === null ? method : `${method} ${name}`}: ${retries}`
  const rules = options?.allow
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
  const allowed = callers.includes(EVERYBODY) ? [EVERYBODY] : [...new Set(callers)]
  return `${call}, allowed for ${allowed.join(', ') || 'nobody'}`
}

const EVERYBODY = 'everybody'
