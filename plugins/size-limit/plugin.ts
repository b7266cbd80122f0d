import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'size-limit',
  group: 'Limits',
  summary: 'Limits the size of request bodies.',
  codes: ['BODY_TOO_LARGE', 'LENGTH_REQUIRED'],
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
})
