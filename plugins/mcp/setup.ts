import {
  errorReply,
  type CompiledPlugin,
  type PluginServices,
  type RequestContext,
} from 'raftway/plugin'
import { CALLS, McpCall } from './call.ts'
import { recordCall } from './record.ts'
import { errorReader } from './response-errors.ts'
import { McpSessions } from './sessions.ts'
import { hasAllowedOrigin } from './origin.ts'

const ORIGIN_DENIED = errorReply('ORIGIN_DENIED')

/** Keeps sessions with their target, retries calls that change nothing, and rejects requests from other origins. */
export function setup(_options: unknown, services: PluginServices): CompiledPlugin {
  const sessions = new McpSessions(services.affinityKey)
  const callOf = (context: RequestContext): McpCall =>
    CALLS.get(context) ?? CALLS.set(context, new McpCall(context.exchange, sessions, services))
  return {
    effects: { responseHeaders: ['Mcp-Session-Id'] },
    sessionTarget: (context) => (callOf(context).session ?? callOf(context).task)?.token ?? null,
    request(context) {
      context.access.isExempt = callOf(context).isFree
      context.response.isLive = true
      return hasAllowedOrigin(context, services.current) ? undefined : ORIGIN_DENIED
    },
    requestHead: (context) => callOf(context).enter(context),
    requestBody: (context) => callOf(context).reader(context),
    beforeLimits: (context) => callOf(context).recheck(context),
    respond: (context) => callOf(context).prepare(context),
    response({ attempt: { token }, response }) {
      const id = response.receivedHeaders.get('mcp-session-id')
      if (id !== null && token !== null)
        response.headers.set('Mcp-Session-Id', sessions.tagged({ id, token }))
    },
    responseBody: (context) =>
      context.response.status === 200 && context.exchange.method === 'POST'
        ? errorReader(context, callOf(context).tagger(context))
        : null,
    done: (context) => recordCall(context, callOf(context), context.attempt.count > 0, services),
  }
}
