import type { Request, Response } from 'express'
import { RaftwayError } from '../../../shared/errors.ts'
import type { Caller } from '../../access/caller.ts'
import { useOfBearer } from '../../access/gateway-names.ts'
import { useOfToken } from '../../access/token-uses.ts'
import { tokenSpecOf } from '../../access/verify-token.ts'
import type { ControlPlane } from '../../ports.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { checkReporter, reporting } from './gateway-report.ts'
import { runOnLeader } from '../definitions/writes.ts'

const NO_BODY = Buffer.alloc(0)

/**
 * `POST /v1/gateways/{name}/enrolment`: binds a token to the name of a gateway without a certificate. Nodes make this
 * call when such a gateway connects to them.
 */
export const GATEWAY_ENROLMENT_CALLS: readonly Call[] = [
  {
    path: '/v1/gateways/{name}/enrolment',
    methods: { post: { need: reporting, handle: postEnrolment } },
  },
]

async function postEnrolment(api: ApiContext, request: Request, response: Response): Promise<void> {
  const gateway = checkReporter(request)
  const { caller } = api.authenticator.admitted(request)
  sendResponse(
    response,
    await runOnLeader(api, request, () => enrolHere(api.plane, caller, gateway)),
  )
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
    local: () => enrolHere(plane, caller, gateway),
  })
  await plane.waitForRevision(revision, bounds.catchUpMs)
  // The caller checks again whether the token is now bound to this gateway.
  if (status < 300 || status === 403) return
  const detail = `The leader could not record the first use of a token by ${gateway}: it answered ${status}.`
  throw new RaftwayError('NO_LEADER', detail)
}

async function enrolHere(
  plane: Pick<ControlPlane, 'state' | 'write'>,
  { via, name, role }: Caller,
  gateway: string,
): Promise<ResponseContent> {
  // Other callers are bound to their names by a certificate or their role.
  if (via === 'token' && role === 'gateway') {
    const token = tokenSpecOf(plane.state.get('Token', name))
    if (token === undefined) throw new RaftwayError('FORBIDDEN', 'the token is gone')
    await plane.write(useOfToken(name, useOfBearer(gateway, token)))
  }
  return { status: 200, revision: plane.state.revision, body: { gateway } }
}
