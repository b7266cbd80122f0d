import { definePlugin, keptHeaders, type NamedSecret } from 'raftway/define'
import { CLAIM_RESTRICTIONS } from '../tokens/claim-restrictions.ts'
import { plansOfScopes } from '../tokens/scope-plans.ts'
import type { JwtOptions } from './options.ts'

export default definePlugin({
  name: 'jwt',
  group: 'Authentication',
  summary: 'Authenticates clients by a signed token (JWT).',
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
    restrictions: () => [
      ...CLAIM_RESTRICTIONS,
      'algorithms',
      'audiences',
      'expiresWithin',
      'issuers',
      'maxAge',
      'type',
      'revoked',
      'revoked.*',
      'keys',
      'keys.*.audiences',
      'keys.*.claims.*',
      'keys.*.consumer',
      'keys.*.issuer',
      'keys.*.jwks',
    ],
    impact: { credentials: 'claims' },
    references: (options) => ({
      urls: listKeyUrls(options),
      issuers: listIssuers(options),
      secrets: listSecrets(options),
      plans: plansOfScopes(options),
    }),
    identityHeaders: keptHeaders,
  },
})

function listKeyUrls({ keys, issuers = [] }: JwtOptions) {
  if (keys === undefined) return issuers.map((url, at) => ({ path: `issuers.${at}`, url }))
  return keys.flatMap((key, at) => {
    if ('pem' in key || 'jwk' in key || 'secret' in key) return []
    const field = key.jwks === undefined ? 'issuer' : 'jwks'
    return { path: `keys.${at}.${field}`, url: key[field] }
  })
}

function listIssuers({ keys = [], issuers = [] }: JwtOptions) {
  return [
    ...issuers.map((url, at) => ({ path: `issuers.${at}`, url })),
    ...keys.flatMap(({ issuer: url }, at) => (url ? { path: `keys.${at}.issuer`, url } : [])),
  ]
}

function listSecrets({ keys = [] }: JwtOptions): readonly NamedSecret[] {
  const all: readonly (Partial<Record<'secret' | 'jwks' | 'issuer', string | undefined>> & {
    token?: { secret: string } | undefined
  })[] = keys
  return [
    ...all.map(({ issuer, jwks, token }, at) => ({
      path: `keys.${at}.token`,
      secret: token?.secret,
      sentTo: { path: `keys.${at}.${jwks === undefined ? 'issuer' : 'jwks'}`, url: jwks ?? issuer },
    })),
    ...all.map(({ secret }, at) => ({ path: `keys.${at}`, secret })),
  ]
}
