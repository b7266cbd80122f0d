import { defineExtension } from '#shared/extension.ts'

/** The part of the plugin `oidc` on the nodes: one gateway renews each session, and a logout reaches all of them. */
export const oidc = defineExtension({
  name: 'oidc',
  needsPlugins: ['oidc'],
  node: () => import('./node.ts'),
})
