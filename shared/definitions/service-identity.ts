// A service is a gateway group, and its gateways prove that with their certificates. `callers` of an API lists the services that may call
// it. Such an API is served only on the mesh port. No schemas here, so that gateways can load this file.
import { unionOfGroups } from '../base/groups.ts'

/** The request header that contains the calling service. Routes can match on it, and gateways remove it from the requests of clients. */
export const CALLER_HEADER = 'X-Caller-Service'

/** `GROUP.mesh` is the DNS name in the certificates of a service, and a host for calls to it. */
export const MESH_SUFFIX = '.mesh'

/** The default for DOMAIN in the identity of a service, `spiffe://DOMAIN/GROUP`. */
export const DEFAULT_TRUST_DOMAIN = 'raftway.internal'

/**
 * The member of `discover` whose value is a service. The gateway authenticates to these targets as itself. So such an upstream cannot
 * configure TLS, and every limited token needs the service among its `targets`.
 */
export const SERVICE_PROVIDER = 'group'

type WithCallers = { readonly callers?: readonly string[] | undefined }

/** Returns the services that may call any route of an API. Null: the API has no `callers`. */
export function mergeCallers({
  callers,
  routes,
}: WithCallers & { readonly routes: readonly WithCallers[] }): readonly string[] | null {
  return callers === undefined
    ? null
    : unionOfGroups(routes.flatMap((route) => route.callers ?? callers))
}
