import { headerReader } from 'raftway/http'
import type { WorkerCache } from '../store/worker-cache.ts'
import { CONSUMED } from '../policy/directives.ts'
import { outdatedUrls } from '../policy/invalidation.ts'
import { type LookupRequest, RESULTS } from './lookup-request.ts'

/**
 * Forwards a request without the cache. Fields meant for this cache are removed from the response. An unsafe request invalidates the
 * stored responses for its URL.
 */
export function pass(
  { context, forwarder, request, route, url }: LookupRequest,
  cache: WorkerCache,
): void {
  const { method, hasBody } = request
  if (RESULTS.get(context) === undefined) {
    RESULTS.set(context, { cache: 'pass', notStored: hasBody ? 'request-body' : 'method' })
  }
  const cacheStatus = method === 'GET' ? 'raftway; fwd=miss' : 'raftway; fwd=method'
  forwarder.addResponsePhase(context, ({ response: { headers, receivedHeaders, status } }) => {
    if (receivedHeaders.hasAny(CONSUMED)) headers.deleteAll(CONSUMED)
    headers.append('Cache-Status', cacheStatus)
    const outdated = outdatedUrls(
      { method, url },
      { status, get: headerReader(receivedHeaders) },
      route.options,
    )
    for (const each of outdated) cache.outdated.mark(each, cache.nowMs())
  })
}
