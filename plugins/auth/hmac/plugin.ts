import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'hmac',
  group: 'Authentication',
  summary: 'Authenticates clients by a signature with a shared secret.',
  codes: ['CREDENTIALS_INVALID', 'CREDENTIALS_MISSING', 'OVERLOADED', 'PLUGIN_UNUSABLE'],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
    service: () => import('./service.ts'),
  },
  definition: {
    restrictions: () => [
      'algorithms',
      'components',
      'components.*',
      'forms',
      'maxAge',
      'nonce=required',
      'digest=required',
    ],
    references: () => ({ consumers: 'with-secrets' }),
    admitsOnlyConsumers: () => true,
    identityHeaders: ({ keep }) =>
      keep === true ? { verified: ['signature', 'signature-input'], schemes: ['signature'] } : {},
  },
})
