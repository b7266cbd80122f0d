import { CLUSTER } from '#shared/api/cluster.ts'
import { computeFingerprint } from '#shared/callers/certificate.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { transfersOfName } from '../../access/gateway-names.ts'
import type { AdmittedCaller } from '../authenticator.ts'
import { sendResponse } from '../response.ts'
import {
  type Call,
  type IncomingCall,
  readInput,
  runOnLeader,
  localCall,
  rawCall,
} from '../calls.ts'
import type { ApiContext, CertificateService } from '../context.ts'
import { isForwarded } from './forward.ts'
import { verifyCaller } from '../verify-caller.ts'

/** The authority's certificate is public. Issuing a certificate needs a token or an older certificate. */
export const ENROLMENT_CALLS: readonly Call[] = [
  localCall(CLUSTER.getAuthority, ({ api }) => {
    const { authority } = createCertificateService(api)
    return { certificate: authority.toString(), fingerprint: computeFingerprint(authority.raw) }
  }),
  rawCall(CLUSTER.enrol, async (call) => {
    const { api, request, response } = call
    const { caller, validToMs = 0 } = api.authenticator.admitted(request)
    const isOwnGateway = caller.role === 'gateway' && !isForwarded(request)
    const untilMs = isOwnGateway ? await verifyCaller(api, request, 'issue') : null
    // A renewal writes nothing, so it is not forwarded.
    if (caller.via !== 'certificate' && untilMs === null)
      return sendResponse(response, await runOnLeader(call, enrol))
    // Certificates expire at whole seconds.
    if (untilMs !== null && untilMs < validToMs + 1_000) {
      const detail = `Only a leader can extend the certificate of ${caller.name}, and ${api.plane.self.name} has none (--leaderless-grace).`
      throw new RaftwayError('NO_LEADER', detail)
    }
    const body = await enrol(call, await readInput(call), untilMs)
    sendResponse(response, { status: 201, revision: api.plane.state.revision, body })
  }),
]

async function enrol(
  { api, request }: IncomingCall,
  body: unknown,
  leaderlessUntilMs: number | null = null,
) {
  const admitted = api.authenticator.admitted(request)
  const name = String((Object(body) as { readonly name?: unknown }).name)
  const isTransfer =
    admitted.caller.role === 'gateway' && checkName(api, admitted, name) === 'transfer'
  if (isTransfer && leaderlessUntilMs !== null) {
    const detail = `Only a leader can move the name ${name} to another token, and ${api.plane.self.name} has none.`
    throw new RaftwayError('NO_LEADER', detail)
  }
  const enrolled = await createCertificateService(api).enrol(body, admitted, leaderlessUntilMs)
  const transfers = isTransfer
    ? transfersOfName(api.plane.state.view('Token'), name, admitted.caller.name)
    : []
  for (const write of transfers)
    await api.plane.node.write({ ...write, author: `enrolment of ${name}` })
  return enrolled
}

/**
 * Throws FORBIDDEN if a gateway's name belongs to another token. The gateway itself may move its name to a new token by presenting its
 * certificate together with that token.
 */
function checkName(
  { authenticator }: ApiContext,
  { caller, enrolledWith }: AdmittedCaller,
  name: string,
): 'own' | 'transfer' {
  const token = caller.via === 'token' ? caller.name : (enrolledWith?.name ?? null)
  const taken = authenticator.refusalOfName(name, token)
  if (taken === null) return 'own'
  const { certified } = caller
  if (certified?.name === name && authenticator.refusalOfName(name, certified.token) === null)
    return 'transfer'
  throw taken
}

function createCertificateService({ certificateService, plane }: ApiContext): CertificateService {
  if (certificateService !== null) return certificateService
  const detail = `${plane.self.name} runs without TLS and has no cluster authority.`
  throw new RaftwayError('UNKNOWN_CALL', detail)
}
