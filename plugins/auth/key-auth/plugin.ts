import { definePlugin, keptHeaders } from 'raftway/define'
import type { KeyAuthOptions } from './options.ts'

/** The name prefix of adopted Consumers. The hash of the key follows, so two gateways create the same Consumer. */
export const ADOPTED_PREFIX = 'adopted-'

export default definePlugin({
  name: 'key-auth',
  group: 'Authentication',
  summary: 'Authenticates clients by an API key.',
  codes: [
    'API_KEY_DISABLED',
    'API_KEY_EXPIRED',
    'API_KEY_INVALID',
    'API_KEY_MISSING',
    'API_KEY_UNVERIFIED',
    'IDENTITY_UNAVAILABLE',
  ],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
    service: () => import('./service.ts'),
  },
  metrics: {
    keysAdopted: {
      type: 'counter',
      name: 'keys_adopted_total',
      help: 'Requests that waited until a key of an old gateway was adopted.',
    },
    adoptionsFailed: {
      type: 'counter',
      name: 'adoptions_failed_total',
      help: 'Requests refused because the old gateway, or the cluster, could not verify their key.',
    },
  },
  definition: {
    restrictions: () => [
      'emailVerified=true',
      'emailVerified.from',
      'adopt.pattern',
      'adopt.plans',
    ],
    impact: { credentials: 'keys' },
    admitsOnlyConsumers: () => true,
    createsConsumers: {
      isEnabled: ({ adopt }: KeyAuthOptions) => adopt !== undefined,
      namePrefix: ADOPTED_PREFIX,
    },
    references: ({ adopt }) => ({ plans: adopt?.plans ?? [] }),
    identityHeaders(options: KeyAuthOptions) {
      const { verified, schemes } = keptHeaders(options, 'X-Api-Key')
      const keepsBasic = options.keep === true && options.basic === true
      return { verified, schemes: keepsBasic ? [...schemes, 'basic'] : schemes }
    },
    regexes: ({ adopt }) =>
      adopt?.pattern === undefined ? [] : [{ path: 'adopt.pattern', regex: adopt.pattern }],
  },
})
