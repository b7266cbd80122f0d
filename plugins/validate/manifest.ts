import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The definition rules of the plugin `validate`. */
export const manifest = {
  definition: {
    documentOptions: ['openapi'],
    schemaOptions: ['body', 'query', 'headers'],
  },
} as const satisfies PluginManifest
