import { splitKey } from '#shared/definitions/changes.ts'
import { href } from '../shell/router.ts'

/** Returns the page of `Upstream/pets`, or of an inline upstream such as `Api/petstore`. */
export function upstreamHref(upstream: string): string {
  const { kind, name } = splitKey(upstream)
  if (kind === 'Api') return href(['apis', name, 'upstream'])
  return href(kind === 'Upstream' ? ['upstreams', name] : ['definitions', 'streams', name])
}
