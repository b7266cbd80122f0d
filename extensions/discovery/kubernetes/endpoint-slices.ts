import type { KubeObject } from './informer.ts'
import { TARGETS_PER_UPSTREAM_MAX } from '#shared/base/bounds.ts'
import type { Endpoint } from '#gateway/upstream/discovery/known-endpoints.ts'

/** A port of a Kubernetes Service. */
export type ServiceOptions = {
  readonly namespace: string
  readonly service: string
  /** Its name. Null: the unnamed port, or the only one. */
  readonly port: string | null
}

/** The members of an EndpointSlice that gateways read. A Service without pods has null for `ports` and `endpoints`. */
export type EndpointSlice = KubeObject & {
  readonly addressType: string
  readonly ports?:
    | readonly { readonly name?: string; readonly port?: number; readonly protocol?: string }[]
    | null
    | undefined
  readonly endpoints?:
    | readonly {
        readonly addresses: readonly string[]
        readonly conditions?:
          | Readonly<Partial<Record<'ready' | 'serving' | 'terminating', boolean>>>
          | undefined
        readonly zone?: string | undefined
        readonly targetRef?: { readonly uid?: string | undefined } | undefined
      }[]
    | null
    | undefined
}

/**
 * Joins the slices of one Service. Returns the ready endpoints or, if there are none, those that still serve while they terminate. `fault`
 * explains an empty result that is not caused by the pods.
 */
export function joinSlices(
  all: readonly EndpointSlice[],
  { namespace, service, port }: ServiceOptions,
): { readonly endpoints: readonly Endpoint[]; readonly fault: string | null } {
  // Like kube-proxy, we ignore the deprecated type FQDN. A pod with both families counts once, with its IPv4 address.
  const slices = ['IPv4', 'IPv6'].flatMap((type) => all.filter((each) => each.addressType === type))
  const names = [...new Set(slices.flatMap(listPorts).map(({ name = '' }) => name))].sort()
  const wanted = port ?? (names.length === 1 ? names[0] : '') ?? ''
  const place = `the Service ${namespace}/${service}`
  if (slices.length === 0) return { endpoints: [], fault: `${place} has no EndpointSlices` }
  if (names.length > 0 && !names.includes(wanted)) {
    const choices = names.includes('') ? 'omit `port`' : `set \`port\` to ${names.join(' or ')}`
    return { endpoints: [], fault: `${place} has no TCP port named "${wanted}": ${choices}` }
  }
  const name = `${service}.${namespace}.svc`
  const [ready, terminating] = [new Map<string, Endpoint>(), new Map<string, Endpoint>()]
  for (const slice of slices) {
    // A named `targetPort` can have another number in each slice.
    const number = listPorts(slice).find((each) => (each.name ?? '') === wanted)?.port
    for (const { addresses, conditions = {}, targetRef, zone } of slice.endpoints ?? []) {
      const [host] = addresses
      // With `publishNotReadyAddresses`, a terminating pod stays ready.
      const [isUsable = true, into] = conditions.terminating
        ? [conditions.serving, terminating]
        : [conditions.ready, ready]
      if (host === undefined || number === undefined || !isUsable) continue
      const key = `${targetRef?.uid ?? host} ${number}`
      if (!into.has(key)) into.set(key, { host, port: number, weight: 1, name, zone })
    }
  }
  const endpoints = [...(ready.size > 0 ? ready : terminating).values()]
  // A part of the current pods is better than an outdated list.
  return { endpoints: endpoints.slice(0, TARGETS_PER_UPSTREAM_MAX), fault: null }
}

function listPorts({ ports }: EndpointSlice) {
  return (ports ?? []).filter(({ protocol = 'TCP' }) => protocol === 'TCP')
}
