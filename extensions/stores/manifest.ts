/** Gateways without nodes: `raftway publish` writes definitions to etcd or Redis, and gateways follow them there. */
export const stores = {
  name: 'stores',
  commands: { publish: async () => (await import('./command.ts')).COMMANDS },
  definitionSources: {
    schemes: ['etcd', 'etcds', 'redis', 'rediss'],
    load: async () => (await import('./follower.ts')).createSource,
  },
} as const
