import { isIP } from 'node:net'
import { objectKey } from '../../discovery/kubernetes/informer.ts'
import { GATEWAY_CONTROLLER, type Gateway, type ListenerSet, type Objects } from '../objects.ts'
import { BackendPolicies } from './backends.ts'
import {
  addListeners,
  gatewayGroupName,
  listenerStatuses,
  readListeners,
  type Listener,
} from './listeners.ts'
import {
  byAge,
  buildCondition,
  Fault,
  objectId,
  uniqueName,
  Output,
  type Source,
} from './output.ts'
import { resolvePlugins } from './plugins.ts'
import { allowsNamespace, resolvePair } from './references.ts'
import { addRoutes, type ServedGateway } from './routes.ts'

/** The features of the Gateway API that Raftway supports. The conformance suite runs the tests of exactly these. */
const FEATURES = [
  [
    'BackendTLSPolicy',
    'BackendTLSPolicySANValidation',
    'GRPCRoute',
    'GRPCRouteNamedRouteRule',
    'GRPCRouteRequestHeaderModifier',
    'Gateway',
  ],
  [
    'AddressEmpty',
    'BackendClientCertificate',
    'FrontendClientCertificateValidation',
    'FrontendClientCertificateValidationInsecureFallback',
    'HTTPListenerIsolation',
    'HTTPSListenerDetectMisdirectedRequests',
    'Port8080',
    'RouteHostnameIntersectionPrecedence',
    'StaticAddresses',
  ].map((name) => `Gateway${name}`),
  [
    '',
    '303RedirectStatusCode',
    '307RedirectStatusCode',
    '308RedirectStatusCode',
    'BackendProtocolH2C',
    'BackendProtocolWebSocket',
    'BackendRequestHeaderModification',
    'BackendTimeout',
    'BackendURLRewrite',
    'CORS',
    'DestinationPortMatching',
    'HostRewrite',
    'MethodMatching',
    'NamedRouteRule',
    'ParentRefPort',
    'PathRedirect',
    'PathRewrite',
    'PortRedirect',
    'QueryParamMatching',
    'RequestMirror',
    'RequestMultipleMirrors',
    'RequestPercentageMirror',
    'RequestTimeout',
    'ResponseHeaderModification',
    'RetryCodes',
    'RetryConnectionError',
    'SchemeRedirect',
  ].map((name) => `HTTPRoute${name}`),
  ['ListenerSet', 'ReferenceGrant', 'TCPRoute', 'TLSRoute'],
].flat()

const NO_PARAMETERS = new Fault(
  'InvalidParameters',
  'parametersRef is not supported: set `controller.gateways` in the values of the chart',
)

type ReadSet = {
  readonly source: Source<ListenerSet>
  readonly listeners: readonly Listener[]
  readonly fault: Fault | undefined
}

/** Translates the objects of the Gateway API. It is a pure function: the result depends only on the objects. */
export function translateGateways(objects: Objects, output: Output): void {
  const classes = [...objects.GatewayClass.values()].filter(
    ({ spec }) => spec.controllerName === GATEWAY_CONTROLLER,
  )
  for (const object of classes) {
    const conditions = [buildCondition('Accepted', object.spec.parametersRef && NO_PARAMETERS)]
    output.setStatus(
      { kind: 'GatewayClass', object },
      { conditions, supportedFeatures: FEATURES.map((name) => ({ name })) },
    )
  }
  const sets = Map.groupBy(
    [...objects.ListenerSet.values()].sort(byAge),
    ({ metadata, spec: { parentRef } }) =>
      `${parentRef.namespace ?? metadata.namespace}/${parentRef.name}`,
  )
  const parents = new Map<string, ServedGateway>()
  const read = [...objects.Gateway.values()].flatMap((object) => {
    const itsClass = classes.find(({ metadata }) => metadata.name === object.spec.gatewayClassName)
    if (itsClass === undefined) return []
    const each = readGateway(
      objects,
      output,
      { kind: 'Gateway', object },
      {
        sets: sets.get(objectKey(object)) ?? [],
        classFault: itsClass.spec.parametersRef && NO_PARAMETERS,
      },
    )
    for (const { source } of [each.gateway, ...each.sets])
      parents.set(objectId(source), each.gateway)
    return each
  })
  const policies = new BackendPolicies(objects)
  addRoutes(objects, output, parents, policies)
  policies.setStatuses(output)
  for (const each of read) setStatuses(output, each.gateway, each.sets)
  for (const object of objects.RoutePlugins.values()) {
    const plugins = resolvePlugins(
      objects,
      new Output(),
      object.metadata.namespace ?? '',
      object.metadata.name,
    )
    output.setStatus(
      { kind: 'RoutePlugins', object },
      { conditions: [buildCondition('Accepted', plugins instanceof Fault ? plugins : null)] },
    )
  }
}

