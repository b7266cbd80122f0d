import type { RouteSpec } from '../api.ts'
import type { StreamSpec } from '../stream.ts'
import type { UpstreamSpec } from './upstream.ts'
import { definitionKey } from '../../changes.ts'

/** A location where a route or Stream defines or references an upstream. */
export type UpstreamLocation = {
  /** Path below the route, or below the spec of the Stream. */
  readonly path: string
  /** Appended to the key of the route, to form the key of an inline upstream. */
  readonly suffix: string
  readonly upstream: string | UpstreamSpec
}

/** Lists the upstreams of a route: its own, the branches of its split, and its mirrors. */
export function listUpstreamLocations({
  upstream,
  split,
  mirror,
}: RouteSpec): readonly UpstreamLocation[] {
  // Most routes have at most one.
  const own = upstream === undefined ? NOWHERE : [{ path: 'upstream', suffix: '', upstream }]
  if (split === undefined && mirror === undefined) return own
  const branches = (split?.branches ?? []).map((branch, at) => ({
    path: `split.branches.${at}.upstream`,
    suffix: `/split/${at}`,
    upstream: branch.upstream,
  }))
  const copies = [mirror ?? []].flat().map((copy, at) => {
    const steps = Array.isArray(mirror) ? ['mirror', at] : ['mirror']
    return {
      path: `${steps.join('.')}.upstream`,
      suffix: `/${steps.join('/')}`,
      upstream: copy.upstream,
    }
  })
  return [...own, ...branches, ...copies]
}

/** Lists the upstreams of a Stream: its own, or those of the branches of its split. */
export function placesOfStream({ upstream, split }: StreamSpec): readonly UpstreamLocation[] {
  if (upstream !== undefined) return [{ path: 'upstream', suffix: '', upstream }]
  return (split?.branches ?? []).flatMap((branch, at) =>
    branch.upstream === undefined
      ? []
      : {
          path: `split.branches.${at}.upstream`,
          suffix: `/split/${at}`,
          upstream: branch.upstream,
        },
  )
}

const NOWHERE: readonly UpstreamLocation[] = []

/** Returns the key of the upstream at a location of a route. */
export function keyAt(
  route: { readonly api: string; readonly at: number },
  place: UpstreamLocation,
): string {
  const { suffix, upstream } = place
  return typeof upstream === 'string'
    ? definitionKey('Upstream', upstream)
    : `${definitionKey('Api', route.api)}/${route.at}${suffix}`
}
