import type { HeadersOptions } from './options.ts'
import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { mergeHeaders } from './merge.ts'
import { secretsIn } from '#shared/text/value-template.ts'

/** The definition rules of the plugin `headers`. */
export const manifest = {
  definition: {
    merge: mergeHeaders,
    identityHeaders: ({ request: { set, add, default: usual, replace } = {} }: HeadersOptions) => ({
      set: [set, add, usual].flatMap(namesWithIdentity),
      // The plugin must see whether the client has sent these.
      verified: namesWithIdentity(replace),
    }),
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

function namesWithIdentity(templates: Readonly<Record<string, string>> = {}): readonly string[] {
  return Object.entries(templates).flatMap(([name, text]) =>
    /\{\{\s*(?:consumer|claims)\b/.test(text) ? [name] : [],
  )
}
