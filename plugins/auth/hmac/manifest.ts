import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { HmacOptions } from './options.ts'

/** Only gateways that verify signatures receive the secrets of Consumers. */
export const manifest = {
  definition: {
    consumers: 'with-secrets',
    admitsOnlyConsumers: () => true,
    identityHeaders: ({ keep }: HmacOptions) =>
      keep === true ? { verified: ['signature', 'signature-input'], schemes: ['signature'] } : {},
  },
} as const satisfies PluginManifest
