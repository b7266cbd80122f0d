import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'ip-deny',
  group: 'Access control',
  summary: 'Refuses requests from certain addresses or countries.',
  codes: ['ACCESS_DENIED', 'PLUGIN_UNUSABLE'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => ['networks', 'networks.*', 'countries', 'countries.*'],
    impact: {
      admitsAddress: ({ networks = [], countries }, isWithin) =>
        !isWithin(networks) && (countries === undefined ? true : null),
    },
  },
})
