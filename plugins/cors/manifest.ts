import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { regexesIn } from '#shared/plugins/regexes.ts'
import type { CorsOptions } from './options.ts'

/** The definition rules of the plugin `cors`. */
export const manifest = {
  definition: {
    regexes: ({ origins }: CorsOptions) => regexesIn('origins', origins),
  },
} as const satisfies PluginManifest
