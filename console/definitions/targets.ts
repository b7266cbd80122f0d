import type { FleetTarget } from '#shared/api/gateways.ts'
import { href } from '../shell/router.ts'

/** Whether a target fails requests or health checks on any gateway. */
export function isFailing({ state }: Pick<FleetTarget, 'state'>): boolean {
  return state === 'failing' || state === 'ejected' || state === 'down'
}

/** Returns the page of `Upstream/pets`, or of an inline upstream such as `Api/petstore`. */
export function upstreamHref(upstream: string): string {
  const [kind = '', name = ''] = upstream.split('/')
  if (kind === 'Api') return href(['apis', name, 'upstream'])
  return href(kind === 'Upstream' ? ['upstreams', name] : ['definitions', 'streams', name])
}
