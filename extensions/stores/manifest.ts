import { defineExtension } from '#shared/registry/extension.ts'

/** Gateways without nodes: `raftway apply --to` writes definitions to etcd or Redis, and gateways follow them there. */
export const stores = defineExtension({
  name: 'stores',
  needs: ['redis'],
  cli: () => ({
    start: ({ services }) =>
      services.provide(
        'applyDestination',
        async () => (await import('./destination.ts')).STORE_DESTINATION,
      ),
  }),
  supervisor: () => ({
    start: ({ services }) =>
      services.provide('definitionSource', {
        schemes: ['etcd', 'etcds', 'redis', 'rediss'],
        create: async (host) => (await import('./follower.ts')).createSource(host),
      }),
  }),
})
