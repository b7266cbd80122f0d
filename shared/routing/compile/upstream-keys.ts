import { definitionKey } from '../../definitions/changes.ts'
import { shortHash } from '../../definitions/route-name.ts'
import type { UpstreamLocation } from '../../definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import { compileDiscovery } from './compile-discovery.ts'

/**
 * Returns the key of the upstream at a location. `owner` is `Api/` with the name of the route, or the key of the Stream. A key never
 * depends on a position, so it survives changes of other routes and branches:
 *
 *     Upstream/cart    Api/shop /orders    Api/shop /orders split #1x9k2ab    Stream/db
 *
 * `taken` has the inline keys of the definition so far. Upstreams that nothing else distinguishes are numbered.
 */
export function allocateUpstreamKey(
  owner: string,
  { role, upstream }: Pick<UpstreamLocation, 'role' | 'upstream'>,
  taken: ReadonlyMap<string, unknown>,
): string {
  if (typeof upstream === 'string') return definitionKey('Upstream', upstream)
  const mark = (): string => shortHash(listDestinations(upstream).toSorted().join())
  const plain = role === 'upstream' ? owner : `${owner} ${role} ${mark()}`
  let key = plain
  for (let number = 2; taken.has(key); number++) key = `${plain} (${number})`
  return key
}

/** Lists where an upstream sends its requests: the URLs of its targets, the source of its discovery, or its internal API. */
export function listDestinations({ api, discover, targets = [] }: UpstreamSpec): readonly string[] {
  const other = api ?? compileDiscovery(discover)?.source
  return [...targets.map(({ url }) => url), ...(other === undefined ? [] : [other])]
}
