import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { ForwardAuthOptions } from './options.ts'

/** The definition rules of the plugin `forward-auth`. */
export const manifest = {
  definition: {
    targets: ({ url }: ForwardAuthOptions) => [{ path: 'url', url }],
    identityHeaders: ({
      copyHeaders = [],
      identityHeader,
      sendHeaders = [],
    }: ForwardAuthOptions) => {
      const names = [copyHeaders, identityHeader ?? []].flat()
      // The service checks the client's value of these, and then replaces it.
      const isSent = (name: string): boolean =>
        sendHeaders.some((each) => each.toLowerCase() === name.toLowerCase())
      return { set: names.filter((name) => !isSent(name)), verified: names.filter(isSent) }
    },
  },
} as const satisfies PluginManifest
