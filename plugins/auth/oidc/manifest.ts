import type { OidcOptions } from './options.ts'
import type { PluginManifest } from '../../../shared/plugins/manifest.ts'

/** The definition rules of the plugin `oidc`. */
export const manifest = {
  definition: {
    secrets: ({ clientSecret, issuer, sessionSecret }: Partial<OidcOptions>) => [
      {
        path: 'clientSecret',
        secret: clientSecret?.secret,
        sentTo: { path: 'issuer', url: issuer },
      },
      { path: 'sessionSecret', secret: sessionSecret?.secret },
    ],
  },
} as const satisfies PluginManifest
