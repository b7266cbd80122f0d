import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'basic-auth',
  group: 'Authentication',
  summary: 'Authenticates clients by user name and password.',
  codes: ['CREDENTIALS_INVALID', 'CREDENTIALS_MISSING', 'OVERLOADED'],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
  },
  definition: {
    restrictions: () => ['htpasswd'],
    admitsOnlyConsumers: ({ htpasswd }) => htpasswd === undefined,
    identityHeaders: ({ keep }) => ({ schemes: keep === true ? ['basic'] : [] }),
  },
})
