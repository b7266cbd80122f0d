import type { PluginManifest } from '#shared/plugins/manifest.ts'
import type { MtlsOptions } from './options.ts'

/** The definition rules of the plugin `mtls`. */
export const manifest = {
  definition: {
    identityHeaders: ({ proxies }: MtlsOptions) => ({
      verified: proxies === undefined ? [] : [proxyHeaderName(proxies)],
    }),
    regexes: ({ rules = [], subjects }: MtlsOptions) => [
      ...(subjects === undefined ? [] : [{ path: 'subjects.regex', regex: subjects.regex }]),
      ...rules.flatMap(({ value }, at) =>
        typeof value === 'string' ? [] : [{ path: `rules.${at}.value.regex`, regex: value.regex }],
      ),
    ],
  },
} as const satisfies PluginManifest

/** The lower-case name of the header in which proxies send a client's certificate. */
export function proxyHeaderName({ header, form }: NonNullable<MtlsOptions['proxies']>): string {
  return (header ?? (form === 'xfcc' ? 'X-Forwarded-Client-Cert' : 'X-Client-Cert')).toLowerCase()
}
