import { definePlugin, errorReply } from 'raftway/plugin'

/** Admits nobody. Its options refer to Secrets, Plans and paths, like those of a plugin that verifies tokens. */
export default definePlugin({
  name: 'test-token',
  role: 'authenticator',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.token }) },
  definition: {
    references: ({ plans = [], keys = [], clientSecret, url }) => ({
      plans,
      secrets: [
        ...keys.map(({ secret }, at) => ({
          path: `keys.${at}`,
          secret,
          signsLogins: true as const,
        })),
        { path: 'clientSecret', secret: clientSecret?.secret, sentTo: { path: 'url', url } },
      ],
    }),
    returnPaths: {
      options: ['callbackPath', 'logoutPath'],
      areCompatible: (a, b) => a.clientId === b.clientId,
    },
  },
  setup: () => ({
    authenticator: { fields: [], missing: errorReply('TOKEN_MISSING'), authenticate: () => null },
  }),
})
