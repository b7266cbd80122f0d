import { defineExtension } from '#shared/registry/extension.ts'

/** The part of `adopt` of the plugin `key-auth` on the nodes: stores the keys that an old gateway accepts, as Consumers. */
export const keyAdoption = defineExtension({
  name: 'key-adoption',
  needsPlugins: ['key-auth'],
  node: () => import('./node.ts'),
})
