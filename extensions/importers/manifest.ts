import { defineExtension } from '#shared/registry/extension.ts'

/** Converts the configuration of other gateways to definitions. */
export const importers = defineExtension({
  name: 'importers',
  needsPlugins: ['headers', 'reply', 'transform'],
  commands: { import: async () => (await import('./command.ts')).IMPORT_COMMANDS },
  node: () => import('./api/node.ts'),
  cli: () => ({
    start: ({ services }) =>
      services.provide('consumerFormat', {
        name: 'api-umbrella',
        describe: 'one user of its admin API per line',
        load: async () => (await import('./api-umbrella/user-rows.ts')).umbrellaUser,
      }),
  }),
})
