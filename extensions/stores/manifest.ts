import { defineExtension } from '#shared/extension.ts'

/** Gateways without nodes: `raftway publish` writes definitions to etcd or Redis, and gateways follow them there. */
export const stores = defineExtension({
  name: 'stores',
  needs: ['redis'],
  commands: { publish: async () => (await import('./command.ts')).COMMANDS },
  supervisor: () => ({
    start: ({ services }) =>
      services.provide('definitionSource', {
        schemes: ['etcd', 'etcds', 'redis', 'rediss'],
        create: async (host) => (await import('./follower.ts')).createSource(host),
      }),
  }),
})
