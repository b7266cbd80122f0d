import type { PluginManifest } from '../../shared/plugins/manifest.ts'

/** The errors of the plugin `script`. */
export const manifest = {
  errors: {
    SCRIPT_FAILED: { status: 500, message: 'the plugin `script` of this route failed' },
    SCRIPT_BUSY: { status: 503, message: 'too many requests wait for the plugin `script`' },
  },
} as const satisfies PluginManifest
