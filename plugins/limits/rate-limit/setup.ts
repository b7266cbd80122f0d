import { rateLimit } from 'raftway/counters'
import type { RequestContext, Setup } from 'raftway/plugin'
import type plugin from './plugin.ts'

export const setup: Setup<typeof plugin> = (options, host) => {
  const { authenticators, bucket, plugins } = host
  // An internal API that counts tokens or cost has this plugin without asking for it.
  const countsOnlyCharges =
    (plugins['rate-limit'] ?? plugins.authentication ?? authenticators[0]) === undefined
  const request = rateLimit({ ...options, bucket, countsOnlyCharges }, host)
  const hasReset = options.headers === 'x-ratelimit' || options.headers === 'both'
  return hasReset ? { request, response: omitUnrelatedReset } : { request }
}

/** Without Retry-After, ky waits for X-RateLimit-Reset after these statuses, although the limit has not refused the request. */
function omitUnrelatedReset({ response }: RequestContext): void {
  const { status } = response
  if (status !== 413 && status !== 429 && status !== 503) return
  if (response.addedHeaders.has('x-ratelimit-reset') && !response.headers.has('retry-after'))
    response.headers.delete('X-RateLimit-Reset')
}
