import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { Target } from './model.ts'
import type { Field } from './field.ts'
import type { Remarks } from '../parts/remarks.ts'

/** Addresses of an API, with the weight of each. */
export type GivenTargets = {
  readonly urls: readonly { readonly url: string; readonly weight: number }[]
  readonly keepsHost: boolean
  /** `ssl_insecure_skip_verify`. */
  readonly isUnverified: boolean
}

/** The target of an API that responds with 503. */
export const NOWHERE: Target = { upstream: {}, path: '' }

/** Reports service discovery, and returns its description. */
export function lostDiscovery(field: Field, remarks: Remarks): string {
  remarks.lost(field, 'see upstream.discover. The API responds with 503 until it has a target')
  return 'service discovery'
}

/** Returns the target, or reports why there is none. */
export function reportedTarget(
  field: Field,
  given: GivenTargets,
  remarks: Remarks,
): Target | string {
  const target = convertTarget(given)
  if (given.urls.some(({ url }) => /\?.|\/\/[^/]*@/.test(url))) {
    remarks.lost(field, 'the query or password of the address: see `rewrite.query` and `headers`')
  }
  if (typeof target !== 'string') return target
  remarks.lost(field, `${target}. The API responds with 503 until it has a target`)
  return 'the target'
}

/** A string explains why there is no target. */
function convertTarget({ urls, keepsHost, isUnverified }: GivenTargets): Target | string {
  const weights = new Map<string, number>()
  const paths = new Set<string>()
  for (const { url: text, weight } of urls.filter((each) => each.weight > 0)) {
    const url = URL.parse(text.replace(/^h2c:/i, 'http:').replace(/^ws(s?):/i, 'http$1:'))
    if (url === null) return `${JSON.stringify(text)} is not a valid address`
    if (url.protocol !== 'http:' && url.protocol !== 'https:')
      return `${url.protocol}// has no counterpart`
    // `URL` drops the default port, as a person would.
    const origin = url.origin
    weights.set(origin, (weights.get(origin) ?? 0) + weight)
    paths.add(url.pathname.replace(/\/+$/, ''))
  }
  const [path = ''] = paths
  if (weights.size === 0) return 'there is no address'
  if (paths.size > 1) return 'the addresses have different paths'
  const isEven = new Set(weights.values()).size === 1
  const upstream: UpstreamSpec = {
    targets: [...weights].map(([url, weight]) => (isEven ? { url } : { url, weight })),
    ...(urls.some(({ url }) => /^h2c:/i.test(url)) ? { protocol: 'http2' as const } : {}),
    ...(isUnverified ? { tls: { verify: false } } : {}),
    ...(keepsHost ? {} : { hostHeader: 'target' }),
    // Tyk passes `Location` on as the target sent it.
    redirects: 'keep',
  }
  return { upstream, path }
}
