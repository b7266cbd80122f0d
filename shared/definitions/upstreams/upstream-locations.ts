import type { RouteSpec } from '../api.ts'
import type { StreamSpec } from '../stream.ts'
import type { UpstreamSpec } from './upstream.ts'

/** A location where a route or Stream defines or references an upstream. */
export type UpstreamLocation = {
  /** Path below the route, or below the spec of the Stream. */
  readonly path: string
  readonly role: 'upstream' | 'split' | 'mirror'
  readonly upstream: string | UpstreamSpec
}

/** Lists the upstreams of a route: its own, the branches of its split, and its mirrors. */
export function listUpstreamLocations({
  upstream,
  split,
  mirror,
}: RouteSpec): readonly UpstreamLocation[] {
  // Most routes have at most one.
  const own = upstream === undefined ? NOWHERE : only(upstream)
  if (split === undefined && mirror === undefined) return own
  const branches = (split?.branches ?? []).map((branch, at) => ({
    path: `split.branches.${at}.upstream`,
    role: 'split' as const,
    upstream: branch.upstream,
  }))
  const copies = [mirror ?? []].flat().map((copy, at) => {
    const steps = Array.isArray(mirror) ? ['mirror', at] : ['mirror']
    return {
      path: `${steps.join('.')}.upstream`,
      role: 'mirror' as const,
      upstream: copy.upstream,
    }
  })
  return [...own, ...branches, ...copies]
}

/** Lists the upstreams of a Stream: its own, or those of the branches of its split. */
export function placesOfStream({ upstream, split }: StreamSpec): readonly UpstreamLocation[] {
  if (upstream !== undefined) return only(upstream)
  return (split?.branches ?? []).flatMap((branch, at) =>
    branch.upstream === undefined
      ? []
      : {
          path: `split.branches.${at}.upstream`,
          role: 'split' as const,
          upstream: branch.upstream,
        },
  )
}

const NOWHERE: readonly UpstreamLocation[] = []

function only(upstream: string | UpstreamSpec): readonly UpstreamLocation[] {
  return [{ path: 'upstream', role: 'upstream', upstream }]
}
