import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'transform',
  group: 'Transformation',
  summary: 'Rewrites bodies with a template: from JSON, XML or forms to any of them.',
  codes: ['BODY_TOO_LARGE', 'REQUEST_INVALID'],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  errors: {
    TRANSFORM_FAILED: {
      status: 502,
      message: 'the response of the target cannot be transformed',
    },
  },
  definition: {
    formats: { 'request.template': 'text', 'response.template': 'text' },
    impact: { protects: false },
  },
})
