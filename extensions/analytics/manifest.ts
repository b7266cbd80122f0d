import { defineExtension } from '#shared/registry/extension.ts'

/** Stores the access records of gateways on the nodes, and answers queries about them. */
export const analytics = defineExtension({
  name: 'analytics',
  commands: {
    'traffic stats': async () => (await import('./commands/stats.ts')).STATS_COMMANDS,
    'traffic top': async () => (await import('./commands/top.ts')).TOP_COMMANDS,
    'traffic requests': async () => (await import('./commands/requests.ts')).REQUESTS_COMMANDS,
    'traffic unused': async () => (await import('./commands/impact.ts')).UNUSED_COMMANDS,
  },
  nodeOptions: async () => (await import('./options.ts')).ANALYTICS_OPTIONS,
  cli: () => import('./commands/services.ts'),
  node: () => import('./api/node.ts'),
})
