import { definePlugin } from 'raftway/define'
import { CLAIM_RESTRICTIONS } from '#plugins/auth/tokens/claim-restrictions.ts'
import type { OidcOptions } from './options.ts'
import { plansOfScopes } from '#plugins/auth/tokens/scope-plans.ts'

export default definePlugin({
  name: 'oidc',
  group: 'Authentication',
  summary: 'Sends users to an OpenID provider to log in, and keeps their session in a cookie.',
  codes: [
    'ACCESS_DENIED',
    'IDENTITY_UNAVAILABLE',
    'LOGIN_FAILED',
    'LOGIN_REQUIRED',
    'PLUGIN_UNUSABLE',
    'SCOPE_INSUFFICIENT',
  ],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
    service: () => import('./service.ts'),
  },
  definition: {
    restrictions: () => CLAIM_RESTRICTIONS,
    impact: { credentials: 'claims' },
    references: ({ clientSecret, issuer, sessionSecret, scopes }: Partial<OidcOptions>) => ({
      urls: [{ path: 'issuer', url: issuer }],
      plans: plansOfScopes({ scopes }),
      secrets: [
        {
          path: 'clientSecret',
          secret: clientSecret?.secret,
          sentTo: { path: 'issuer', url: issuer },
        },
        { path: 'sessionSecret', secret: sessionSecret?.secret },
      ],
    }),
    returnPaths: {
      options: ['callbackPath', 'logoutPath'],
      // Such routes can open each other's sessions, even if they use them differently.
      areCompatible: (a: OidcOptions, b: OidcOptions) =>
        a.issuer === b.issuer &&
        a.clientId === b.clientId &&
        a.cookie === b.cookie &&
        a.sessionSecret.secret === b.sessionSecret.secret,
    },
  },
})
