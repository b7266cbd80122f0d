import { defineExtension } from '#shared/registry/extension.ts'

/** Creates backups on a schedule, in a folder of each node or in an S3 bucket. */
export const backups = defineExtension({
  name: 'backups',
  nodeOptions: async () => (await import('./options.ts')).BACKUP_OPTIONS,
  node: () => import('./node.ts'),
})
