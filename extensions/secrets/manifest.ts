import { defineExtension } from '#shared/registry/extension.ts'

const EVENTS = ['secret-rotated', 'secret-failed'] as const

declare module '#shared/definitions/events.ts' {
  interface RevisionEvents extends Record<(typeof EVENTS)[number], true> {}
}

/** Reads the Secrets and Certificates that have `from`, on the leader: from Vault or OpenBao, files, or the environment. */
export const secrets = defineExtension({
  name: 'secrets',
  nodeOptions: async () => (await import('./options.ts')).SECRET_STORE_OPTIONS,
  node: () => import('./node.ts'),
  events: EVENTS,
})
