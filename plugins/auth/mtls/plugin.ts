import { definePlugin } from 'raftway/define'
import type { MtlsOptions } from './options.ts'

export default definePlugin({
  name: 'mtls',
  group: 'Authentication',
  summary: 'Authenticates clients by their TLS certificate.',
  codes: ['CREDENTIALS_INVALID', 'CREDENTIALS_MISSING'],
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
  },
  definition: {
    restrictions: () => ['authorities', 'subjects', 'rules.*.consumer'],
    impact: { credentials: 'claims' },
    identityHeaders: ({ proxies }) => ({
      verified: proxies === undefined ? [] : [proxyHeaderName(proxies)],
    }),
    regexes: ({ rules = [], subjects }) => [
      ...(subjects === undefined ? [] : [{ path: 'subjects.regex', regex: subjects.regex }]),
      ...rules.flatMap(({ value }, at) =>
        typeof value === 'string' ? [] : [{ path: `rules.${at}.value.regex`, regex: value.regex }],
      ),
    ],
  },
})

/** The lower-case name of the header in which proxies send a client's certificate. */
export function proxyHeaderName({ header, form }: NonNullable<MtlsOptions['proxies']>): string {
  return (header ?? (form === 'xfcc' ? 'X-Forwarded-Client-Cert' : 'X-Client-Cert')).toLowerCase()
}