function readGateway(
  objects: Objects,
  output: Output,
  source: Source<Gateway>,
  around: { readonly sets: readonly ListenerSet[]; readonly classFault: Fault | undefined },
): { readonly gateway: ServedGateway; readonly sets: readonly ReadSet[] } {
  const { object } = source
  const { addresses = [], allowedListeners, infrastructure, tls } = object.spec
  const group = gatewayGroupName(object)
  const listeners = [...readListeners(objects, source, source, [])]
  const fault = around.classFault ?? findRefusal(object, listeners)
  const sets = around.sets.map((set): ReadSet => {
    const owner = { kind: 'ListenerSet', object: set } as const
    if (!allowsNamespace(objects, allowedListeners?.namespaces ?? {}, object, set))
      return {
        source: owner,
        listeners: [],
        fault: new Fault('NotAllowed', 'allowedListeners of the Gateway exclude this namespace'),
      }
    const own = readListeners(objects, source, owner, listeners)
    listeners.push(...own)
    const invalid = own.some(({ isValid }) => isValid)
      ? undefined
      : new Fault('ListenersNotValid', 'none of its listeners is valid')
    return {
      source: owner,
      listeners: own,
      fault: fault ? new Fault('ParentNotAccepted', 'the Gateway is not accepted') : invalid,
    }
  })
  const ref = tls?.backend?.clientCertificateRef
  const pair = ref && resolvePair(objects, source, ref, 'InvalidClientCertificateRef')
  const clientSecret =
    pair instanceof Fault
      ? pair
      : pair &&
        output.addShared('Secret', uniqueName(group, 'client certificate'), {
          value: `${pair.certificate}\n${pair.key}`,
        })
  if (fault === undefined) {
    addListeners(output, source, listeners)
    const ports = [
      ...new Set(listeners.flatMap(({ refusal, port }) => (refusal ? [] : port))),
    ].sort((a, b) => a - b)
    const { labels, annotations } = infrastructure ?? {}
    output.planes.push({
      group,
      source,
      ports,
      addresses: addresses.flatMap(({ value }) => value || []),
      labels,
      annotations,
    })
  }
  return { gateway: { source, group, listeners, fault, clientSecret }, sets }
}

function findRefusal(
  { spec: { addresses = [], infrastructure } }: Gateway,
  listeners: readonly Listener[],
): Fault | undefined {
  if (
    addresses.some(
      ({ type = 'IPAddress', value }) => type !== 'IPAddress' || (value && isIP(value) === 0),
    )
  )
    return new Fault('UnsupportedAddress', 'only addresses of the type IPAddress are supported')
  if (infrastructure?.parametersRef !== undefined) return NO_PARAMETERS
  return listeners.every(({ refusal }) => refusal)
    ? new Fault('ListenersNotValid', 'none of its listeners is accepted')
    : undefined
}

function setStatuses(
  output: Output,
  { source, group, listeners, fault, clientSecret }: ServedGateway,
  sets: readonly ReadSet[],
): void {
  const programmed = (why: Fault | undefined) =>
    why ? buildCondition('Programmed', why) : { ...buildCondition('Programmed'), awaits: group }
  const accepted = (own: readonly Listener[], why: Fault | undefined) => {
    const invalid = own.filter(({ isValid }) => !isValid).map(({ name }) => name)
    if (why !== undefined || invalid.length === 0) return buildCondition('Accepted', why)
    return {
      ...buildCondition('Accepted', null, `these listeners are not valid: ${invalid.join(', ')}`),
      reason: 'ListenersNotValid',
    }
  }
  const own = listeners.filter(({ owner }) => owner === source)
  const isInsecure = listeners.some(({ clients }) => clients?.mode === 'ask')
  output.setStatus(source, {
    conditions: [
      accepted(own, fault),
      programmed(fault && new Fault('Invalid', fault.message)),
      buildCondition(
        'ResolvedRefs',
        clientSecret instanceof Fault
          ? clientSecret
          : own.some(({ unresolved }) => unresolved)
            ? new Fault('ListenersNotResolved', 'a listener has an invalid reference')
            : null,
      ),
      ...(isInsecure
        ? [
            {
              ...buildCondition(
                'InsecureFrontendValidationMode',
                null,
                'clients without a valid certificate may connect',
              ),
              reason: 'ConfigurationChanged',
            },
          ]
        : []),
    ],
    listeners: listenerStatuses(own, group, fault),
    attachedListenerSets: sets.filter((each) => each.fault === undefined).length,
    addressesOf: group,
  })
  for (const set of sets)
    output.setStatus(set.source, {
      conditions: [accepted(set.listeners, set.fault), programmed(set.fault)],
      listeners: listenerStatuses(set.listeners, group, fault),
    })
}
