import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'require-https',
  group: 'Access control',
  summary: 'Refuses requests without TLS, or redirects them to https.',
  codes: ['HTTPS_REQUIRED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => [],
  },
})
