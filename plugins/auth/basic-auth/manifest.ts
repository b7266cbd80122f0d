import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { BasicAuthOptions } from './options.ts'

/** The definition rules of the plugin `basic-auth`. */
export const manifest = {
  definition: {
    admitsOnlyConsumers: ({ htpasswd }: BasicAuthOptions) => htpasswd === undefined,
    identityHeaders: ({ keep }: BasicAuthOptions) => ({ schemes: keep === true ? ['basic'] : [] }),
  },
} as const satisfies PluginManifest
