import { createHash, type KeyObject } from 'node:crypto'
import { isIP } from 'node:net'
import { z } from 'zod'
import type { CertificateRole, TokenMark } from '#shared/callers/certificate.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { keyOfEnrolment, type EnrolmentRequest } from '#shared/protocols/enrolment.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { HOST_CHARS_MAX, NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import { isNamed, tokenUsesMax, type TokenUse } from '#shared/callers/token-uses.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane } from '../ports.ts'
import { refusalOfUse, useOfToken } from '../access/token-uses.ts'
import type { Credentials } from './credentials.ts'

/** Names and addresses in one certificate. */
const CERTIFICATE_HOSTS_MAX = 32

const hostSchema = z
  .string()
  .max(HOST_CHARS_MAX)
  .refine((host) => isIP(host) !== 0 || /^[a-z0-9_]([a-z0-9_.-]*[a-z0-9_])?$/i.test(host), {
    message: 'must be a host name or an address',
  })

const keySchema = z.string().regex(/^[A-Za-z0-9_-]{1,200}$/, 'must be base64url')

/** A request for a certificate, not verified yet. */
export const enrolmentSchema = z.strictObject({
  role: z.enum(['node', 'gateway']),
  name: z
    .string()
    .max(HOST_CHARS_MAX)
    .regex(/^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/, 'must be the name of a node or gateway'),
  nodeId: z.int().min(1).nullable(),
  hosts: z.array(hostSchema).max(CERTIFICATE_HOSTS_MAX),
  publicKey: keySchema,
  signature: keySchema,
})

/** The issued certificate and the authority's certificate in PEM. */
export const enrolmentResponseSchema = z.object({ certificate: z.string(), authority: z.string() })

export type EnrolmentResponse = z.infer<typeof enrolmentResponseSchema>

/** What authorises the request. The caller of `enrol` has verified it. */
export type EnrolmentRight =
  | { readonly type: 'token'; readonly name: string; readonly role: string }
  /** A valid certificate that its holder wants to renew. */
  | {
      readonly type: 'certificate'
      readonly role: string
      readonly name: string
      readonly enrolledWith: TokenMark | null
    }

export type EnrolmentOptions = {
  readonly plane: ControlPlane
  readonly credentials: Credentials
  readonly clock: Pick<Clock, 'now'>
  readonly reasonForHolder: (role: CertificateRole, name: string) => string | null
  readonly lifetimesMs: Readonly<Record<CertificateRole, number>>
  readonly logger: Logger
}

/**
 * Issues certificates to nodes and gateways. Runs on the leader, because token uses are counted in the replicated
 * state. A node without a leader accepts only tokens whose uses are not counted.
 */
export class EnrolmentService {
  readonly #options: EnrolmentOptions

  constructor(options: EnrolmentOptions) {
    this.#options = options
  }

  /**
   * Issues a certificate. A repeated request with the same key gets a new certificate, but the token counts one use.
   * Throws FORBIDDEN, TOKEN_USED_UP, INVALID_REQUEST, MEMBER_EXISTS, MEMBER_REMOVED, NOT_LEADER, and the errors of
   * `write`. With `leaderlessUntilMs` (milliseconds since 1970), nothing is written, and the certificate expires by then.
   */
  async enrol(
    request: EnrolmentRequest,
    right: EnrolmentRight,
    leaderlessUntilMs: number | null = null,
  ): Promise<EnrolmentResponse> {
    const { credentials, clock, lifetimesMs, logger, plane } = this.#options
    const publicKey = this.#check(request, right)
    const { role, name, nodeId, hosts } = request
    if (right.type === 'token' && leaderlessUntilMs !== null) this.#checkReusable(right.name, name)
    else if (right.type === 'token')
      await plane.node.write(useOfToken(right.name, { name, key: computeHash(request) }))
    const token = right.type === 'token' ? toTokenMark(plane, right.name) : right.enrolledWith
    // Only members have the cluster in their certificate. A node issues that certificate itself, after it has joined
    // and received the authority's seed.
    const clusterId = role === 'node' ? null : (plane.identity?.clusterId ?? null)
    const lifetimeMs = Math.min(lifetimesMs[role], (leaderlessUntilMs ?? Infinity) - clock.now())
    const grant = { role, name, nodeId, hosts, clusterId, token, publicKey, lifetimeMs }
    const certificate = await credentials.issue(grant)
    const validTo = certificate.validToDate.toISOString()
    const by = `${right.type} ${right.name}`
    const serial = certificate.serialNumber.toLowerCase()
    logger.info({ role, name, serial, validTo, by }, 'a certificate was issued')
    return {
      certificate: certificate.toString(),
      authority: credentials.authority.toString(),
    }
  }

