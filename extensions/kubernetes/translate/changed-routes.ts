import { objectKey } from '../../discovery/kubernetes/informer.ts'
import type { Objects, Route } from '../objects.ts'
import { translateGateways } from './gateways.ts'
import { type Candidate, objectId, Output, type TranslatedDefinition } from './output.ts'
import { competes } from './precedence.ts'

/** Each match of these routes is compared with all others of its host, so many routes are faster in a full translation. */
const ROUTES_MAX = 16

/**
 * Returns the definitions after a change of a few HTTPRoutes and GRPCRoutes (`changed`, by `objectId`), without translating the others.
 * Null if one of them competes with another route, before or after the change. Since `previous`, nothing else may have changed, except
 * that Services were added. A full translation must follow, for statuses and unused Upstreams.
 *
 * With 3,000 routes, a new one is served three times as soon (`npm run bench -- kubernetes`).
 */
export function translateChangedRoutes(
  objects: Objects,
  previous: Output,
  changed: ReadonlySet<string>,
): ReadonlyMap<string, TranslatedDefinition> | null {
  if (changed.size === 0 || changed.size > ROUTES_MAX) return null
  const only = (kind: 'HTTPRoute' | 'GRPCRoute'): ReadonlyMap<string, Route> =>
    new Map(
      changed.values().flatMap((id) => {
        const object = id.startsWith(kind)
          ? objects[kind].get(id.slice(kind.length + 1))
          : undefined
        return object === undefined ? [] : [[objectKey(object), object] as const]
      }),
    )
  const routes = { HTTPRoute: only('HTTPRoute'), GRPCRoute: only('GRPCRoute') }
  const partial = new Output()
  translateGateways({ ...objects, ...routes, TLSRoute: new Map(), TCPRoute: new Map() }, partial)

  const before = new Set([...changed].map((id) => previous.statuses.get(id)?.object))
  const isOld = ({ source }: Candidate): boolean => before.has(source.object)
  const isNew = ({ source }: Candidate): boolean => changed.has(objectId(source))
  for (const [site, all] of previous.sites) {
    const own = [...all.filter(isOld), ...(partial.sites.get(site)?.filter(isNew) ?? [])]
    if (own.some((each) => all.some((other) => !isOld(other) && competes(each, other)))) return null
  }

  const definitions = new Map(previous.definitions)
  for (const [key, { owner }] of definitions) if (changed.has(owner)) definitions.delete(key)
  for (const [key, each] of partial.definitions)
    if (each.owner === '' || changed.has(each.owner)) definitions.set(key, each)
  return definitions
}
