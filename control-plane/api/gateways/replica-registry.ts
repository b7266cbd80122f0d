import type { RouteExplanation } from '#shared/api/config.ts'
import type { FleetTarget } from '#shared/api/gateways.ts'
import type { Sees } from '../definitions/shown.ts'

/** The replicas of a service, each with the gateway that is its sidecar. Undefined: the caller may not see the service. */
export type Replicas = NonNullable<RouteExplanation['call']>['replicas']

/** What the nodes know about the replicas of services, which register through their sidecars. */
type ReplicaRegistry = {
  /** The replicas of the service with this gateway group. */
  list(group: string, sees: Sees): Replicas
  /** Whether a service exists, and a gateway group is neither that service nor among its callers. */
  isForbidden(group: string, service: string): boolean
  /** Adds the replicas to the targets that gateways report, and corrects their states. `group`: the caller asks only for this one. */
  mergeTargets(targets: readonly FleetTarget[], sees: Sees, group?: string): FleetTarget[]
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes. Without it, no service has replicas. */
    replicaRegistry: ReplicaRegistry
  }
}
