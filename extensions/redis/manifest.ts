import { defineExtension } from '#shared/registry/extension.ts'

/** Exact limits of scope `cluster`, which Redis or Valkey counts for all gateways. `client/` finds the servers and connects to them. */
export const redis = defineExtension({
  name: 'redis',
  gatewayOptions: async () => (await import('./options.ts')).REDIS_OPTIONS,
  worker: ({ options }) => (options.redis.url === null ? null : import('./worker.ts')),
})