  #check(request: EnrolmentRequest, right: EnrolmentRight): KeyObject {
    const { role, name, nodeId, hosts } = request
    if (right.role !== role) {
      throw new RaftwayError(
        'FORBIDDEN',
        `a ${right.type} with the role ${right.role} cannot enrol a ${role}`,
      )
    }
    if (right.type === 'certificate' && right.name !== name) {
      throw new RaftwayError(
        'FORBIDDEN',
        `the certificate of ${right.name} cannot become ${name}’s`,
      )
    }
    const reason = this.#options.reasonForHolder(role, name)
    if (reason !== null)
      throw new RaftwayError('FORBIDDEN', `${role} ${name} is revoked: ${reason}`)
    const isNode = role === 'node'
    const isWhole = isNode
      ? nodeId !== null && name.length <= NAME_CHARS_MAX
      : nodeId === null && hosts.length === 0
    const publicKey = keyOfEnrolment(request)
    if (!isWhole || publicKey === null) {
      throw new RaftwayError('INVALID_REQUEST', 'the enrolment is not signed by an Ed25519 key')
    }
    if (nodeId !== null) this.#checkMember({ name, nodeId, key: computeHash(request) })
    return publicKey
  }

  /**
   * Refuses the name or number of an existing member, and refuses removed members. Names and numbers are public. So a member whose
   * certificate has expired must authenticate with the key that it enrolled with.
   */
  #checkMember({ name, nodeId, key }: TokenUse & { readonly nodeId: number }): void {
    const { state } = this.#options.plane
    if (state.membershipOf(nodeId) === 'removed') {
      const detail = `${name} was removed from this cluster: to rejoin, start it with an empty data directory and a new token`
      throw new RaftwayError('MEMBER_REMOVED', detail)
    }
    const { members } = this.#options.plane.status()
    const member = members.find((one) => one.name === name || one.id === nodeId)
    if (member === undefined) return
    const isItself = member.name === name && member.id === nodeId
    if (isItself && hasEnrolled([...state.view('Token')], { name, key })) return
    const other = isItself ? ', and has another key' : ''
    const detail =
      `${member.name} (${member.id}) is already a member${other}: choose another name, or remove it first, ` +
      `raftway cluster remove ${member.name}, and start with an empty data directory`
    throw new RaftwayError('MEMBER_EXISTS', detail)
  }

  /** Throws NO_LEADER if the uses of the token must be counted, and FORBIDDEN if it does not allow the name. */
  #checkReusable(token: string, gateway: string): void {
    const { state, self } = this.#options.plane
    const found = findToken(state, token)
    if (!isNamed(found.spec, gateway)) throw refusalOfUse(found, gateway, 'other-name')
    if (tokenUsesMax(found.spec) === null) return
    const detail =
      `The token ${token} has a limit on uses, which only a leader can count, and ${self.name} has none. ` +
      'Wait for a leader, or use a token with --names and without --max-uses.'
    throw new RaftwayError('NO_LEADER', detail)
  }
}

function computeHash({ publicKey }: EnrolmentRequest): string {
  return createHash('sha256').update(publicKey).digest('hex')
}

/** Whether a node with this name and key has enrolled with one of the tokens. */
function hasEnrolled(tokens: readonly Definition[], { name, key }: TokenUse): boolean {
  return tokens.some(
    ({ kind, spec }) =>
      kind === 'Token' && spec.enrolled?.some((each) => each.name === name && each.key === key),
  )
}

/** The authorisation of an API caller. Throws FORBIDDEN if the caller has neither a token nor a certificate. */
export function resolveRight({ caller, enrolledWith = null }: Requester): EnrolmentRight {
  const { via, name, role } = caller
  if (via === 'token') return { type: via, name, role }
  if (via === 'certificate') return { type: via, name, role, enrolledWith }
  throw new RaftwayError('FORBIDDEN', 'enrolment requires a token or a certificate')
}

type Requester = {
  readonly caller: {
    readonly via: 'local' | 'token' | 'certificate'
    readonly name: string
    readonly role: string
  }
  readonly enrolledWith?: TokenMark | null
}

/** The reference to a token in a certificate. Throws FORBIDDEN. */
function toTokenMark(
  { identity, state }: Pick<ControlPlane, 'identity' | 'state'>,
  token: string,
): TokenMark {
  const { spec, revision } = findToken(state, token)
  return { name: token, hash: spec.hash, clusterId: identity?.clusterId ?? '', revision }
}

function findToken(
  state: ControlPlane['state'],
  name: string,
): Extract<Definition, { kind: 'Token' }> {
  const found = state.get('Token', name)
  if (found?.kind === 'Token') return found
  throw new RaftwayError('FORBIDDEN', 'the token no longer exists')
}
