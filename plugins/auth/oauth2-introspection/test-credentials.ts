import { hash } from 'node:crypto'
import type { TestCredentials } from 'raftway/testing'
import { addTestSubject, createTestClaims } from '../tokens/test-tokens.ts'
import type { Oauth2IntrospectionOptions } from './options.ts'

/** Sends an opaque token, and reports it as active. In a case without `as`, every token is inactive. */
export const testCredentials: TestCredentials<Oauth2IntrospectionOptions> = {
  authenticate(request, options) {
    addTestSubject(request)
    // The plugin caches by token, so each caller needs its own.
    request.addToken(hash('sha256', JSON.stringify([request.caller, request.nowMs])), options)
    return true
  },
  respond({ url, caller, nowMs }, options) {
    if (url !== new URL(options.url).href) return null
    const issuer = { ...options, iss: options.issuers?.[0], aud: options.audiences?.[0] }
    const claims = caller && createTestClaims({ caller, nowMs }, issuer)
    const body = JSON.stringify({ active: caller !== null, token_type: 'Bearer', ...claims })
    return { status: 200, headers: { 'content-type': 'application/json' }, body }
  },
}
