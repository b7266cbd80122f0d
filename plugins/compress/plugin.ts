import { definePlugin } from 'raftway/define'

export default definePlugin({
  name: 'compress',
  group: 'Performance',
  summary: 'Compresses responses with zstd, brotli or gzip, depending on what the client accepts.',
  codes: ['UPSTREAM_BAD_RESPONSE'],
  refuses: false,
  stage: 'content',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
})
