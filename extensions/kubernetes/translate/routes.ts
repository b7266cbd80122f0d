import { getOrCreate } from '#shared/base/get-or-create.ts'
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { GATEWAY_API, type Gateway, type Objects, type ParentRef, type Route } from '../objects.ts'
import { resolveBackend, weighted, type BackendPolicies } from './backends.ts'
import type { Listener } from './listeners.ts'
import {
  type Candidate,
  byAge,
  buildCondition,
  Fault,
  objectId,
  uniqueName,
  Output,
  type Condition,
  type Source,
} from './output.ts'
import { addApis } from './precedence.ts'
import {
  allowsNamespace,
  covers,
  describeReserved,
  isHostname,
  hostnameSpecificity,
  sharesHosts,
} from './references.ts'
import type { RouteContext } from './filters.ts'
import { readRules, type RuleMatch } from './rules.ts'
import { addUpstream } from './upstreams.ts'

const ROUTE_KINDS = ['HTTPRoute', 'GRPCRoute', 'TLSRoute', 'TCPRoute'] as const
const HTTP2_PROTOCOLS = ['kubernetes.io/h2c', 'grpc']

/** A Gateway of ours. `listeners` include those of its ListenerSets. */
export type ServedGateway = {
  readonly source: Source<Gateway>
  readonly group: string
  readonly listeners: readonly Listener[]
  /** Why it is not accepted. */
  readonly fault: Fault | undefined
  /** The name of the Secret with the certificate for backends. */
  readonly clientSecret: string | Fault | undefined
}

/** A host that a route gets on a listener. `name` is the route's own hostname, and `tier` ranks it. */
type Attachment = {
  readonly listener: Listener
  readonly host: string
  readonly name: string
  readonly tier: number
}

/** A route on one Gateway. */
type Binding = {
  readonly route: Source<Route>
  attachments: Attachment[]
  readonly unresolved: Fault[]
  readonly invalid: Fault[]
  /** What other routes take away from it. */
  readonly shadowed: Set<string>
  /** How many of its matches, hosts and ports get traffic. */
  reachable: number
}

/** Attaches all routes, and adds their definitions and statuses. `parents` are by `objectId` of the Gateway or the ListenerSet. */
export function addRoutes(
  objects: Objects,
  output: Output,
  parents: ReadonlyMap<string, ServedGateway>,
  policies: BackendPolicies,
): void {
  const bindings = new Map<ServedGateway, Map<Route, Binding>>()
  const attached = ROUTE_KINDS.flatMap((kind) =>
    Array.from(objects[kind].values(), (object) => {
      const route = { kind, object }
      const refs = (object.spec.parentRefs ?? []).flatMap((parentRef) => {
        const {
          group = GATEWAY_API,
          kind: parentKind = 'Gateway',
          namespace = object.metadata.namespace,
          name,
        } = parentRef
        const parentId = `${parentKind} ${namespace}/${name}`
        const gateway = group === GATEWAY_API ? parents.get(parentId) : undefined
        if (gateway === undefined) return []
        const found = attach(
          objects,
          route,
          parentRef,
          gateway.listeners.filter(({ owner }) => objectId(owner) === parentId),
        )
        const binding = getOrCreate(
          getOrCreate(bindings, gateway, () => new Map<Route, Binding>()),
          object,
          () => emptyBinding(route),
        )
        const served =
          found instanceof Fault || gateway.fault
            ? []
            : found.filter((each) => isServed(each, gateway))
        // Two references may select the same listener.
        binding.attachments.push(
          ...served.filter(
            (each) =>
              !binding.attachments.some(
                ({ listener, host }) => listener === each.listener && host === each.host,
              ),
          ),
        )
        return {
          parentRef,
          gateway,
          binding,
          refusal: found instanceof Fault ? found : undefined,
          hasListener: served.length > 0,
        }
      })
      return { route, refs }
    }),
  )
  for (const gateway of new Set(parents.values())) {
    const own = [...(bindings.get(gateway)?.values() ?? [])]
    reserveWildcards(own)
    const contextOf = (binding: Binding) =>
      routeContext({ objects, output, policies }, gateway, binding)
    addHttpRoutes(output, gateway, own.filter(isHttp), contextOf)
    addStreams(output, gateway.group, own.filter(isStream), contextOf)
  }
  for (const { route, refs } of attached)
    output.setStatus(route, {
      parents: refs.map((each) => ({
        parentRef: each.parentRef,
        conditions: buildConditions(each),
      })),
    })
}

