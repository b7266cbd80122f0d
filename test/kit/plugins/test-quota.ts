import { definePlugin, errorReply } from 'raftway/plugin'

/** Declares quotas to the nodes. It counts nothing, so it refuses only Consumers with a quota of 0. */
export default definePlugin({
  name: 'test-quota',
  stage: 'processing',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.quota }) },
  definition: { limits: ({ quotas = [] }) => ({ quotas }) },
  setup: () => ({
    request: ({ identity }) =>
      identity?.consumer?.spec.quotas?.some(({ limit }) => limit === 0)
        ? errorReply('OVER_QUOTA')
        : undefined,
  }),
})
