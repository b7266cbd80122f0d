import type { Request, Response } from 'express'
import type { Alarm } from '../../../shared/alarms.ts'
import { kindOf } from '../../../shared/definitions/kinds.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { FLEET_SIZE_HEADER } from '../../../shared/protocols/watch-format.ts'
import { gatewayReportSchema } from '../../../shared/protocols/watch-protocol.ts'
import { callerName } from '../../access/caller.ts'
import { transfersOfName } from '../../access/gateway-names.ts'
import type { GatewayStatus } from '../../ports.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import { pathName, type Call, type FastCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { reachable, readReport, reporting } from './gateway-report.ts'
import { Query } from '../bodies/query.ts'
import { seenByName } from '../definitions/shown.ts'
import { runOnLeader } from '../definitions/writes.ts'

/** Calls for the list of gateways. */
export const GATEWAY_CALLS: readonly Call[] = [
  { path: '/v1/gateways', methods: { get: { need: { right: 'read' }, handle: listGateways } } },
  {
    path: '/v1/gateways/{name}',
    methods: { delete: { need: { right: 'operate' }, handle: forgetGateway } },
  },
  {
    path: '/v1/gateways/{name}/confirm',
    methods: { post: { need: { right: 'operate' }, handle: confirmGateway } },
  },
]

/** The report of a gateway whose watch has no link. */
export const REPORT_CALL: FastCall = {
  path: '/v1/gateways/{name}/report',
  methods: { post: { need: reporting, handle: takeReport } },
}

function listGateways(api: ApiContext, request: Request, response: Response): void {
  new Query(request.url, []).finish()
  const { revision } = api.plane.state
  const sees = seenByName(api, request)
  const items = api.gateways.list().map(({ status, labels }) => ({
    ...gatewayItem(status, revision),
    quarantined: (status.report?.quarantined ?? []).filter(({ kind, name }) => sees(kind, name)),
    failing: (status.report?.failing ?? []).filter(({ upstream }) => {
      const [kind, name = ''] = upstream.split('/')
      return kind === 'Upstream' || kind === 'Api' ? sees(kind, name) : false
    }),
    alarms: alarmsOf(status, api.clock.now()).filter((alarm) => {
      const [prefix = '', name] = alarm.name.split('/')
      const kind = kindOf(prefix)
      return name === undefined || kind === null || sees(kind, name)
    }),
    labels,
  }))
  sendResponse(response, { status: 200, revision, body: { items } })
}

/** The alarms that a gateway has reported. Those of a disconnected one are out of date; being lost is its only alarm. */
function alarmsOf(
  { name, connected, gone, lastReportMs, report }: GatewayStatus,
  nowMs: number,
): readonly Alarm[] {
  if (connected) return report?.alarms ?? []
  if (gone !== undefined) return []
  const reason = `disconnected without stopping, and may still serve an old config. If it is gone: raftway gateways forget ${name}`
  return [{ name: 'connection', reason, since: new Date(nowMs - lastReportMs).toISOString() }]
}

/** Removes a gateway that is gone permanently, so that `--wait` no longer lists it, and frees its name for other tokens. */
async function forgetGateway(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  const { plane } = api
  const name = pathName(request)
  const releases = transfersOfName(plane.state.view('Token'), name, null)
  const status = releases.length === 0 ? namedGateway(api, request) : api.gateways.status(name)
  if (status?.connected === true) {
    const detail = `${name} is connected to ${status.node}: stop it first.`
    throw new RaftwayError('GATEWAY_CONNECTED', detail)
  }
  const release = async (): Promise<ResponseContent> => {
    const author = callerName(api.authenticator.admitted(request).caller)
    for (const write of releases) await plane.write({ ...write, author })
    return { status: 200, revision: plane.state.revision, body: { name } }
  }
  // The list alone needs no leader.
  const answer = await (releases.length === 0 ? release() : runOnLeader(api, request, release))
  if (answer.status < 300) {
    await plane.waitForRevision(answer.revision, api.bounds.catchUpMs)
    api.gateways.forget(name)
  }
  sendResponse(response, answer)
}

/** Lets a gateway that serves the config of another cluster switch to this one. Other gateways ignore it. */
async function confirmGateway(
  api: ApiContext,
  request: Request,
  response: Response,
): Promise<void> {
  const { name, connected } = namedGateway(api, request)
  if (!connected) {
    const detail = `${name} is not connected to any node: confirm it when it has reconnected.`
    throw new RaftwayError('GATEWAY_NOT_CONNECTED', detail)
  }
  await api.gateways.confirm(name)
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body: { name } })
}

/** Throws INVALID_REQUEST or GATEWAY_NOT_FOUND. */
function namedGateway(api: ApiContext, request: Request): GatewayStatus {
  new Query(request.url, []).finish()
  const name = pathName(request)
  const status = api.gateways.status(name)
  if (status === null) throw new RaftwayError('GATEWAY_NOT_FOUND', `No gateway ${name} is known.`)
  return status
}

async function takeReport(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const { gateway, report } = await readReport(api, request, gatewayReportSchema)
  api.gateways.report(gateway, reachable(report, request.socket.remoteAddress))
  response.statusCode = 204
  response.setHeader(FLEET_SIZE_HEADER, api.balance.fleetSize)
  response.end()
}

/**
 * Members about the served config are null until the gateway has reported. `behind` is in revisions, `lastReportMs` is
 * the age of the last report.
 */
function gatewayItem(status: GatewayStatus, revision: number): object {
  const { name, node, token = null, connected, gone, lastReportMs, report } = status
  const otherCluster = report?.otherCluster ?? null
  const isComparable = report !== null && gone === undefined && otherCluster === null
  return {
    name,
    node,
    token,
    connected,
    revision: report?.revision ?? null,
    hash: report?.hash ?? null,
    otherCluster,
    behind: isComparable ? Math.max(0, revision - report.revision) : null,
    lastReportMs,
    version: report?.version ?? null,
    workers: report?.workers ?? null,
    routes: report?.routes ?? null,
    source: report?.source ?? null,
    status: report?.status ?? null,
    http: report?.http ?? null,
  }
}
