import type { PluginManifest } from '../../../shared/plugins/manifest.ts'
import type { MtlsOptions } from './options.ts'

/** The definition rules of the plugin `mtls`. */
export const manifest = {
  definition: {
    regexes: ({ rules = [] }: MtlsOptions) =>
      rules.flatMap(({ value }, at) =>
        typeof value === 'string' ? [] : [{ path: `rules.${at}.value.regex`, regex: value.regex }],
      ),
  },
} as const satisfies PluginManifest
