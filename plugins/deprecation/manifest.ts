import type { PluginManifest } from '../../shared/plugins/manifest.ts'

/** The errors of the plugin `deprecation`. */
export const manifest = {
  errors: {
    GONE: {
      status: 410,
      message: 'This part of the API was switched off. See the Sunset and Link headers',
    },
  },
} as const satisfies PluginManifest
