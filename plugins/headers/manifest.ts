import type { HeadersOptions } from './options.ts'
import type { PluginManifest } from '../../shared/plugins/manifest.ts'
import { mergeHeaders } from './merge.ts'
import { secretsIn } from '../../shared/text/value-template.ts'

/** The definition rules of the plugin `headers`. */
export const manifest = {
  definition: {
    merge: mergeHeaders,
    secrets: ({ request = {} }: HeadersOptions) =>
      Object.entries(request).flatMap(([edit, templates]) =>
        Object.entries(templates ?? {}).flatMap(([name, text]) =>
          secretsIn(text).map((secret) => ({
            path: `request.${edit}.${name}`,
            secret,
            sentTo: 'targets' as const,
          })),
        ),
      ),
  },
} as const satisfies PluginManifest
