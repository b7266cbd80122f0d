import type { PluginManifest } from 'raftway/plugin'

export const manifest = {
  errors: { TOO_RUDE: { status: 422, message: 'say please' } },
} as const satisfies PluginManifest
