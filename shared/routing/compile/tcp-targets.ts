import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'

/** The issue for a TCP target in the upstream of an API. */
export const NOT_FOR_APIS = 'tcp:// is for Streams: an API needs http:// or https:// targets'

/** Index of the first target with `tcp://`, or -1. */
export function tcpTargetAt({ targets }: UpstreamSpec): number {
  return targets === undefined ? -1 : targets.findIndex(({ url }) => isTcp(url))
}

function isTcp(url: string): boolean {
  // No other scheme of a target begins with a t.
  return (url.charCodeAt(0) | 32) === 116
}
