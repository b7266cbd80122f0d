import type { RateLimitSpec } from '#shared/definitions/consumers/rate-limit.ts'
import type { PluginManifest } from '#shared/plugins/manifest.ts'

/** The definition rules of the plugin `rate-limit`. */
export const manifest = {
  definition: {
    rateLimits: ({ limits }: { readonly limits?: readonly RateLimitSpec[] }) => limits,
  },
} as const satisfies PluginManifest
