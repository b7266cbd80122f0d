import { seenBy, type Sees } from '#control-plane/api/definitions/shown.ts'
import type { Finding, Installation } from '#control-plane/api/problems/check.ts'
import { reportUnserved } from '#control-plane/api/problems/definitions.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import type { FleetTarget } from '#shared/api/gateways.ts'
import { listRunningGroups } from '#shared/routing/unserved.ts'
import type { TargetStanding } from '#shared/protocols/target-standings.ts'
import { listSome } from '#shared/text/phrases.ts'
import type { Service } from '../contracts.ts'
import { findUnreachable, listMeshApis, type MeshApi } from '../unserved.ts'
import type { DownReplica, ServiceRegistry } from './registry.ts'
import { sumTraffic } from './traffic.ts'

/** By the definitions of an installation, which stay the same until the config changes. */
const MESH_APIS = new WeakMap<Installation['definitions'], readonly MeshApi[]>()

/** Reports services that are down or fail calls, and APIs that the mesh cannot serve. */
export function* checkServices(
  { api, request, definitions, gateways }: Installation,
  openRegistry: () => ServiceRegistry,
): Generator<Finding> {
  const apis = MESH_APIS.get(definitions) ?? listMeshApis(definitions)
  MESH_APIS.set(definitions, apis)
  if (apis.length === 0) return
  const registry = openRegistry()
  const sees = seenBy(api, request)
  const services = registry.list(sees)
  const traffic = sumTraffic(api.gateways.statuses(), services)
  const upstreams = definitions.flatMap(({ kind, name, spec }) =>
    kind === 'Upstream' && spec.discover?.group !== undefined
      ? { name, to: spec.discover.group }
      : [],
  )
  const failedCalls = traffic.calls.filter(({ failedPerSecond }) => failedPerSecond > 0)
  const listAffected = (service: string): string[] => {
    const callers = new Set([service])
    // The loop also visits the callers that it adds.
    for (const each of callers)
      for (const { from, to } of failedCalls) if (to === each) callers.add(from)
    const others = services.filter(({ name }) => name !== service && callers.has(name))
    const affected = [service, ...others.map(({ name }) => name)]
    const names = [
      ...affected.flatMap((name) => registry.listApis(name, sees)),
      ...apis.flatMap(({ name, called }) =>
        called.some((to) => affected.includes(to)) ? name : [],
      ),
    ]
    return [
      ...others.map(({ name }) => `Service/${name}`),
      ...upstreams.flatMap(({ name, to }) => (affected.includes(to) ? `Upstream/${name}` : [])),
      ...names.map((name) => `Api/${name}`),
    ]
  }
  const byName = new Map(traffic.services.map((each) => [each.name, each]))
  for (const service of services) {
    const { name, replicas } = service
    const down = registry.listDown(name)
    const { failing = false, successRate = null } = byName.get(name) ?? {}
    const failedShare = 1 - (successRate ?? 1)
    const isDown = !replicas.some(({ ready }) => ready)
    // A service that was never started and is not called is only NOT_SERVED.
    const isMissed = service.callers.length > 0 && (down.length > 0 || failedShare > 0)
    if (isDown && isMissed) yield { ...reportReplicas(service, down), related: listAffected(name) }
    if (isDown) continue
    if (down.length > 0) {
      const related = registry.listApis(name, sees).map((each) => `Api/${each}`)
      yield { ...reportReplicas(service, down), related }
    }
    if (!failing) continue
    yield {
      code: 'SERVICE_FAILING',
      severity: 'warning',
      subject: `Service/${name}`,
      message: `Service ${name} has failed ${Math.round(100 * failedShare)} % of its calls in the last minute.`,
      remedy: `Read the log of the application. \`raftway get services ${name}\` shows its calls.`,
      related: registry.listApis(name, sees).map((each) => `Api/${each}`),
      isSymptom: true,
    }
  }
  for (const calls of traffic.calls) {
    const service = services.find(({ name }) => name === calls.to)
    // The share is null if no call was allowed.
    if (service !== undefined && calls.deniedPerSecond > 0 && calls.successRate === null)
      yield reportDenied(calls.from, service, registry.listApis(service.name, sees))
  }
  yield* findUnreachable(apis, services, listRunningGroups(gateways)).map(reportUnserved)
}

