import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'authentication',
  group: 'Authentication',
  summary:
    'Sets how several authentication plugins work together, and what the target learns about the client.',
  codes: [
    'ACCESS_DENIED',
    'CONSUMER_DISABLED',
    'CONSUMER_EXPIRED',
    'CREDENTIALS_INVALID',
    'CREDENTIALS_MISSING',
    'MISDIRECTED_REQUEST',
    'PLUGIN_UNUSABLE',
    'TOO_MANY_ATTEMPTS',
  ],
  role: 'authentication',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('./service.ts'),
  },
  definition: {
    restrictions: () => [],
    login: ({ require, anonymous }) => ({ require, anonymous }),
    identityHeaders: ({ headers = {} }) => ({
      set: Object.values(headers).flatMap((each = {}) =>
        typeof each === 'string' ? each : Object.values(each),
      ),
    }),
  },
})
