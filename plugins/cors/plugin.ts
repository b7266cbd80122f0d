import { definePlugin, regexesIn } from 'raftway/define'

export default definePlugin({
  name: 'cors',
  group: 'Access control',
  summary:
    'Tells browsers which pages of other origins may send requests, and answers their preflight requests.',
  codes: ['ORIGIN_DENIED'],
  refuses: false,
  appliesWithoutRoute: true,
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  definition: {
    regexes: ({ origins }) => regexesIn('origins', origins),
  },
})
