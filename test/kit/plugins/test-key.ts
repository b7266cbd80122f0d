import { queryValues } from 'raftway/http'
import { definePlugin, dropParameter, errorReply, withHeaders } from 'raftway/plugin'

/** Identifies a Consumer by the API key in X-Api-Key. Only nodes read `adopt`, as the permission to create Consumers. */
export default definePlugin({
  name: 'test-key',
  role: 'authenticator',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.key }) },
  definition: {
    admitsOnlyConsumers: () => true,
    createsConsumers: { isEnabled: ({ adopt }) => adopt !== undefined },
  },
  setup: ({ header = 'x-api-key', query }, { consumers, epochMs }) => ({
    authenticator: {
      fields: [header],
      parameter: query,
      missing: withHeaders(errorReply('API_KEY_MISSING'), { 'WWW-Authenticate': 'ApiKey' }),
      authenticate(context) {
        const { access, exchange, request } = context
        const key = exchange.header(header) ?? queryValues(exchange.query, query ?? '')[0]
        request.removeReceived([header])
        if (query !== undefined) dropParameter(context, query)
        if (key === undefined) return null
        const found = consumers.byApiKey(key)
        if (found === null) return errorReply('API_KEY_INVALID')
        access.presented = found.identity
        if (!found.isEnabled) return errorReply('API_KEY_DISABLED')
        return found.expiresAtMs <= epochMs() ? errorReply('API_KEY_EXPIRED') : found.identity
      },
    },
  }),
})
