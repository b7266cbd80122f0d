import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'usage',
  group: 'Limits',
  summary: 'Responds with the limits and quotas of the client, and what is left of them.',
  refuses: false,
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: { limits: () => ({ isExempt: true }) },
})
