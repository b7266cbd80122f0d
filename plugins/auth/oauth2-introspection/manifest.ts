import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { Oauth2IntrospectionOptions } from './options.ts'
import { keptHeaders } from '../tokens/kept-headers.ts'
import { plansOfScopes } from '../tokens/scope-plans.ts'

/** The definition rules of the plugin `oauth2-introspection`. */
export const manifest = {
  definition: {
    targets: ({ url }: Oauth2IntrospectionOptions) => [{ path: 'url', url }],
    identityHeaders: keptHeaders,
    assignsPlans: plansOfScopes,
    secrets: ({ clientSecret, url }: Oauth2IntrospectionOptions) => [
      { path: 'clientSecret', secret: clientSecret?.secret, sentTo: { path: 'url', url } },
    ],
  },
} as const satisfies PluginManifest
