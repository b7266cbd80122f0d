import type { PluginManifest } from 'raftway/plugin'

export const manifest = {
  errors: { TEAPOT: { status: 502, message: 'the target is a teapot' } },
  definition: {
    upstreams: ({ upstream }: { readonly upstream: string }) => [{ path: 'upstream', upstream }],
  },
} as const satisfies PluginManifest
