import { rateLimit } from 'raftway/counters'
import { definePlugin } from 'raftway/plugin'

/** Applies the rate limits of the route, and those of the caller. */
export default definePlugin({
  name: 'test-limit',
  stage: 'processing',
  role: 'limiter',
  replacesBuiltIn: true,
  ownLimits: 'limits',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.limit }) },
  definition: { limits: ({ limits }) => ({ rateLimits: limits }) },
  setup: (options, host) => ({ request: rateLimit({ ...options, bucket: host.bucket }, host) }),
})
