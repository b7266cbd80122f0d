import { defineExtension } from '#shared/registry/extension.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import plugin from './plugin/plugin.ts'

declare module '#shared/registry/registry.ts' {
  interface Plugins {
    oidc: typeof plugin
  }
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers: whether one of the plugins of a route reads `ID_TOKEN` of the claims, so that sessions must keep the token. */
    idTokenReader: (plugins: PluginSet) => boolean
  }
}

/** Logins with OpenID Connect. Through the nodes, only one gateway renews each session, and a logout reaches all gateways. */
export const oidc = defineExtension({
  name: 'oidc',
  needsPlugins: ['authentication'],
  plugins: [plugin],
  node: () => import('./node.ts'),
})
