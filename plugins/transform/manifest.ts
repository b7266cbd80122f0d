import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The errors of the plugin `transform`. */
export const manifest = {
  errors: {
    TRANSFORM_FAILED: {
      status: 502,
      message: 'the response of the target cannot be transformed',
    },
  },
} as const satisfies PluginManifest
