import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The definition rules of the plugin `usage`. */
export const manifest = {
  definition: { exemptsFromLimits: true },
} as const satisfies PluginManifest
