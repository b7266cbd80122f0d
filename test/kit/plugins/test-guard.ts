import { definePlugin, errorReply } from 'raftway/plugin'

/** Refuses every request, except those of callers with `role`. With `holdsQuery`, it refuses none, but never decides on that query. */
export default definePlugin({
  name: 'test-guard',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.guard }) },
  errors: { TEST_GONE: { status: 410, message: 'this API is gone' } },
  definition: {
    regexes: ({ regex }) => (regex === undefined ? [] : [{ path: 'regex', regex }]),
    upstreams: ({ upstream }) => (upstream === undefined ? [] : [{ path: 'upstream', upstream }]),
  },
  setup: ({ role = '', gone, holdsQuery }, { refuse }) => ({
    request({ access, exchange }) {
      if (holdsQuery !== undefined)
        return exchange.query === holdsQuery ? new Promise<undefined>(() => {}) : undefined
      if (access.entitlements?.roles.has(role) === true) return undefined
      return gone === true ? refuse('TEST_GONE') : errorReply('ACCESS_DENIED.roles')
    },
  }),
})
