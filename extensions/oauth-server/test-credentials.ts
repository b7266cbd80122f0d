import type { TestCredentials } from 'raftway/testing'
import { addTestKey } from '#plugins/auth/tokens/test-tokens.ts'
import type { OAuthServerOptions } from './options.ts'

/** Sends the Consumer's name and a copy of its key as the client's credentials. */
export const testCredentials: TestCredentials<OAuthServerOptions> = {
  authenticate(request) {
    const { consumer, claims } = request.caller
    if (consumer === null || claims !== null) return false
    addTestKey(request)
    request.headers['authorization'] = `Basic ${btoa(`${consumer.name}:${consumer.secret}`)}`
    return true
  },
}
