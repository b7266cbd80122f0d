import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'concurrency-limit',
  group: 'Limits',
  summary: 'Limits the number of concurrent requests.',
  codes: ['OVERLOADED'],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: { impact: { protects: false } },
})
