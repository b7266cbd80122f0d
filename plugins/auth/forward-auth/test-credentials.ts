import type { TestCredentials } from 'raftway/testing'
import { withoutSecrets } from '../tokens/remote-document.ts'
import { addTestSubject, createTestClaims } from '../tokens/test-tokens.ts'
import type { ForwardAuthOptions } from './options.ts'

/** The service allows the requests of a case with `as`, and responds to all others with 401. A firewall allows all. */
export const testCredentials: TestCredentials<ForwardAuthOptions> = {
  // The request has no credential that would distinguish the callers in the cache.
  trust: (options) => ({ ...options, cacheTtl: '0s' }),
  authenticate(request, { identityHeader }) {
    if (identityHeader !== undefined) addTestSubject(request)
    return identityHeader !== undefined
  },
  respond({ url, caller, nowMs }, { url: own, identityHeader, consumer, bodyBytesMax }) {
    if (!url.startsWith(new URL(own).href)) return null
    if (bodyBytesMax !== undefined) return { status: 200 }
    if (caller === null) return { status: 401 }
    const { sub } = createTestClaims({ caller, nowMs }, { consumer, iss: withoutSecrets(own) })
    return {
      status: 200,
      headers: identityHeader === undefined ? {} : { [identityHeader]: String(sub) },
    }
  },
}
