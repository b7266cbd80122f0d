import type { OidcOptions } from './options.ts'
import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { plansOfScopes } from '../tokens/scope-plans.ts'

/** The definition rules of the plugin `oidc`. */
export const manifest = {
  definition: {
    targets: ({ issuer }: OidcOptions) => [{ path: 'issuer', url: issuer }],
    assignsPlans: plansOfScopes,
    returnPaths: {
      options: ['callbackPath', 'logoutPath'],
      // Such routes can open each other's sessions, even if they use them differently.
      areCompatible: (a: OidcOptions, b: OidcOptions) =>
        a.issuer === b.issuer &&
        a.clientId === b.clientId &&
        a.cookie === b.cookie &&
        a.sessionSecret.secret === b.sessionSecret.secret,
    },
    secrets: ({ clientSecret, issuer, sessionSecret }: Partial<OidcOptions>) => [
      {
        path: 'clientSecret',
        secret: clientSecret?.secret,
        sentTo: { path: 'issuer', url: issuer },
      },
      { path: 'sessionSecret', secret: sessionSecret?.secret, signsLogins: true },
    ],
  },
} as const satisfies PluginManifest
