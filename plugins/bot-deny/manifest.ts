import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { regexesIn } from '#shared/plugins/regexes.ts'
import type { BotDenyOptions } from './options.ts'

/** The definition rules of the plugin `bot-deny`. */
export const manifest = {
  definition: {
    regexes: ({ deny, allow }: BotDenyOptions) => [
      ...regexesIn('deny', deny),
      ...regexesIn('allow', allow),
    ],
  },
} as const satisfies PluginManifest
