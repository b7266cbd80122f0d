import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The definition rules of the plugin `ip-allow`. */
export const manifest = {
  definition: { restrictsNetworks: true },
} as const satisfies PluginManifest
