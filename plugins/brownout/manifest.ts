import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { BrownoutOptions } from './options.ts'

/** The definition rules of the plugin `brownout`. */
export const manifest = {
  definition: {
    fixedResponse: ({ periods }: BrownoutOptions, atMs?: number) =>
      atMs !== undefined &&
      periods.some(({ from, until }) => Date.parse(from) <= atMs && atMs < Date.parse(until))
        ? { status: 410 }
        : null,
  },
} as const satisfies PluginManifest
