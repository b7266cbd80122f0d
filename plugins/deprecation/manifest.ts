import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { DeprecationOptions } from './options.ts'

/** The errors and definition rules of the plugin `deprecation`. */
export const manifest = {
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
} as const satisfies PluginManifest
