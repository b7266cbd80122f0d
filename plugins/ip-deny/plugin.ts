import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'ip-deny',
  group: 'Access control',
  summary: 'Refuses requests from certain addresses.',
  codes: ['ACCESS_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: { impact: { admitsAddress: ({ networks }, isWithin) => !isWithin(networks) } },
})
