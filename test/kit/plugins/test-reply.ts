import { compileValue } from 'raftway/content'
import { definePlugin, reply } from 'raftway/plugin'

/** Responds instead of the target. `redirect` is a template for Location. */
export default definePlugin({
  name: 'test-reply',
  stage: 'processing',
  refuses: (options) => Object(options).status >= 400,
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.reply }) },
  definition: {
    needsUpstream: () => false,
    fixedResponse: ({ status = 200, redirect }) => ({
      status: redirect === undefined ? status : 307,
      isRedirect: redirect !== undefined,
    }),
    limits: () => ({ isExempt: true }),
  },
  setup: ({ status = 200, body = '', redirect }, host) => ({
    respond(context) {
      if (redirect === undefined) return reply({ status, body })
      const location = String(compileValue(redirect, host, 'headers')(context))
      return reply({ status: 307, headers: { Location: location } })
    },
  }),
})
