import { definePlugin } from 'raftway/define'
import { ROOT_NAME } from './names.ts'

export default definePlugin({
  name: 'files',
  group: 'Performance',
  summary: 'Serves static files from a folder of the gateway.',
  codes: ['METHOD_NOT_ALLOWED', 'NOT_FOUND'],
  refuses: false,
  stage: 'content',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    service: () => import('./service.ts'),
  },
  errors: {
    FILES_ROOT_UNKNOWN: {
      status: 503,
      message:
        'This gateway has no folder for the root of this route. Start it with --files NAME=DIR',
    },
    FILES_UNAVAILABLE: {
      status: 503,
      message: 'The gateway cannot read the folder of this route. Its log has the cause',
    },
    FILE_FORBIDDEN: { status: 403, message: 'The gateway has no permission to read this file' },
  },
  flags: {
    files: {
      type: 'pairs',
      accepts: (name: string, dir: string) => ROOT_NAME.test(name) && dir !== '',
      example: 'site=/srv/www',
      description:
        'NAME=DIR: a folder that routes may serve with the plugin "files"; may be repeated',
    },
  },
  definition: {
    fixedResponse: ({ fallthrough }) => (fallthrough === true ? null : {}),
    needsUpstream: ({ fallthrough }) => fallthrough === true,
  },
})
