import type { Request, Response } from 'express'
import { CLUSTER_ID_HEADER, GATEWAY_ROOM_HEADER } from '../../shared/protocols/watch-format.ts'
import { hasApplied } from '../../shared/protocols/link-protocol.ts'
import { sendResponse } from './response.ts'
import type { Call } from './calls.ts'
import type { ApiContext } from './context.ts'
import type { MetricsSource } from './metrics.ts'

/** Calls for health, readiness and metrics. */
export const HEALTH_CALLS: readonly Call[] = [
  { path: '/healthz', methods: { get: { need: 'open', handle: health } } },
  { path: '/readyz', methods: { get: { need: 'open', handle: ready } } },
  { path: '/metrics', methods: { get: { need: { right: 'metrics' }, handle: metrics } } },
]

/** The current values for the metrics. */
export function metricsSource(api: Omit<ApiContext, 'metrics' | 'forwarder'>): MetricsSource {
  const { plane, hub, gateways, rollouts, version } = api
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
    gatewaysBehind: connected.filter(({ report }) => !hasApplied(report, revision)).length,
    rolloutsWaiting: rollouts.count,
    deadMembersRemoved: plane.deadMembersRemoved,
    alarms: members.find(({ name }) => name === node)?.alarms.length ?? 0,
    scrub: api.scrub(),
    backup: members.find(({ name }) => name === node)?.backup ?? null,
    backupFailures: api.backupFailures(),
  }
}

function health(api: ApiContext, _request: Request, response: Response): void {
  const { revision } = api.plane.state
  // The console of another node may find out that this one responds, but cannot read what.
  const headers = { 'Cross-Origin-Resource-Policy': 'cross-origin' }
  const body = { status: 'up', version: api.version }
  sendResponse(response, { status: 200, revision, body, headers })
}

function ready(api: ApiContext, _request: Request, response: Response): void {
  const { revision } = api.plane.state
  const reason = reasonNotReady(api)
  if (reason === null) {
    const headers = {
      [CLUSTER_ID_HEADER]: api.plane.identity?.clusterId ?? '',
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
  if (plane.identity === null) return 'the node belongs to no cluster yet'
  const fault = api.certificateService?.fault() ?? null
  return fault === null ? plane.notReadyReason() : `the node is unreachable: ${fault}`
}

async function metrics(api: ApiContext, _request: Request, response: Response): Promise<void> {
  const { contentType, text } = await api.metrics.text()
  const { revision } = api.plane.state
  sendResponse(response, { status: 200, revision, contentType, body: Buffer.from(text) })
}