function reportDenied(from: string, { name, callers }: Service, apis: readonly string[]): Finding {
  return {
    code: 'CALLER_DENIED',
    severity: 'warning',
    subject: `Service/${name}`,
    message: `Service ${name} has denied all calls of ${from} in the last minute: its APIs allow ${listSome(callers) || 'no caller'}.`,
    remedy: `If ${from} may call it, add ${from} to \`callers\` of the API or its route.`,
    related: [`Service/${from}`, ...apis.map((each) => `Api/${each}`)],
  }
}

function reportReplicas({ name, replicas }: Service, down: readonly DownReplica[]): Finding {
  const isDown = !replicas.some(({ ready }) => ready)
  const reasons = [...Map.groupBy(down, ({ reason }) => reason)].map(
    ([reason, same]) => `${reason} on ${listSome(same.map(({ gateway }) => gateway))}`,
  )
  const state = isDown ? 'is down' : `has lost ${down.length} of ${replicas.length} replicas`
  const hasSidecars = down.some(({ reason }) => reason.includes('application'))
  return {
    code: isDown ? 'SERVICE_DOWN' : 'REPLICA_DOWN',
    severity: isDown ? 'error' : 'warning',
    subject: `Service/${name}`,
    message: `Service ${name} ${state}: ${reasons.join('; ') || 'no sidecar is running'}.`,
    remedy: hasSidecars
      ? 'Start the application, or correct --app or --ready-check. The log of the sidecar has the reason.'
      : `Start it with \`raftway sidecar ${name} --app PORT\`.`,
    since: down
      .map(({ since }) => since)
      .toSorted()
      .at(-1),
  }
}

/**
 * Adds the replicas of each service to the targets, and corrects what gateways conclude from their requests. A dead application gets no
 * requests, so it looks healthy. Its callers pass the errors on, so they look dead.
 */
export function reviseTargets(
  targets: readonly FleetTarget[],
  registry: ServiceRegistry,
  {
    api,
    sees,
    group,
  }: Pick<Installation, 'api'> & { readonly sees: Sees; readonly group: string | undefined },
): FleetTarget[] {
  const services = registry.list(() => true)
  const { calls } = sumTraffic(api.gateways.statuses(), services)
  const victims = new Set(calls.flatMap((each) => (each.failedPerSecond > 0 ? each.from : [])))
  const serviceAt = new Map<string, string>(
    services.flatMap(({ name, replicas }) =>
      replicas.flatMap(({ address, ready }) =>
        ready ? [[`https://${address}`, name] as const] : [],
      ),
    ),
  )
  const down = new Map(
    services.flatMap(({ name }) => registry.listDown(name)).map((each) => [each.gateway, each]),
  )
  const revised = targets.map((target): FleetTarget => {
    const hasResponded = target.lastFailure?.reason.startsWith('the target responded') === true
    const service = serviceAt.get(target.url)
    // An ejected replica is at fault itself, unless the calls of its service fail.
    const isExcused =
      target.state === 'failing' || (target.state === 'ejected' && victims.has(service ?? ''))
    if (service !== undefined && hasResponded && isExcused) {
      const gateways = target.gateways.map(({ name }) => ({ name, state: 'up' as const }))
      return { ...target, state: 'up', gateways, failingSince: undefined }
    }
    const [dead] = target.gateways.flatMap(({ name }) => down.get(name) ?? [])
    if (dead === undefined || !isLoopbackHost(URL.parse(target.url)?.hostname ?? '')) return target
    const gateways = target.gateways.map((each) =>
      down.has(each.name) ? { ...each, state: 'down' as const } : each,
    )
    return { ...target, ...describeDown(dead), gateways }
  })
  const shown = registry.list(sees).filter(({ name }) => name === (group ?? name))
  return [...revised, ...shown.flatMap((each) => listReplicas(each, registry.listDown(each.name)))]
}

function listReplicas({ name, replicas }: Service, down: readonly DownReplica[]): FleetTarget[] {
  const row = (gateway: string, address: string, state: TargetStanding) => ({
    upstream: `Service/${name}`,
    url: `https://${address}`,
    state,
    gateways: [{ name: gateway, state }],
    lastFailure: null,
  })
  return [
    ...down.map((each) => ({ ...row(each.gateway, each.address, 'down'), ...describeDown(each) })),
    ...replicas.flatMap(({ gateway, address, ready }) =>
      ready ? row(gateway, address, 'up') : [],
    ),
  ]
}

function describeDown({ gateway, since, reason }: DownReplica) {
  return {
    state: 'down',
    failingSince: since,
    lastFailure: { time: since, reason, gateway },
  } as const
}
