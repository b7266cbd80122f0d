import { defineExtension } from '#shared/registry/extension.ts'
import plugin from './plugin/plugin.ts'

declare module '#shared/registry/registry.ts' {
  interface Plugins {
    oidc: typeof plugin
  }
}

/** Logins with OpenID Connect. Through the nodes, only one gateway renews each session, and a logout reaches all gateways. */
export const oidc = defineExtension({
  name: 'oidc',
  needsPlugins: ['authentication'],
  plugins: [plugin],
  node: () => import('./node.ts'),
})
