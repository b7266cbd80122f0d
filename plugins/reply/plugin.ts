import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'reply',
  group: 'Transformation',
  summary:
    'Responds instead of the target, after all checks: with a fixed response, a redirect or a mock.',
  codes: ['INTERNAL', 'METHOD_NOT_ALLOWED', 'NOT_FOUND'],
  // A fixed 403 protects a path as well as a check does, and a fixed 500 or 503 closes it. Redirects and mocks protect nothing.
  refuses(options) {
    const { status = 200 } = options as { readonly status?: number }
    return (status >= 400 && status <= 500) || status === 503
  },
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => [],
    impact: { isPredictable: true },
    formats: { openapi: 'json' },
    fixedResponse({ openapi, redirect, status }) {
      if (redirect !== undefined) return { status: status ?? 307, isRedirect: true }
      // The example that a mock chooses depends on the client's headers.
      return openapi === undefined ? { status: status ?? 200 } : {}
    },
    needsUpstream: () => false,
  },
})