function emptyBinding(route: Binding['route']): Binding {
  return { route, attachments: [], unresolved: [], invalid: [], shadowed: new Set(), reachable: 0 }
}

function isHttp(binding: Binding): boolean {
  return !isStream(binding)
}

function isStream({ route }: Binding): boolean {
  return route.kind === 'TLSRoute' || route.kind === 'TCPRoute'
}

/** Finds the listeners and hosts that a reference gives to a route, and counts the route there. */
function attach(
  objects: Objects,
  route: Source<Route>,
  { sectionName, port }: ParentRef,
  listeners: readonly Listener[],
): readonly Attachment[] | Fault {
  const selected = listeners.filter(
    (each) => (sectionName ?? each.name) === each.name && (port ?? each.port) === each.port,
  )
  if (selected.length === 0)
    return new Fault(
      'NoMatchingParent',
      'the parent has no such listener: check sectionName and port',
    )
  const allowed = selected.filter(
    ({ kinds, allowedRoutes, owner }) =>
      kinds.includes(route.kind) &&
      allowsNamespace(
        objects,
        allowedRoutes?.namespaces ?? { from: 'Same' },
        owner.object,
        route.object,
      ),
  )
  if (allowed.length === 0)
    return new Fault(
      'NotAllowedByListeners',
      `allowedRoutes of the listeners exclude a ${route.kind} from this namespace`,
    )
  const { hostnames = [] } = route.object.spec
  const attachments = allowed.flatMap((listener) => {
    const own = (
      hostnames.length === 0
        ? ['']
        : hostnames
            .filter(isHostname)
            .sort((a, b) => hostnameSpecificity(b) - hostnameSpecificity(a))
    ).flatMap((name) => {
      const host = covers(listener.hostname, name)
        ? name
        : covers(name, listener.hostname)
          ? listener.hostname
          : null
      return host === null ? [] : { listener, host, name, tier: hostnameSpecificity(name) }
    })
    return own.filter(({ host }, at) => own.findIndex((each) => each.host === host) === at)
  })
  for (const { listener } of attachments) listener.routes.add(objectId(route))
  return attachments.length > 0
    ? attachments
    : new Fault('NoMatchingListenerHostname', 'none of the hostnames matches a listener')
}

/** A host belongs to the most specific listener of its port. */
function isServed({ listener, host }: Attachment, { listeners }: ServedGateway): boolean {
  const isCloser = (each: Listener): boolean =>
    each.port === listener.port &&
    !each.conflict &&
    covers(each.hostname, host) &&
    hostnameSpecificity(each.hostname) > hostnameSpecificity(listener.hostname)
  return listener.isValid && !listeners.some(isCloser)
}

/**
 * The more specific hostname wins. So a route loses the hostnames that are below the wildcard of an older route from another namespace on
 * that listener, unless its namespace had them first. Who may use the listener and its certificate is the decision of `allowedRoutes`.
 */
