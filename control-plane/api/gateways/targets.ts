import { splitKey } from '#shared/definitions/changes.ts'
import {
  GATEWAYS,
  type DiscoveryFailure,
  type FleetTarget,
  type TargetList,
} from '#shared/api/gateways.ts'
import { parseKind } from '#shared/definitions/kinds.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import { sliced } from '#shared/process/slices.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { worstFirst } from '#shared/protocols/target-standings.ts'
import { localCall, type IncomingCall } from '../calls.ts'
import { seenBy, seenByName } from '../definitions/shown.ts'

type ReportedTarget = NonNullable<GatewayReport['targets']>[number] & { readonly gateway: string }

/** `GET /v1/targets` */
export const TARGETS_CALL = localCall(GATEWAYS.listTargets, (call) =>
  listTargets(call, call.query.group),
)

/** Merges what the connected gateways report about their targets, optionally for one group only. */
export async function listTargets(
  { api, request }: Pick<IncomingCall, 'api' | 'request'>,
  onlyGroup?: string,
): Promise<TargetList> {
  const sees = seenByName(api, request)
  const byTarget = new Map<string, [ReportedTarget, ...ReportedTarget[]]>()
  const failures = new Map<string, Omit<DiscoveryFailure, 'gateways'> & { gateways: string[] }>()
  const incomplete: string[] = []
  for await (const { status } of sliced(api.gateways.list())) {
    const { connected, group = DEFAULT_GROUP, name: gateway, report } = status
    // The upstreams of another cluster only share their names with those of this one.
    if (!connected || report === null || report.otherCluster !== undefined) continue
    if (group !== (onlyGroup ?? group)) continue
    if (report.targetsOmitted !== undefined) incomplete.push(gateway)
    for (const failure of report.discoveryFailures ?? []) {
      const known = failures.get(failure.upstream) ?? { ...failure, gateways: [] }
      known.gateways.push(gateway)
      failures.set(failure.upstream, failure.since < known.since ? { ...known, ...failure } : known)
    }
    for (const target of report.targets ?? []) {
      const key = `${target.upstream} ${target.url}`
      const reports = byTarget.get(key)
      if (reports === undefined) byTarget.set(key, [{ ...target, gateway }])
      else reports.push({ ...target, gateway })
    }
  }
  const isVisible = ({ upstream }: { readonly upstream: string }): boolean => {
    const { kind: prefix, name } = splitKey(upstream)
    const kind = parseKind(prefix)
    return kind !== null && sees(kind, name)
  }
  const reported = [...byTarget]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, reports]) => merged(reports))
    .filter(isVisible)
  const items =
    api.services.find('replicaRegistry')?.mergeTargets(reported, seenBy(api, request), onlyGroup) ??
    reported
  const discoveryFailures = [...failures.values()]
    .filter(isVisible)
    .sort((a, b) => (a.upstream < b.upstream ? -1 : 1))
  return { items: items.sort(worstFirst), discoveryFailures, incomplete }
}

function merged(reports: [ReportedTarget, ...ReportedTarget[]]): FleetTarget {
  const [{ upstream, url, state }] = reports.sort(worstFirst)
  let lastFailure: FleetTarget['lastFailure'] = null
  for (const { gateway, lastFailure: own } of reports) {
    if (own !== undefined && own.time > (lastFailure?.time ?? '')) lastFailure = { ...own, gateway }
  }
  const [failingSince] = reports.flatMap((each) => each.failingSince ?? []).sort()
  const gateways = reports.map((each) => ({ name: each.gateway, state: each.state }))
  const backup = reports.every((each) => each.backup) || undefined
  const zone = reports.find((each) => each.zone !== undefined)?.zone
  return { upstream, url, backup, zone, state, gateways, failingSince, lastFailure }
}
