import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'ip-allow',
  group: 'Access control',
  summary: 'Allows requests from certain addresses or countries only.',
  codes: ['ACCESS_DENIED', 'PLUGIN_UNUSABLE'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('../service.ts'),
  },
  flags: {
    'country-database': {
      type: 'text',
      description:
        'database in MaxMind format (.mmdb) for `countries` of ip-allow and ip-deny; read again when it changes',
    },
  },
  definition: {
    restrictions: () => [],
    impact: {
      admitsAddress: ({ networks = [], countries }, isWithin) =>
        isWithin(networks) || (countries === undefined ? false : null),
    },
    restrictsNetworks: ({ countries }) => countries === undefined,
  },
})
