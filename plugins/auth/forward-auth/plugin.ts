import { definePlugin } from 'raftway/define'
import type { ForwardAuthOptions } from './options.ts'

export default definePlugin({
  name: 'forward-auth',
  group: 'Authentication',
  summary:
    'Asks an outside service, such as oauth2-proxy or a firewall, whether each request may pass.',
  codes: [
    'ACCESS_DENIED',
    'BAD_REQUEST',
    'BODY_TOO_LARGE',
    'CREDENTIALS_MISSING',
    'IDENTITY_UNAVAILABLE',
    'SCOPE_INSUFFICIENT',
  ],
  errors: {
    STREAM_NOT_CHECKED: {
      status: 415,
      message:
        'This route checks whole request bodies, so it does not accept gRPC or Connect streams',
    },
  },
  role: 'authenticator',
  load: {
    options: () => import('./options.ts'),
    setup: () => import('./setup.ts'),
    testCredentials: () => import('./test-credentials.ts'),
  },
  definition: {
    restrictions: () => ['bodyBytesMax', 'consumer', 'identityHeader', 'urlSuffix', 'setHeaders.*'],
    impact: {
      credentials: 'claims',
      identifies: ({ identityHeader }) => identityHeader !== undefined,
    },
    references: ({ url }) => ({ urls: [{ path: 'url', url }] }),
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
})
