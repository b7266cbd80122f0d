import { defineErrorMessages, definePlugin } from 'raftway/plugin'

const DENIED = defineErrorMessages({ ACCESS_DENIED: 'the caller lacks the role' })('ACCESS_DENIED')

/**
 * Refuses every request, except those of callers with `role`. With `bytesMax`, it refuses only larger bodies.
 * With `holdsQuery`, it refuses none, but never decides on that query.
 */
export default definePlugin({
  name: 'test-guard',
  load: { options: async () => ({ schema: (await import('../plugin-options.ts')).SCHEMAS.guard }) },
  errors: { TEST_GONE: { status: 410, message: 'this API is gone' } },
  definition: {
    regexes: ({ regex }) => (regex === undefined ? [] : [{ path: 'regex', regex }]),
    references: ({ upstream }) => ({
      upstreams: upstream === undefined ? [] : [{ path: 'upstream', upstream }],
    }),
  },
  setup: ({ role = '', gone, holdsQuery, bytesMax }, { refuse }) => ({
    requestBody: () => (bytesMax === undefined ? null : { bytesMax, whole: (body) => body }),
    request({ access, exchange }) {
      if (bytesMax !== undefined) return undefined
      if (holdsQuery !== undefined)
        return exchange.query === holdsQuery ? new Promise<undefined>(() => {}) : undefined
      if (access.entitlements?.roles.has(role) === true) return undefined
      return gone === true ? refuse('TEST_GONE') : DENIED
    },
  }),
})
