import type { ApiSpec } from '#shared/definitions/api.ts'
import { APP } from '#shared/definitions/upstreams/application.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { ImportedDefinition } from '../source.ts'
import { Names } from './names.ts'

/**
 * Extracts upstreams that are used in several places into definitions. `nameOf` returns an upstream's name in the source config, and
 * named ones always become definitions. Null: it has none, and is named after its first target.
 */
export function shareUpstreams(
  definitions: readonly ImportedDefinition[],
  nameOf: (spec: UpstreamSpec) => string | null = () => null,
): readonly ImportedDefinition[] {
  const uses = new Map<string, { readonly spec: UpstreamSpec; count: number }>()
  for (const { kind, spec } of definitions) {
    if (kind !== 'Api') continue
    mapUpstreams(spec as ApiSpec, (upstream) => {
      const key = JSON.stringify(upstream)
      const use = uses.get(key) ?? { spec: upstream, count: 0 }
      use.count++
      uses.set(key, use)
      return upstream
    })
  }
  const names = new Names([APP])
  const shared = new Map<string, string>()
  const upstreams = Array.from(uses).flatMap(([key, { spec, count }]): ImportedDefinition[] => {
    const own = nameOf(spec)
    if (own === null && count < 2) return []
    const host = new URL(spec.targets?.[0]?.url ?? 'http://upstream').hostname
    const name = names.allocate(own ?? host, 'upstream')
    shared.set(key, name)
    return [{ kind: 'Upstream', name, spec }]
  })
  const apis = definitions.map((definition) =>
    definition.kind === 'Api'
      ? {
          ...definition,
          spec: mapUpstreams(
            definition.spec as ApiSpec,
            (upstream) => shared.get(JSON.stringify(upstream)) ?? upstream,
          ),
        }
      : definition,
  )
  return [...upstreams, ...apis]
}

type Upstream = NonNullable<ApiSpec['upstream']>

/** Replaces each upstream that is written in an API or its routes. */
function mapUpstreams(spec: ApiSpec, change: (upstream: UpstreamSpec) => Upstream): ApiSpec {
  const changed = (upstream: Upstream): Upstream =>
    typeof upstream === 'string' || upstream.api !== undefined ? upstream : change(upstream)
  return {
    ...spec,
    routes: spec.routes.map((route) =>
      route.upstream === undefined ? route : { ...route, upstream: changed(route.upstream) },
    ),
    ...(spec.upstream !== undefined && { upstream: changed(spec.upstream) }),
  }
}
