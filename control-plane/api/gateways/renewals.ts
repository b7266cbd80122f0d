import type { Request, Response } from 'express'
import {
  renewalCallSchema,
  type RenewalCall,
  type RenewalState,
} from '../../../shared/protocols/renewal-protocol.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { runOnLeader } from '../definitions/writes.ts'
import { sendResponse } from '../response.ts'
import { checkReporter, parseReport, reporting } from './gateway-report.ts'

/** How long a new leader grants no renewal that the previous leader may have granted. */
const RENEWAL_HANDOVER_MS = 10_000

/**
 * `POST /v1/gateways/{name}/renewals`: the leader decides which worker in the fleet renews a login session, and passes the
 * encrypted result to the others. Nothing is written to the log or the disk.
 */
export const RENEWAL_CALLS: readonly Call[] = [
  { path: '/v1/gateways/{name}/renewals', methods: { post: { need: reporting, handle } } },
]

async function handle(api: ApiContext, request: Request, response: Response): Promise<void> {
  checkReporter(request)
  const content = await runOnLeader(api, request, async (body) => {
    const state = await decide(api, parseReport(renewalCallSchema, body))
    return { status: 200, revision: api.plane.state.revision, body: state }
  })
  sendResponse(response, content)
}

async function decide(api: ApiContext, call: RenewalCall): Promise<RenewalState> {
  const { clock, plane, renewals } = api
  if (call.type === 'claim' && renewals.find(call, clock.monotonic()) === null) {
    // A leader that was replaced without noticing must not grant anything.
    await plane.readBarrier(api.leaderWaitMs)
    const { ledForMs } = plane
    // The previous leader may have granted this renewal, and its table is lost.
    const isInDoubt = ledForMs < Math.min(call.dueForMs, RENEWAL_HANDOVER_MS)
    if (isInDoubt || !plane.isLeader) return { type: 'unknown' }
  }
  return renewals.apply(call, clock.monotonic())
}
