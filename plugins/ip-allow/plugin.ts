import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'ip-allow',
  group: 'Access control',
  summary: 'Allows requests from certain addresses only.',
  codes: ['ACCESS_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    impact: { admitsAddress: ({ networks }, isWithin) => isWithin(networks) },
    restrictsNetworks: true,
  },
})
