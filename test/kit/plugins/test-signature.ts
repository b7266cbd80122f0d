import { definePlugin, errorReply } from 'raftway/plugin'

/** Admits nobody. Its gateways receive the HMAC secrets of Consumers. */
export default definePlugin({
  name: 'test-signature',
  role: 'authenticator',
  definition: { references: () => ({ consumers: 'with-secrets' }) },
  setup: () => ({
    authenticator: {
      fields: [],
      missing: errorReply('CREDENTIALS_MISSING'),
      authenticate: () => null,
    },
  }),
})
