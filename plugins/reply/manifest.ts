import type { PluginManifest } from '../../shared/plugins/manifest.ts'

/** The definition rules of the plugin `reply`. */
export const manifest = {
  definition: {
    needsUpstream: () => false,
  },
} as const satisfies PluginManifest
