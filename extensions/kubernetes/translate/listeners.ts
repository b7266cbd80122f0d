import { hostsOfCertificate } from '#shared/definitions/certificate-hosts.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { GROUP_NAME } from '#shared/base/groups.ts'
import {
  GATEWAY_API,
  type Gateway,
  type ListenerSet,
  type ListenerSpec,
  type Objects,
} from '../objects.ts'
import {
  buildCondition,
  Fault,
  uniqueName,
  type Output,
  type Source,
  type Status,
} from './output.ts'
import {
  describeReserved,
  isHostname,
  resolveAuthorities,
  resolvePair,
  sharesHosts,
  type Pair,
} from './references.ts'

/** The ports of each gateway's own endpoints. */
const RESERVED_PORTS = [19_000, 19_001]

const HOSTS_OF_PAIRS = new WeakMap<Pair, readonly string[]>()

const ROUTE_KINDS: Readonly<Record<string, readonly string[]>> = {
  HTTP: ['HTTPRoute', 'GRPCRoute'],
  HTTPS: ['HTTPRoute', 'GRPCRoute'],
  TLS: ['TLSRoute'],
  TCP: ['TCPRoute'],
}

/** A listener of a Gateway or of a ListenerSet, with what was found out about it. */
export type Listener = ListenerSpec & {
  readonly owner: Source<Gateway | ListenerSet>
  /** Empty for any host. */
  readonly hostname: string
  readonly kinds: readonly string[]
  readonly pairs: readonly Pair[]
  readonly clients: { readonly mode: 'ask' | 'require'; readonly authorities: string } | undefined
  readonly conflict: Fault | undefined
  readonly refusal: Fault | undefined
  readonly unresolved: Fault | undefined
  /** Whether gateways open it. */
  readonly isValid: boolean
  /** `idOf` of the attached routes. */
  readonly routes: Set<string>
}

/** The gateway group of a Gateway: `NAMESPACE.NAME`, unless that is too long. */
export function gatewayGroupName({ metadata: { namespace, name } }: Gateway): string {
  const group = `${namespace}.${name}`
  // A digest that follows a dot could equal the name of another Gateway.
  return GROUP_NAME.test(group) ? group : uniqueName(group.replaceAll('.', '-'), group)
}

/** Reads the listeners of `owner`. Those in `earlier` win conflicts with them. Among themselves, all parties to a conflict lose. */
export function readListeners(
  objects: Objects,
  gateway: Source<Gateway>,
  owner: Listener['owner'],
  earlier: readonly Listener[],
): readonly Listener[] {
  const { listeners } = owner.object.spec
  const winners = earlier.filter(({ refusal }) => refusal === undefined)
  // One that has lost to an earlier listener is no longer in the way of its siblings.
  const rivals = [
    ...winners,
    ...listeners.filter(
      (each) => Object.hasOwn(ROUTE_KINDS, each.protocol) && !findConflict(each, winners),
    ),
  ]
  return listeners.map((spec) => {
    const { protocol, hostname = '', allowedRoutes } = spec
    const possible = ROUTE_KINDS[protocol] ?? []
    const ownRefusal = findRefusal(spec)
    const requested =
      allowedRoutes?.kinds?.map(({ group = GATEWAY_API, kind = '' }) =>
        group === GATEWAY_API ? kind : `${group}/${kind}`,
      ) ?? []
    const unknown = requested.find((kind) => !possible.includes(kind))
    const kindFault =
      unknown === undefined
        ? undefined
        : new Fault('InvalidRouteKinds', `a listener for ${protocol} cannot have a ${unknown}`)
    const tls = protocol === 'HTTPS' ? readTls(objects, gateway, owner, spec) : { pairs: [] }
    const conflict =
      possible.length === 0
        ? undefined
        : (findConflict(spec, rivals) ?? findWildcardConflict(spec, owner, winners))
    const refusal = conflict ?? ownRefusal ?? tls.refusal
    const supported = ownRefusal?.reason === 'UnsupportedValue' ? [] : possible
    const kinds = supported.filter((kind) => requested.length === 0 || requested.includes(kind))
    const isValid =
      refusal === undefined && kinds.length > 0 && (protocol !== 'HTTPS' || tls.pairs.length > 0)
    const { pairs, clients } = tls
    return {
      ...spec,
      owner,
      hostname,
      kinds,
      pairs,
      clients,
      conflict,
      refusal,
      unresolved: tls.unresolved ?? kindFault,
      isValid,
      routes: new Set(),
    }
  })
}

function findConflict(spec: ListenerSpec, rivals: readonly ListenerSpec[]): Fault | undefined {
  const others = rivals.filter((each) => each !== spec && each.port === spec.port)
  const typeOf = ({ protocol, tls }: ListenerSpec): string =>
    protocol === 'TLS' ? `TLS ${tls?.mode}` : protocol
  const different = others.find((each) => typeOf(each) !== typeOf(spec))
  if (different !== undefined)
    return new Fault(
      'ProtocolConflict',
      `port ${spec.port} also has a listener for ${typeOf(different)}: choose another port`,
    )
  if (!others.some(({ hostname = '' }) => hostname === (spec.hostname ?? ''))) return undefined
  return new Fault(
    'HostnameConflict',
    `port ${spec.port} has another listener for the same hostname`,
  )
}

/**
 * The more specific hostname wins a request or a handshake. So a listener must not be below the wildcard of an earlier one from another
 * namespace. A listener without a hostname keeps the hosts of its certificates. A ListenerSet keeps its hosts on all ports, and a Gateway
 * only on its own: it may redirect HTTP for the hosts that its ListenerSets serve with HTTPS.
 */