function reserveWildcards(bindings: readonly Binding[]): void {
  const claims = new Map<Listener, { wildcards: Map<string, Source>; held: Set<string> }>()
  for (const binding of bindings.toSorted((a, b) => byAge(a.route.object, b.route.object))) {
    const { route } = binding
    binding.attachments = binding.attachments.filter(({ listener, name }) => {
      const { wildcards, held } = getOrCreate(claims, listener, () => ({
        wildcards: new Map(),
        held: new Set(),
      }))
      const key = `${route.object.metadata.namespace} ${name}`
      if (held.has(key)) return true
      // The closest wildcard decides: `*.eu.example.com` before `*.example.com`.
      const [owner] = Array.from(name.matchAll(/\./g)).flatMap(
        ({ index }) => wildcards.get(`*${name.slice(index)}`) ?? [],
      )
      if (owner !== undefined && !sharesHosts(owner.object, route.object)) {
        binding.shadowed.add(describeReserved(name, owner))
        return false
      }
      held.add(key)
      if (name.startsWith('*.') && !wildcards.has(name)) wildcards.set(name, route)
      return true
    })
  }
}

function routeContext(
  {
    objects,
    output,
    policies,
  }: { readonly objects: Objects; readonly output: Output; readonly policies: BackendPolicies },
  gateway: ServedGateway,
  binding: Binding,
): RouteContext {
  // A route that is not served still reports its references, but must leave no definitions.
  const own = binding.attachments.length === 0 ? new Output() : output
  const unresolved = (fault: Fault): Fault => (binding.unresolved.push(fault), fault)
  return {
    objects,
    output: own,
    route: binding.route,
    unresolved,
    invalid: (fault) => void binding.invalid.push(fault),
    resolveUpstream(backend, options) {
      const { clientSecret } = gateway
      const verified = policies.tlsFor(backend, gateway.source.object)
      if (verified instanceof Fault) return verified
      if (verified !== undefined && clientSecret instanceof Fault) return clientSecret
      const tls = verified && {
        ...verified,
        clientCertificate: clientSecret && { secret: clientSecret },
      }
      const isHttp2 =
        binding.route.kind === 'GRPCRoute' ||
        HTTP2_PROTOCOLS.includes(backend.port.appProtocol ?? '')
      return addUpstream(own, backend.service, backend.port, {
        ...options,
        tls,
        protocol: isHttp2 ? 'http2' : undefined,
      })
    },
  }
}

function addHttpRoutes(
  output: Output,
  gateway: ServedGateway,
  bindings: readonly Binding[],
  contextOf: (binding: Binding) => RouteContext,
): void {
  const owners = new Map<Candidate, Binding>()
  for (const binding of bindings) {
    const rules: readonly RuleMatch[] = readRules(contextOf(binding))
    for (const { listener, host, tier } of binding.attachments)
      for (const { match, place, action } of rules)
        owners.set(
          {
            source: binding.route,
            port: listener.port,
            host,
            tier,
            match,
            place,
            action: (rest) => action(listener, rest),
          },
          binding,
        )
  }
  const shadowed = addApis(output, gateway.group, [...owners.keys(), ...isolateListeners(gateway)])
  for (const [candidate, binding] of owners) {
    const winner = shadowed.get(candidate)
    if (winner === undefined) binding.reachable++
    else
      binding.shadowed.add(
        `${candidate.place} is hidden by ${winner.place} of ${objectId(winner.source)}`,
      )
  }
}

/** A request for the hostname of one listener must not fall through to the routes of a less specific one. */
function isolateListeners({ source, listeners }: ServedGateway): readonly Candidate[] {
  const open = listeners.filter(({ isValid, protocol }) => isValid && protocol.startsWith('HTTP'))
  return listeners
    .filter(
      (each) =>
        !each.conflict &&
        isHostname(each.hostname) &&
        open.some(
          (other) =>
            other !== each && other.port === each.port && covers(other.hostname, each.hostname),
        ),
    )
    .map(({ port, hostname, name }) => ({
      source,
      port,
      host: hostname,
      tier: -1,
      match: { path: '/', match: 'prefix' },
      place: `listener ${name}`,
      action: () => ({ plugins: { reply: { status: 404 } }, ambiguousPaths: 'allow' }),
    }))
}

