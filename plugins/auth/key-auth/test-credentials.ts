import { hashApiKey } from 'raftway/callers'
import type { TestCredentials } from 'raftway/testing'
import type { KeyAuthOptions } from './options.ts'

/** Sends a copy of the Consumer's first key that is enabled, with its `apis` and its expiry. A Consumer without keys gets one. */
export const testCredentials: TestCredentials<KeyAuthOptions> = {
  authenticate(request, { header = 'X-Api-Key', query, cookie }) {
    const { consumer, claims } = request.caller
    if (consumer === null || claims !== null) return false
    const { keys = [] } = consumer.credentials
    const original = keys.find(({ enabled }) => enabled !== false) ?? keys[0]
    const key = consumer.secret
    request.addCredentials({ keys: [{ name: 'test', ...original, hash: hashApiKey(key) }] })
    const [first = false] = [header].flat()
    if (first === false && !query && cookie === undefined)
      request.headers['authorization'] = `Basic ${btoa(`${key}:`)}`
    else request.addToken(key, { header: first, query: query || undefined, cookie })
    return true
  },
}
