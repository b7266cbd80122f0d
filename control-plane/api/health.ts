import { NODE } from '#shared/api/cluster.ts'
import {
  ANCESTORS_HEADER,
  formatAncestors,
  CLUSTER_ID_HEADER,
  GATEWAY_ROOM_HEADER,
} from '#shared/protocols/watch-format.ts'
import { sendResponse } from './response.ts'
import { type Call, type IncomingCall, localCall, rawCall } from './calls.ts'
import { listCertificates } from './certificate-metrics.ts'
import type { ApiContext } from './context.ts'
import type { MetricsSource } from './metrics.ts'
import type { Kind } from '#shared/definitions/kinds.ts'
import { seenBy, seenByName } from './definitions/shown.ts'

/** Calls for the index, health, readiness and metrics. */
export const HEALTH_CALLS: readonly Call[] = [
  localCall(NODE.getIndex, ({ api }) => ({
    name: 'Raftway' as const,
    version: api.version,
    ...(api.services.findAll('pageServer').length > 0 && { console: '/console/' }),
    openapi: '/openapi.json',
    cluster: '/v1/cluster',
    apis: '/v1/apis',
  })),
  localCall(NODE.getHealth, ({ api, response }) => {
    // A web page from another node may detect that this one responds, but cannot read the response.
    response.setHeader('Cross-Origin-Resource-Policy', 'cross-origin')
    return { status: 'up', version: api.version } as const
  }),
  rawCall(NODE.getReadiness, ready),
  rawCall(NODE.getMetrics, async ({ api, request, response }) => {
    const { contentType, text: all } = await api.metrics.text()
    const sees = seenByName(api, request)
    // A series that starts with these two labels is about one definition. One that starts with a group may be about any API.
    const text = all
      .replaceAll(
        /^\w+\{kind="([A-Z]\w+)",name="([^"]+)".*\n/gm,
        (line, kind: Kind, name: string) => (sees(kind, name) ? line : ''),
      )
      .replaceAll(/^\w+\{group=.*\n/gm, seenBy(api, request)({ kind: 'Api' }) ? '$&' : '')
    const { revision } = api.plane.state
    sendResponse(response, { status: 200, revision, contentType, body: Buffer.from(text) })
  }),
]

/** The current values for the metrics. */
export function metricsSource(api: Omit<ApiContext, 'metrics' | 'forwarder'>): MetricsSource {
  const { plane, hub, gateways, propagation, version } = api
  const { term, commitIndex, appliedIndex, members, leader, node } = plane.status()
  const { revision, count } = plane.state
  const connected = gateways.statuses().filter((status) => status.connected)
  return {
    version,
    term,
    commitIndex,
    appliedIndex,
    members,
    revision,
    isLeader: plane.isLeader,
    hasLeader: leader !== null,
    isReady: plane.notReadyReason() === null,
    definitions: count,
    watchers: hub.count,
    watcherBytesQueued: hub.bytesQueued,
    gatewaysConnected: connected.length,
    gatewaysBehind: connected.filter((status) => !hub.groups.isCurrent(status, revision)).length,
    writesWaiting: propagation.count,
    rollouts: [...plane.state.view('Rollout')].filter((each) => each.kind === 'Rollout'),
    listCertificates: () => listCertificates(api),
    deadMembersRemoved: plane.identity === null ? 0 : plane.node.deadMembersRemoved,
    alarms: members.find(({ name }) => name === node)?.alarms.length ?? 0,
    scrub: api.scrub(),
  }
}

function ready({ api, response }: IncomingCall): void {
  const { revision } = api.plane.state
  const reason = reasonNotReady(api)
  if (reason === null) {
    const headers = {
      [CLUSTER_ID_HEADER]: api.plane.identity?.clusterId ?? '',
      [ANCESTORS_HEADER]: formatAncestors(api.plane.state.ancestors),
      ...(api.balance.hasRoom && { [GATEWAY_ROOM_HEADER]: 'yes' }),
    }
    sendResponse(response, { status: 200, revision, body: { status: 'ready', revision }, headers })
    return
  }
  const body = { status: 'not ready', reason, revision }
  sendResponse(response, { status: 503, revision, body, headers: { 'Retry-After': '1' } })
}

function reasonNotReady(api: ApiContext): string | null {
  const { plane } = api
  if (api.isStopping()) return 'the node is stopping'
  if (plane.identity === null) return 'the node has not joined a cluster yet'
  const fault = api.certificateService?.fault() ?? null
  return fault === null ? plane.notReadyReason() : `the node is unreachable: ${fault}`
}
