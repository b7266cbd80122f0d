import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'rate-limit',
  group: 'Limits',
  summary: 'Limits how often clients may send requests.',
  codes: ['OVER_RATE_LIMIT'],
  ownLimits: 'limits',
  stage: 'processing',
  role: 'limiter',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    impact: { protects: false, isPredictable: true },
    limits: ({ limits }) => ({ rateLimits: limits }),
  },
})
