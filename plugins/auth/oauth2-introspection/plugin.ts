import { definePlugin, keptHeaders } from 'raftway/define'
import { CLAIM_RESTRICTIONS } from '../tokens/claim-restrictions.ts'
import { plansOfScopes } from '../tokens/scope-plans.ts'

export default definePlugin({
  name: 'oauth2-introspection',
  group: 'Authentication',
  summary: 'Authenticates clients by a token that an authorization server validates.',
  codes: [
    'ACCESS_DENIED',
    'IDENTITY_UNAVAILABLE',
    'PLUGIN_UNUSABLE',
    'SCOPE_INSUFFICIENT',
    'TOKEN_EXPIRED',
    'TOKEN_INVALID',
    'TOKEN_MISSING',
  ],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
  },
  definition: {
    restrictions: () => [...CLAIM_RESTRICTIONS, 'audiences', 'issuers', 'requireTokenType=true'],
    impact: { credentials: 'claims' },
    references: ({ clientSecret, url, scopes }) => ({
      urls: [{ path: 'url', url }],
      secrets: [
        { path: 'clientSecret', secret: clientSecret?.secret, sentTo: { path: 'url', url } },
      ],
      plans: plansOfScopes({ scopes }),
    }),
    identityHeaders: keptHeaders,
  },
})
