import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { AuthenticationOptions } from './options.ts'

/** The definition rules of the plugin `authentication`. */
export const manifest = {
  definition: {
    admitsAnonymous: ({ require, anonymous }: AuthenticationOptions) =>
      require === 'none' || anonymous !== undefined,
    identityHeaders: ({ headers = {} }: AuthenticationOptions) => ({
      set: Object.values(headers).flatMap((each = {}) =>
        typeof each === 'string' ? each : Object.values(each),
      ),
    }),
  },
} as const satisfies PluginManifest