function findWildcardConflict(
  { port, hostname = '' }: ListenerSpec,
  { object }: Source,
  earlier: readonly Listener[],
): Fault | undefined {
  if (hostname === '') return undefined
  const losesHost = ({ hostname: own, pairs }: Listener): boolean => {
    if (own !== '') return includesHost(own, hostname)
    return pairs
      .flatMap((pair) => getOrCreate(HOSTS_OF_PAIRS, pair, () => hostsOfCertificate(pair)))
      .some((host) => includesHost(host, hostname) || includesHost(hostname, host))
  }
  const first = earlier.find(
    (each) =>
      (each.port === port || each.owner.kind === 'ListenerSet') &&
      !sharesHosts(each.owner.object, object) &&
      losesHost(each),
  )
  return first && new Fault('HostnameConflict', describeReserved(hostname, first.owner))
}

/** In the Gateway API, a wildcard matches any number of labels. */
function includesHost(pattern: string, host: string): boolean {
  return pattern.startsWith('*.') ? host.endsWith(pattern.slice(1)) : pattern === host
}

function findRefusal({ protocol, port, tls, hostname = '' }: ListenerSpec): Fault | undefined {
  if (!Object.hasOwn(ROUTE_KINDS, protocol))
    return new Fault(
      'UnsupportedProtocol',
      `${protocol} is not supported: use HTTP, HTTPS, TLS or TCP`,
    )
  if (RESERVED_PORTS.includes(port))
    return new Fault('PortUnavailable', `gateways use port ${port} themselves: choose another one`)
  if (!isHostname(hostname))
    return new Fault('UnsupportedValue', 'a label of a hostname may have at most 63 characters')
  if (protocol === 'TLS' && tls?.mode !== 'Passthrough')
    return new Fault('UnsupportedValue', 'a TLS listener must have the mode Passthrough')
  return undefined
}

type Tls = Pick<Listener, 'pairs'> & Partial<Pick<Listener, 'clients' | 'refusal' | 'unresolved'>>

function readTls(
  objects: Objects,
  gateway: Source<Gateway>,
  owner: Source,
  { port, tls }: ListenerSpec,
): Tls {
  const invalid = 'InvalidCertificateRef'
  const results = (tls?.certificateRefs ?? []).map((ref) =>
    resolvePair(objects, owner, ref, invalid),
  )
  const pairs = results.flatMap((each) => (each instanceof Fault ? [] : each))
  const unresolved =
    results.length === 0
      ? new Fault(invalid, 'an HTTPS listener needs tls.certificateRefs')
      : results.find((each) => each instanceof Fault)
  const { frontend } = gateway.object.spec.tls ?? {}
  const { validation } =
    frontend?.perPort?.find((each) => each.port === port)?.tls ?? frontend?.default ?? {}
  if (validation === undefined) return { pairs, unresolved }
  const { pem, fault } = resolveAuthorities(objects, gateway, validation.caCertificateRefs)
  return {
    pairs,
    unresolved:
      fault?.reason === 'InvalidKind'
        ? new Fault('InvalidCACertificateKind', fault.message)
        : (fault ?? unresolved),
    refusal:
      pem === ''
        ? new Fault(
            'NoValidCACertificate',
            'no certificate in caCertificateRefs can verify clients',
          )
        : undefined,
    clients: {
      mode: validation.mode === 'AllowInsecureFallback' ? 'ask' : 'require',
      authorities: pem,
    },
  }
}

/** Adds the Listeners and the Certificates of a Gateway. Streams open the ports for TLS and TCP themselves. */
export function addListeners(
  output: Output,
  gateway: Source<Gateway>,
  listeners: readonly Listener[],
): void {
  const group = gatewayGroupName(gateway.object)
  const valid = listeners.filter(({ isValid, protocol }) => isValid && protocol.startsWith('HTTP'))
  for (const [port, own] of Map.groupBy(valid, (each) => each.port)) {
    const isSecure = own[0]?.protocol === 'HTTPS'
    const serverNames =
      isSecure && own.length > 1 ? own.map(({ hostname }) => hostname || '*').sort() : undefined
    output.addOwned(gateway, group, {
      kind: 'Listener',
      name: uniqueName(`${group}.${port}`, port),
      spec: { port, protocol: isSecure ? 'https' : 'http', serverNames },
    })
  }
  for (const { owner, port, hostname, pairs, clients } of valid) {
    // Without `hosts`, a certificate would also be served for its own names, which may belong to other listeners.
    const hosts =
      hostname === '' ? { hosts: ['default.invalid'], default: true } : { hosts: [hostname] }
    for (const [at, pair] of pairs.entries())
      output.addOwned(owner, group, {
        kind: 'Certificate',
        name: uniqueName(`${group}.${hostname || port}`, [port, hostname, at]),
        spec: { ...hosts, ports: [port], ...pair, clients },
      })
  }
}

/** The status of listeners. `fault`: why their Gateway is not accepted. */
export function listenerStatuses(
  listeners: readonly Listener[],
  group: string,
  fault?: Fault,
): NonNullable<Status['listeners']> {
  return listeners.map(({ name, routes, kinds, conflict, refusal, unresolved, isValid }) => ({
    name,
    attachedRoutes: routes.size,
    supportedKinds: kinds.map((kind) => ({ group: GATEWAY_API, kind })),
    conditions: [
      buildCondition('Accepted', refusal),
      buildCondition('ResolvedRefs', unresolved),
      {
        type: 'Conflicted',
        status: conflict ? 'True' : 'False',
        reason: conflict?.reason ?? 'NoConflicts',
        message: conflict?.message ?? '',
      },
      isValid && fault === undefined
        ? { ...buildCondition('Programmed'), awaits: group }
        : buildCondition(
            'Programmed',
            conflict ?? new Fault('Invalid', (refusal ?? unresolved ?? fault)?.message ?? ''),
          ),
    ],
  }))
}
