import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { ReplyOptions } from './options.ts'

/** The definition rules of the plugin `reply`. */
export const manifest = {
  definition: {
    documentOptions: ['openapi'],
    // The example that a mock chooses depends on the client's headers.
    fixedResponse: ({ openapi, redirect, status }: ReplyOptions) =>
      openapi === undefined ? { status: status ?? (redirect === undefined ? 200 : 307) } : {},
    redirects: ({ redirect }: ReplyOptions) => redirect !== undefined,
    needsUpstream: () => false,
  },
} as const satisfies PluginManifest
