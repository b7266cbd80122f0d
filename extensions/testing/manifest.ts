import { defineExtension } from '#shared/registry/extension.ts'

/** `raftway test`: runs requests through a gateway in the command's own process. Nodes and gateways load none of its code. */
export const testing = defineExtension({
  name: 'testing',
  commands: { test: async () => (await import('./command.ts')).TEST_COMMANDS },
})
