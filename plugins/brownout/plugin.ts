import { definePlugin } from 'raftway/define'
import type { BrownoutOptions } from './options.ts'

export default definePlugin({
  name: 'brownout',
  group: 'API lifecycle',
  summary:
    'Rejects requests for a few hours before an API is retired, so that its users notice in time.',
  codes: ['SCHEDULED_BROWNOUT'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    impact: { protects: false },
    fixedResponse: ({ periods }: BrownoutOptions, atMs?: number) =>
      atMs !== undefined &&
      periods.some(({ from, until }) => Date.parse(from) <= atMs && atMs < Date.parse(until))
        ? { status: 410 }
        : null,
  },
})
