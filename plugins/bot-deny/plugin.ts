import { definePlugin, regexesIn } from 'raftway/define'

export default definePlugin({
  name: 'bot-deny',
  group: 'Access control',
  summary: 'Refuses clients by their User-Agent.',
  codes: ['BOT_DENIED'],
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    restrictions: () => ['deny.*', 'missing=deny'],
    regexes: ({ deny, allow }) => [...regexesIn('deny', deny), ...regexesIn('allow', allow)],
  },
})
