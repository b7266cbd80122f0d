import type { Request, Response } from 'express'
import { fingerprintOf } from '../../../shared/callers/certificate.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { transfersOfName } from '../../access/gateway-names.ts'
import type { Admitted } from '../authenticator.ts'
import { sendResponse, type ResponseContent } from '../response.ts'
import type { Call } from '../calls.ts'
import { withBody } from '../bodies/body.ts'
import { parseBody } from '../bodies/body-syntax.ts'
import type { ApiContext, CertificateService } from '../context.ts'
import { Query } from '../bodies/query.ts'
import { runOnLeader } from '../definitions/writes.ts'

/** The authority's certificate is public. Issuing a certificate needs a token or an older certificate. */
export const ENROLMENT_CALLS: readonly Call[] = [
  { path: '/v1/authority', methods: { get: { need: 'open', handle: getAuthority } } },
  {
    path: '/v1/enrolments',
    methods: { post: { need: { right: 'enrol' }, handle: postEnrolment } },
  },
]

function getAuthority(api: ApiContext, request: Request, response: Response): void {
  new Query(request.url, []).finish()
  const { authority } = certificateServiceOf(api)
  const body = { certificate: authority.toString(), fingerprint: fingerprintOf(authority.raw) }
  sendResponse(response, { status: 200, revision: api.plane.state.revision, body })
}

async function postEnrolment(api: ApiContext, request: Request, response: Response): Promise<void> {
  new Query(request.url, []).finish()
  const admitted = api.authenticator.admitted(request)
  const enrol = async (body: unknown): Promise<ResponseContent> => {
    const name = String((Object(body) as { readonly name?: unknown }).name)
    const isTransfer =
      admitted.caller.role === 'gateway' && checkName(api, admitted, name) === 'transfer'
    const enrolled = await certificateServiceOf(api).enrol(body, admitted)
    const transfers = isTransfer
      ? transfersOfName(api.plane.state.view('Token'), name, admitted.caller.name)
      : []
    for (const write of transfers)
      await api.plane.write({ ...write, author: `enrolment of ${name}` })
    return { status: 201, revision: api.plane.state.revision, body: enrolled }
  }
  // A renewal writes nothing, so it needs no leader.
  const isRenewal = admitted.caller.via === 'certificate'
  const answer = isRenewal
    ? await enrol(await withBody(api, request, ({ bytes, syntax }) => parseBody(bytes, syntax)))
    : await runOnLeader(api, request, enrol)
  sendResponse(response, answer)
}

/**
 * Throws FORBIDDEN if a gateway's name belongs to another token. The gateway itself may take its name to a new token: it
 * presents its certificate together with that token.
 */
function checkName(
  { authenticator }: ApiContext,
  { caller, enrolledWith }: Admitted,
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

function certificateServiceOf({ certificateService, plane }: ApiContext): CertificateService {
  if (certificateService !== null) return certificateService
  const detail = `${plane.self.name} runs without TLS and has no cluster authority.`
  throw new RaftwayError('UNKNOWN_CALL', detail)
}
