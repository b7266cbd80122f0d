import { splitKey } from '#shared/definitions/changes.ts'
import { GATEWAYS, type Gateway } from '#shared/api/gateways.ts'
import type { Alarm } from '#shared/base/alarms.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { callerName } from '../../access/caller.ts'
import { transfersOfName } from '../../access/gateway-names.ts'
import type { GatewayStatus } from '../../ports.ts'
import { sendResponse } from '../response.ts'
import { type Call, type IncomingCall, rawCall, runOnLeader, localCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { alarmsSeenBy, seenByName } from '../definitions/shown.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { GroupFeeds } from '../watch/group-feeds.ts'
import { TARGETS_CALL } from './targets.ts'
import { TEST_REQUEST_CALLS } from './test-requests.ts'
import { startOfInstance } from '#shared/protocols/link-protocol.ts'

/** Calls for the list of gateways. */
export const GATEWAY_CALLS: readonly Call[] = [
  localCall(GATEWAYS.listGateways, listGateways),
  TARGETS_CALL,
  ...TEST_REQUEST_CALLS,
  rawCall(GATEWAYS.forgetGateway, forgetGateway),
]

/** The known gateways, as the caller may see them. */
export function listGateways({ api, request }: Pick<IncomingCall, 'api' | 'request'>): {
  readonly items: readonly Gateway[]
} {
  const sees = seenByName(api, request)
  const items = api.gateways.list().map(({ status, labels }) => ({
    ...gatewayItem(status, api.hub.groups),
    quarantined: (status.report?.quarantined ?? []).filter(({ kind, name }) => sees(kind, name)),
    failing: (status.report?.failing ?? []).filter(({ upstream }) => {
      const { kind, name } = splitKey(upstream)
      return kind === 'Upstream' || kind === 'Api' ? sees(kind, name) : false
    }),
    pluginLoads: (status.report?.pluginLoads ?? []).filter((load) => sees('Api', load.api)),
    alarms: alarmsSeenBy(api, request, [
      ...listAlarms(status, api.clock.now()),
      ...listNameAlarms(api, status),
    ]),
    labels,
  }))
  return { items }
}

/** The alarms that a gateway has reported. Those of a disconnected one are out of date; being lost is its only alarm. */
function listAlarms(
  { name, connected, gone, lastReportMs, report }: GatewayStatus,
  nowMs: number,
): readonly Alarm[] {
  if (connected) return report?.alarms ?? []
  if (gone !== undefined) return []
  const reason = `disconnected without stopping, and may still serve an old config. If it is gone: raftway gateway forget ${name}`
  return [{ name: 'connection', reason, since: new Date(nowMs - lastReportMs).toISOString() }]
}

/** The alarm of a gateway that shares its name with another one that may serve requests. */
function listNameAlarms(
  { clock, gateways }: ApiContext,
  { gone, name, report }: GatewayStatus,
): readonly Alarm[] {
  const count = gone === undefined ? gateways.countNamesakes(name) : 0
  if (count < 2) return []
  const place = report?.http === undefined ? '' : `. This one is at ${report.http}`
  const reason = `${count} gateways have this name, so their records and their credentials cannot be told apart. Give each its own --name${place}`
  // The start of the newest process.
  const starts = gateways
    .named(name)
    .map((each) => startOfInstance(each.report?.instance) ?? clock.now())
  return [{ name: 'name', reason, since: new Date(Math.max(...starts)).toISOString() }]
}

/** Removes a gateway that is gone permanently, so that `--wait` no longer lists it, and frees its name for other tokens. */
async function forgetGateway(call: IncomingCall<typeof GATEWAYS.forgetGateway>): Promise<void> {
  const { api, request, response } = call
  const { plane } = api
  const { name } = call.params
  const namesakes = api.gateways.named(name)
  const connected = namesakes.find((status) => status.connected)
  // If another gateway still uses the name, its token keeps it.
  const releases = connected ? [] : transfersOfName(plane.state.view('Token'), name, null)
  if (releases.length === 0) namedGateway(api, name)
  if (connected !== undefined && namesakes.every((status) => status.connected)) {
    const detail = `${name} is connected to ${connected.node}: stop it first.`
    throw new RaftwayError('GATEWAY_CONNECTED', detail)
  }
  const release = async () => {
    const author = callerName(api.authenticator.admitted(request).caller)
    for (const write of releases) await plane.node.write({ ...write, author })
    return { name }
  }
  // The list alone needs no leader.
  const answer =
    releases.length === 0
      ? { status: 200, revision: plane.state.revision, body: { name } }
      : await runOnLeader(call, release)
  if (answer.status < 300) {
    await plane.node.waitForRevision(answer.revision, api.bounds.catchUpMs)
    api.gateways.forget(name)
  }
  sendResponse(response, answer)
}

/** The status of a gateway. Throws GATEWAY_NOT_FOUND. */
export function namedGateway(api: ApiContext, name: string): GatewayStatus {
  const [status] = api.gateways.named(name)
  if (status === undefined)
    throw new RaftwayError('GATEWAY_NOT_FOUND', `No gateway ${name} is known.`)
  return status
}

/**
 * Fields that describe the served config are null until the gateway has reported. `behind` counts the changes of its group, `lastReportMs` is the age
 * of the last report.
 */
function gatewayItem(status: GatewayStatus, groups: GroupFeeds) {
  const {
    name,
    node,
    group = DEFAULT_GROUP,
    token = null,
    connected,
    gone,
    lastReportMs,
    report,
  } = status
  const otherCluster = report?.otherCluster ?? null
  const lacks = (revision: number): number =>
    groups.isCurrent(status, groups.revision) ? 0 : groups.changesAfter(group, revision)
  const isComparable = report !== null && gone === undefined && otherCluster === null
  return {
    name,
    installation: status.installation ?? null,
    group,
    node,
    token,
    connected,
    revision: report?.revision ?? null,
    hash: report?.hash ?? null,
    otherCluster,
    behind: isComparable ? lacks(report.revision) : null,
    lastReportMs,
    ...(report?.plugins && { plugins: report.plugins }),
    version: report?.version ?? null,
    workers: report?.workers ?? null,
    routes: report?.routes ?? null,
    source: report?.source ?? null,
    status: report?.status ?? null,
    http: report?.http ?? null,
  }
}
