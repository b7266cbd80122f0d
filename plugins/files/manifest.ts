import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { ROOT_NAME } from './names.ts'
import type { FilesOptions } from './options.ts'

/** The errors, the gateway option and the definition rules of the plugin `files`. */
export const manifest = {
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
  options: {
    files: {
      type: 'pairs',
      accepts: (name: string, dir: string) => ROOT_NAME.test(name) && dir !== '',
      example: 'site=/srv/www',
      description:
        'NAME=DIR: a folder that routes may serve with the plugin "files"; may be repeated',
    },
  },
  definition: {
    fixedResponse: ({ fallthrough }: FilesOptions) => (fallthrough === true ? null : {}),
    needsUpstream: ({ fallthrough }: FilesOptions) => fallthrough === true,
  },
} as const satisfies PluginManifest
