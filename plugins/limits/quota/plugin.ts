import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'quota',
  group: 'Limits',
  summary: 'Counts requests against quotas of Consumers, across the whole cluster.',
  codes: ['OVER_QUOTA'],
  ownLimits: 'quotas',
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    impact: { protects: false, isPredictable: true },
    limits: ({ quotas = [], cost }) => ({ quotas, requestCost: cost }),
  },
})
