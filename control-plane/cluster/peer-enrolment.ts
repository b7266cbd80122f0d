import { z } from 'zod'
import { RaftwayError } from '#shared/base/errors.ts'
import type { ControlPlane, PeerIdentity, PeerNote } from '../ports.ts'
import type { Credentials } from './credentials.ts'
import { enrolmentSchema, type EnrolmentResponse, type EnrolmentService } from './enrolment.ts'

export const ENROL_CALL_MS_MAX = 10_000

/** The request of a node without a certificate. The member responds with an EnrolmentResponse, or with the leader's address. */
const enrolCallSchema = z.strictObject({ token: z.string().max(1_024), request: enrolmentSchema })

export type Referral = { readonly leader: string }

export const referralSchema = z.object({ leader: z.string().min(1).max(300) })

/** Verifies a token. Returns its name and role, or a human-readable reason. */
export type VerifyToken = (
  text: string,
) => { readonly ok: true; readonly name: string; readonly role: string } | RefusedToken

type RefusedToken = { readonly ok: false; readonly reason: string }

/**
 * Handles the enrolment of a node that has a token but no certificate. Throws UNAUTHENTICATED, NO_LEADER, NOT_FORMED,
 * and the errors of `enrol`.
 */
export async function handleEnrolment(
  call: PeerNote,
  options: {
    readonly plane: ControlPlane
    readonly service: EnrolmentService
    readonly verify: VerifyToken
  },
): Promise<EnrolmentResponse | Referral> {
  const { plane, service, verify } = options
  if (call.type !== 'enrol') {
    throw new RaftwayError('PEER_REFUSED', 'a node without a certificate may only enrol')
  }
  const parsed = enrolCallSchema.safeParse(call.body)
  if (!parsed.success)
    throw new RaftwayError('INVALID_REQUEST', 'the enrolment request is not valid')
  if (plane.identity === null) {
    throw new RaftwayError('NOT_FORMED', `${plane.self.name} has not joined a cluster yet`)
  }
  if (!plane.isLeader) {
    const leader = plane.leader()
    if (leader !== null) return { leader: leader.peer }
    throw new RaftwayError('NO_LEADER', 'no leader is known: try again')
  }
  // A newly elected leader may not have applied the token yet.
  await plane.node.readBarrier(ENROL_CALL_MS_MAX)
  const { token, request } = parsed.data
  const verified = verify(token)
  if (!verified.ok)
    throw new RaftwayError('UNAUTHENTICATED', `the join token is refused: ${verified.reason}`)
  return service.enrol(request, { type: 'token', ...verified })
}

/** The call with which a member requests the authority's seed. */
export const AUTHORITY_CALL = 'authority'

/** The response to that call. */
export const authorityResponseSchema = z.object({ seed: z.string().length(43) })

/**
 * Sends the authority's seed to a member, so that it can issue certificates as leader. The caller must ensure that the connection uses
 * mutual TLS. Throws PEER_REFUSED if the sender is not a member (yet), and NOT_FORMED if this node has no seed.
 */
export function handOverAuthority(
  from: PeerIdentity,
  plane: ControlPlane,
  credentials: Credentials,
): z.infer<typeof authorityResponseSchema> {
  if (!plane.status().members.some(({ id }) => id === from.id)) {
    throw new RaftwayError(
      'PEER_REFUSED',
      `${from.name} is not a member known to ${plane.self.name}`,
    )
  }
  const { seed } = credentials
  if (seed === null)
    throw new RaftwayError('NOT_FORMED', `${plane.self.name} is also waiting for it`)
  return { seed: Buffer.from(seed).toString('base64url') }
}
