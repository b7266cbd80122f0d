import type { QuotaSpec } from '#shared/definitions/consumers/quota.ts'
import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The definition rules of the plugin `quota`. */
export const manifest = {
  definition: { quotas: ({ quotas }: { readonly quotas?: readonly QuotaSpec[] }) => quotas },
} as const satisfies PluginManifest
