import { GATEWAYS } from '#shared/api/gateways.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { FLEET_SIZE_HEADER } from '#shared/protocols/watch-format.ts'
import type { Caller } from '../../access/caller.ts'
import { useOfBearer } from '../../access/gateway-names.ts'
import { useOfToken } from '../../access/token-uses.ts'
import { parseTokenSpec } from '../../access/verify-token.ts'
import type { ControlPlane } from '../../ports.ts'
import type { ApiContext } from '../context.ts'
import { type Call, readInput, leaderCall, localCall, rawCall, resolveSender } from '../calls.ts'
import { countBatch } from './usage-relay.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import type { UsageReport } from '#shared/protocols/usage-protocol.ts'
import { ownerOf } from '../../fleet/gateway-gate.ts'
import type { Sender } from '../../fleet/rate-budget.ts'

const NO_BODY = Buffer.alloc(0)

/** The calls that gateways make, directly or through another node. */
export const REPORT_CALLS: readonly Call[] = [
  localCall(GATEWAYS.reportGateway, ({ api, request, response, params }, report) => {
    recordReport(
      api,
      resolveSender(api, request, params.name),
      reachable(report, request.socket.remoteAddress),
    )
    response.setHeader(FLEET_SIZE_HEADER, api.balance.fleetSize)
  }),
  rawCall(GATEWAYS.reportUsage, async (call) => {
    const { api, request, response, params } = call
    const sender = resolveSender(api, request, params.name)
    sendResponse(response, await countUsage(api, sender, await readInput(call)))
  }),
  leaderCall(GATEWAYS.relayUsage, ({ api }, { reports }) => countBatch(api.plane, reports)),
  localCall(GATEWAYS.exchangeCounters, ({ api, request, params }, { counts }) =>
    api.counts.exchange(resolveSender(api, request, params.name), counts),
  ),
  leaderCall(GATEWAYS.enrolGateway, async ({ api, request, params }) => {
    await enrolHere(api.plane, api.authenticator.admitted(request).caller, params.name)
    return { gateway: params.name }
  }),
]

/** Records what the gate accepts of a gateway's report, and returns that. */
export function recordReport(
  api: ApiContext,
  sender: Sender,
  report: GatewayReport,
): GatewayReport {
  const checked = api.gate.checkReport(sender, report)
  api.gateways.report(sender.name, checked, sender)
  return checked
}

/** Counts what the gate accepts of a usage report, and returns the totals. Rejects like `GatewayGate.checkUsage` and `UsageRelay.count`. */
export async function countUsage(
  api: ApiContext,
  sender: Sender,
  report: UsageReport,
): Promise<ResponseContent> {
  return api.usage.count(await api.gate.checkUsage(sender, report), ownerOf(sender))
}

/** Fills in the address of a gateway that listens on all interfaces. */
export function reachable(report: GatewayReport, remote: string | undefined): GatewayReport {
  const port = /^(?:0\.0\.0\.0|\[::\])(:\d+)$/.exec(report.http ?? '')?.[1]
  if (port === undefined || remote === undefined) return report
  const host = remote.replace(/^::ffff:/, '')
  return { ...report, http: (host.includes(':') ? `[${host}]` : host) + port }
}

/**
 * Asks the leader to record that a gateway uses the caller's token. Resolves when this node has applied the result.
 * Rejects with NO_LEADER or TIMEOUT.
 */
export async function enrolBearer(
  api: Pick<ApiContext, 'plane' | 'forwarder' | 'bounds'>,
  caller: Caller,
  gateway: string,
): Promise<void> {
  const { plane, forwarder, bounds } = api
  const { status, revision } = await forwarder.carryOut({
    method: 'POST',
    target: `/v1/gateways/${encodeURIComponent(gateway)}/enrolment`,
    headers: {},
    body: NO_BODY,
    isForwarded: false,
    caller,
    isRepeatable: true,
    async local() {
      await enrolHere(plane, caller, gateway)
      return { status: 200, revision: plane.state.revision, body: { gateway } }
    },
  })
  await plane.node.waitForRevision(revision, bounds.catchUpMs)
  // The caller checks again whether the token is now bound to this gateway.
  if (status < 300 || status === 403) return
  const detail = `The leader could not record the first use of a token by ${gateway}: it responded with ${status}.`
  throw new RaftwayError('NO_LEADER', detail)
}

async function enrolHere(
  plane: Pick<ControlPlane, 'state' | 'node'>,
  { via, name, role }: Caller,
  gateway: string,
): Promise<void> {
  // Other callers are bound to their names by a certificate or their role.
  if (via === 'token' && role === 'gateway') {
    const token = parseTokenSpec(plane.state.get('Token', name))
    if (token === undefined) throw new RaftwayError('FORBIDDEN', 'the token no longer exists')
    await plane.node.write(useOfToken(name, useOfBearer(gateway, token)))
  }
}
