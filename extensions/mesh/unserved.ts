import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import { ALL_GROUPS, DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'
import type { Unserved } from '#shared/routing/unserved.ts'
import type { Service } from './contracts.ts'

/** An API that has `callers`, or that calls the services `called`. */
export type MeshApi = { readonly name: string; readonly spec: ApiSpec; readonly called: string[] }

/** Finds the APIs that take part in the mesh. */
export function listMeshApis(definitions: readonly DefinitionInput[]): readonly MeshApi[] {
  const upstreams = new Map(
    definitions.flatMap(({ kind, name, spec }) =>
      kind === 'Upstream' ? [[name, spec.discover?.group] as const] : [],
    ),
  )
  return definitions
    .filter(isServedApi)
    .map(({ name, spec }) => ({ name, spec, called: listCalled(spec, upstreams) }))
    .filter(({ spec, called }) => spec.callers !== undefined || called.length > 0)
}

/** Finds APIs with `callers` whose gateways have no mesh port, and APIs that call a service that would refuse them. */
export function findUnreachable(
  apis: readonly MeshApi[],
  items: readonly Service[],
  running: readonly string[],
): readonly Unserved[] {
  const services = new Map(items.map((service) => [service.name, service]))
  return apis.flatMap(({ name, spec: { callers, groups = [DEFAULT_GROUP] }, called }) =>
    groups.flatMap((group): readonly Unserved[] => {
      if (group === ALL_GROUPS) return []
      // A service that is not listed may belong to another team.
      const refusing = called.filter((to) => !hasGroup(services.get(to)?.callers ?? [group], group))
      const found = refusing.map((to) => ({
        subject: `Api/${name}`,
        problem: `Api/${name} calls the service ${to}, which does not list the group ${group} in its callers`,
        remedy: `Add ${group} to spec.callers of an API of ${to}`,
      }))
      // The core reports a group without any gateway.
      const isPortless = services.get(group)?.replicas.length === 0 && running.includes(group)
      if (callers === undefined || !isPortless) return found
      const problem = `Api/${name} has callers, but no gateway of the group ${group} has a mesh port`
      return [
        {
          subject: `Api/${name}`,
          problem,
          remedy: `Start them with "raftway sidecar ${group} --app PORT"`,
        },
        ...found,
      ]
    }),
  )
}

function isServedApi(
  definition: DefinitionInput,
): definition is Extract<DefinitionInput, { kind: 'Api' }> {
  return definition.kind === 'Api' && definition.spec.internal !== true
}

/** The services that an API calls. `named` has the service of each Upstream. */
function listCalled(spec: ApiSpec, named: ReadonlyMap<string, string | undefined>): string[] {
  const ofRoutes = spec.routes.flatMap(listUpstreamLocations).map(({ upstream }) => upstream)
  const groups = [spec.upstream, ...ofRoutes].flatMap(
    (upstream) =>
      (typeof upstream === 'string' ? named.get(upstream) : upstream?.discover?.group) ?? [],
  )
  return [...new Set(groups)]
}
