import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'buffer',
  group: 'Performance',
  summary:
    'Buffers the whole request body, so that the target gets Content-Length. Some targets cannot read a body without it.',
  refuses: (options) => (options as { readonly larger?: string }).larger !== 'stream',
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: { impact: { protects: false } },
})
