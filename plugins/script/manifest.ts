import type { PluginManifest } from '#shared/plugins/manifest.ts'
import { hostsInScript, secretsInScript, upstreamsInScript } from './names.ts'

/** The errors and definition rules of the plugin `script`. */
export const manifest = {
  errors: {
    SCRIPT_FAILED: { status: 500, message: 'the plugin `script` of this route failed' },
    SCRIPT_BUSY: { status: 503, message: 'too many requests are waiting for the plugin `script`' },
  },
  definition: {
    upstreams: ({ source }: { readonly source: string }) =>
      upstreamsInScript(source).map((upstream) => ({ path: 'source', upstream })),
    optionalUpstreams: ({ source }: { readonly source: string }) => hostsInScript(source),
    secrets: ({ source }: { readonly source: string }) =>
      secretsInScript(source).map((secret) => ({ path: 'source', secret })),
  },
} as const satisfies PluginManifest
