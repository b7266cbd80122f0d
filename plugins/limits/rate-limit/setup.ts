import { rateLimit } from 'raftway/counters'
import type { Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

export const setup: Setup<typeof plugin> = (options, host) => {
  const { authenticators, bucket, plugins } = host
  // An internal API that counts tokens or cost has this plugin without asking for it.
  const countsOnlyCharges =
    (plugins['rate-limit'] ?? plugins.authentication ?? authenticators[0]) === undefined
  return { request: rateLimit({ ...options, bucket, countsOnlyCharges }, host) }
}
