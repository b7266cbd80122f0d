import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'referer-allow',
  group: 'Access control',
  summary: 'Allows requests from certain pages only.',
  codes: ['ACCESS_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => [],
  },
})
