import { definePlugin } from 'raftway/define'
import type { DeprecationOptions } from './options.ts'

export default definePlugin({
  name: 'deprecation',
  group: 'API lifecycle',
  summary: 'Tells clients that an API or a route is deprecated, and when it will be retired.',
  refuses: false,
  stage: 'processing',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
  },
  errors: {
    GONE: {
      status: 410,
      message: 'This part of the API has been retired. See the Sunset and Link headers',
    },
  },
  definition: {
    fixedResponse: ({ refuse, sunset }: DeprecationOptions, atMs = -Infinity) =>
      refuse === true && sunset !== undefined && Date.parse(sunset) <= atMs
        ? { status: 410 }
        : null,
  },
})