/** Each host of a port goes to one route: that with the most specific hostname, and then the oldest. */
function addStreams(
  output: Output,
  group: string,
  bindings: readonly Binding[],
  contextOf: (binding: Binding) => RouteContext,
): void {
  const claims = bindings.flatMap((binding) =>
    binding.attachments.map(({ listener: { port }, host, tier }) => ({
      binding,
      port,
      host,
      tier,
    })),
  )
  claims.sort((a, b) => b.tier - a.tier || byAge(a.binding.route.object, b.binding.route.object))
  const won = Array.from(
    Map.groupBy(claims, ({ port, host }) => `${port} ${host}`).values(),
  ).flatMap(([winner, ...losers]) => {
    for (const { binding, port, host } of losers)
      if (winner)
        binding.shadowed.add(
          `${host || 'any host'} on port ${port} is taken by ${objectId(winner.binding.route)}`,
        )
    return winner ?? []
  })
  const byBinding = Map.groupBy(won, ({ binding }) => binding)
  for (const binding of bindings) {
    const { route } = binding
    const context = contextOf(binding)
    const branches = weighted(
      route.object.spec.rules?.flatMap(({ backendRefs = [] }) => backendRefs),
    ).map((ref) => {
      const backend = resolveBackend(context.objects, route, ref)
      if (backend instanceof Fault) context.unresolved(backend)
      return {
        weight: ref.weight,
        upstream:
          backend instanceof Fault
            ? undefined
            : addUpstream(context.output, backend.service, backend.port),
      }
    })
    const [only] = branches
    const destination =
      branches.length === 1 && only?.upstream
        ? { upstream: only.upstream }
        : { split: { branches: only ? branches : [{ weight: 1 }] } }
    for (const [port, own] of Map.groupBy(byBinding.get(binding) ?? [], (each) => each.port)) {
      const sni = route.kind === 'TCPRoute' ? undefined : own.map(({ host }) => host).sort()
      const name = uniqueName(objectKey(route.object).replace('/', '.'), [route.kind, group, port])
      output.addOwned(route, group, { kind: 'Stream', name, spec: { port, sni, ...destination } })
      binding.reachable++
    }
  }
}

type Parent = {
  readonly gateway: ServedGateway
  readonly binding: Binding
  readonly refusal: Fault | undefined
  readonly hasListener: boolean
}

function buildConditions({ gateway, binding, refusal, hasListener }: Parent): readonly Condition[] {
  const { unresolved, invalid, shadowed, reachable, route } = binding
  const faulty = new Set(invalid.map(({ message }) => message.split(':', 1)[0]))
  // A missing reference alone does not make a route unacceptable.
  const [first] = invalid.filter(
    ({ reason }) => reason === 'UnsupportedValue' || reason === 'IncompatibleFilters',
  )
  const isWhollyInvalid =
    first !== undefined && faulty.size >= (route.object.spec.rules?.length ?? 0)
  const unaccepted = refusal ?? (isWhollyInvalid ? first : undefined)
  const hidden = [...shadowed].slice(0, 10).join('; ')
  const unserved =
    unaccepted ??
    (hasListener
      ? undefined
      : new Fault(
          'Invalid',
          'no valid listener serves its hostnames: see the status of the parent',
        )) ??
    (reachable === 0 && hidden !== '' ? new Fault('Shadowed', hidden) : undefined)
  return [
    buildCondition('Accepted', unaccepted),
    buildCondition('ResolvedRefs', unresolved[0]),
    ...(first && !unaccepted
      ? [
          {
            type: 'PartiallyInvalid',
            status: 'True',
            reason: 'UnsupportedValue',
            message: `Dropped Rule: ${first.message}`,
          } as const,
        ]
      : []),
    ...(hidden !== '' && !unaccepted ? [buildCondition('Shadowed', null, hidden)] : []),
    unserved
      ? buildCondition('Programmed', unserved)
      : { ...buildCondition('Programmed'), awaits: gateway.group },
  ]
}
