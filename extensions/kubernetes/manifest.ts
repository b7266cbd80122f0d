import { defineExtension } from '#shared/registry/extension.ts'

/** A controller for the Gateway API and for Ingress. It is a client of the nodes, and adds nothing to them. */
export const kubernetes = defineExtension({
  name: 'kubernetes',
  needsPlugins: ['buffer'],
  needs: ['discovery', 'importers'],
  commands: { controller: async () => (await import('./command.ts')).COMMANDS },
})
