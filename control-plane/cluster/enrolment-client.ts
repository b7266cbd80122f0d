import { createPrivateKey, createPublicKey, generateKeyPairSync, randomBytes } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { computeFingerprint, validityFault } from '#shared/callers/certificate.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import { formatToken, parseToken, type TokenText } from '#shared/callers/token-text.ts'
import type { Lookup, Transport } from '../ports.ts'
import { AUTHORITY_SEED_BYTES, openAuthority } from './authority.ts'
import { Credentials, type CredentialsOptions, type Subject } from './credentials.ts'
import { enrolmentResponseSchema, type EnrolmentResponse } from './enrolment.ts'
import { MERGE_REMEDY } from './join-check.ts'
import { expandJoin } from './join-list.ts'
import { ENROL_CALL_MS_MAX, referralSchema } from './peer-enrolment.ts'
import { sleep } from '../base/clock.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** How long a new node looks for a member that enrols it before it exits. */
const ENROL_MS_MAX = 60_000
const ENROL_RETRY_MS = 500

/** Calls to nodes of one authority, made without a client certificate. */
type PinnedCalls = { readonly call: Transport['call']; close(): void }

export type EnrolmentClientOptions = {
  readonly credentialsOptions: CredentialsOptions
  readonly subject: Subject
  /** The token of `--join-token`, or null. */
  readonly token: TokenText | null
  /** Peer addresses. */
  readonly join: readonly string[]
  /** Resolves host names again in every round. */
  readonly lookup: Lookup | null
  /** The node does not belong to a cluster yet. */
  readonly isFresh: boolean
  /** Whether a node that is its cluster's only member may create an authority, if it has none. */
  readonly mayCreateAuthority: boolean
  /** Opens calls to nodes whose authority has this fingerprint. */
  readonly openCalls: (fingerprint: string) => PinnedCalls
}

/**
 * Opens or obtains the node's TLS credentials. Tries, in this order:
 *
 * 1. the certificate files on disk
 * 2. the authority that a founding token derives
 * 3. a certificate that a member issues for a join token
 * 4. a new authority, if the node founds a cluster alone
 *
 * Throws CERTIFICATE_MISSING with instructions if none applies. Throws PEER_REFUSED and others if no member issues a
 * certificate.
 */
export async function openCredentials(options: EnrolmentClientOptions): Promise<Credentials> {
  const { credentialsOptions, subject, token, join, isFresh } = options
  const { files } = credentialsOptions
  const isFounding = isFresh && token?.letter === 'f'
  const seed = await files.readSeed().catch((error: unknown) => {
    // A founder that was started with the wrong seal key derives the seed from its token again.
    if (isFounding && isRaftwayError(error, 'SEAL_KEY_MISSING')) return null
    throw error
  })
  if (seed !== null) {
    const authority = await openAuthority(seed)
    if (isFresh) assertSame(token, authority.fingerprint)
    return Credentials.own(authority, subject, credentialsOptions)
  }
  const known = readCertificate((await files.readAuthority()) ?? '')
  const pair = await files.readPair()
  if (known !== null && pair !== null && !isFounding) {
    const lent = Credentials.lent(known, pair, subject, credentialsOptions)
    if (lent !== null) return lent
  }
  if (known !== null) assertSame(token, computeFingerprint(known.raw))
  if (token?.letter === 'f') return foundWith(token, options)
  if (token !== null)
    return enrol(token, options).catch((error: unknown) => {
      if (isFresh || !isRaftwayError(error, 'PEER_REFUSED')) throw error
      throw new RaftwayError('PEER_REFUSED', `${error.message}. ${MERGE_REMEDY}`, { cause: error })
    })
  if (known !== null) {
    const detail = `the certificate of this node is no longer valid, or not valid for the name ${subject.name}: start it with a new token: ${HOW_TO_JOIN}`
    throw new RaftwayError('CERTIFICATE_MISSING', detail)
  }
  if (!isFresh && !options.mayCreateAuthority) {
    const detail = `this node belongs to a cluster without TLS, which --tls on and --auth on require: to enable it, create a founding token (${FOUNDING}), and start every node with --join-token and that same token`
    throw new RaftwayError('CERTIFICATE_MISSING', detail)
  }
  if (isFresh && join.length > 0) throw new RaftwayError('CERTIFICATE_MISSING', NO_TOKEN)
  return Credentials.own(
    await openAuthority(randomBytes(AUTHORITY_SEED_BYTES)),
    subject,
    credentialsOptions,
  )
}

/**
 * Parses the token of `--join-token`. Throws INVALID_REQUEST if it is not a token, and CERTIFICATE_MISSING if it is not
 * for nodes.
 */
export function readJoinToken(text: string | null): TokenText | null {
  if (text === null) return null
  const token = parseToken(text)
  if (token === null)
    throw new RaftwayError('INVALID_REQUEST', 'options: joinToken: is not a token')
  if (token.letter !== 't') return token
  const detail = 'that token is for API requests; a node needs a token with the role node'
  throw new RaftwayError('CERTIFICATE_MISSING', detail)
}

const FOUNDING = 'raftway token create --role node --founding'
const HOW_TO_JOIN = 'raftway token create --role node --ttl 1h'
const NO_TOKEN = [
  'to join others over TLS this node needs --join-token:',
  `to found a cluster with them, the same founding token on each (${FOUNDING});`,
  `to join an existing cluster, a token created in that cluster (${HOW_TO_JOIN});`,
  'or --insecure --auth off, if everyone in this network may read and change everything',
].join(' ')

/** Throws unless the token belongs to the authority in the data directory. */
function assertSame(token: TokenText | null, fingerprint: string): void {
  if (token === null || token.fingerprint === fingerprint) return
  const detail = `the data directory belongs to the cluster authority ${fingerprint}, but the token belongs to ${token.fingerprint}`
  throw new RaftwayError('CERTIFICATE_MISSING', detail)
}

async function foundWith(token: TokenText, options: EnrolmentClientOptions): Promise<Credentials> {
  const { subject, credentialsOptions } = options
  const authority = await openAuthority(Buffer.from(token.secret, 'base64url'))
  if (token.fingerprint !== authority.fingerprint) {
    throw new RaftwayError('CERTIFICATE_MISSING', 'the founding token is damaged: copy it again')
  }
  return Credentials.own(authority, subject, credentialsOptions)
}

/** Requests a certificate from each member in turn until one issues or refuses it, for at most ENROL_MS_MAX. */
async function enrol(token: TokenText, options: EnrolmentClientOptions): Promise<Credentials> {
  const { subject, credentialsOptions, join } = options
  if (token.fingerprint === '') {
    throw new RaftwayError(
      'CERTIFICATE_MISSING',
      'the token is from a cluster without TLS: start this node with --auth off --tls off, and without a token',
    )
  }
  if (join.length === 0) {
    throw new RaftwayError(
      'CERTIFICATE_MISSING',
      'a join token requires --join, with the members to contact',
    )
  }
  const { clock, files, logger } = credentialsOptions
  const key = await enrolmentKey(files)
  const { name, nodeId, hosts } = subject
  const publicKey = createPublicKey(key)
  const request = signEnrolment(
    { role: 'node', name, nodeId, hosts },
    { publicKey, privateKey: key },
  )
  const body = { token: formatToken(token), request }
  const calls = options.openCalls(token.fingerprint)
  const deadlineMs = clock.monotonic() + ENROL_MS_MAX
  try {
    for (;;) {
      const { peers, failed } = await expandJoin(join, options.lookup)
      const places = [...peers.values()].flat()
      const outcome =
        places.length > 0
          ? ifValid(await requestFromMembers(calls, places, body), clock.now())
          : noMemberError(failed)
      if (!(outcome instanceof RaftwayError)) {
        return await keep(outcome, key.export({ type: 'pkcs8', format: 'pem' }), options)
      }
      if (clock.monotonic() > deadlineMs) throw outcome
      logger.info({ join, reason: outcome.message }, 'no member has issued a certificate yet')
      await sleep(clock, ENROL_RETRY_MS)
    }
  } finally {
    calls.close()
  }
}

/** A member with a wrong clock issues a certificate that is not valid now. Another request may get a better one. */
function ifValid(
  outcome: EnrolmentResponse | RaftwayError,
  nowMs: number,
): EnrolmentResponse | RaftwayError {
  const certificate = outcome instanceof RaftwayError ? null : readCertificate(outcome.certificate)
  const fault = certificate === null ? null : validityFault(certificate, nowMs)
  if (fault === null) return outcome
  const detail = `this node was enrolled, but ${fault}: compare its clock with that of the leader`
  return new RaftwayError('PEER_REFUSED', detail)
}

function noMemberError(failed: ReadonlyMap<string, string>): RaftwayError {
  const reasons = [...failed].map(([entry, reason]) => `${entry}: ${reason}`)
  return new RaftwayError('PEER_UNREACHABLE', reasons.join('; '))
}

/** Returns the first certificate, or the last error if no member issued one. Throws if a refusal is final. */
async function requestFromMembers(
  { call }: PinnedCalls,
  join: readonly string[],
  body: unknown,
): Promise<EnrolmentResponse | RaftwayError> {
  let last = new RaftwayError('PEER_UNREACHABLE', 'no member was contacted')
  let isHopeless = true
  const requested = [...join]
  // A follower returns the leader's address. Each member is queried once per round.
  for (let i = 0; i < requested.length && i < 2 * join.length; i++) {
    try {
      const response = await call(requested[i] ?? '', { type: 'enrol', body }, ENROL_CALL_MS_MAX)
      const referral = referralSchema.safeParse(response.body)
      if (!referral.success) return enrolmentResponseSchema.parse(response.body)
      if (!requested.includes(referral.data.leader)) requested.push(referral.data.leader)
    } catch (error) {
      if (!isRaftwayError(error)) throw error
      if (isFinal(error)) throw error
      isHopeless &&= error.code === 'PEER_REFUSED'
      last = error
    }
  }
  // Every member refused this node: it belongs to another cluster, or to one without TLS. Another round would not help.
  if (isHopeless) throw last
  return last
}

function isFinal(error: RaftwayError): boolean {
  return isRaftwayError(
    error,
    'UNAUTHENTICATED',
    'FORBIDDEN',
    'TOKEN_USED_UP',
    'MEMBER_EXISTS',
    'MEMBER_REMOVED',
    'INVALID_REQUEST',
  )
}

/** Stores the key before the first request. If the response is lost, the node retries with the same key, and the token counts one use. */
async function enrolmentKey(files: CredentialsOptions['files']): Promise<KeyObject> {
  const kept = await files.readPair()
  try {
    if (kept !== null) return createPrivateKey(kept.key)
  } catch {
    // Damaged. No usable certificate exists for this key, so a new one is safe.
  }
  const { privateKey } = generateKeyPairSync('ed25519')
  await files.writePair({ key: privateKey.export({ type: 'pkcs8', format: 'pem' }), cert: '' })
  return privateKey
}

async function keep(
  { certificate, authority }: EnrolmentResponse,
  key: string,
  { subject, credentialsOptions, token }: EnrolmentClientOptions,
): Promise<Credentials> {
  const parsed = readCertificate(authority)
  // The connection verified the member. The certificate that it returned must come from the same authority.
  if (parsed === null || computeFingerprint(parsed.raw) !== token?.fingerprint) {
    throw new RaftwayError('PEER_REFUSED', 'a member responded with another cluster authority')
  }
  const pair = { key, cert: certificate }
  const credentials = Credentials.lent(parsed, pair, subject, credentialsOptions)
  if (credentials === null) {
    throw new RaftwayError(
      'PEER_REFUSED',
      'a member issued a certificate that is not for this node',
    )
  }
  await credentialsOptions.files.writePair(pair)
  await credentialsOptions.files.writeAuthority(parsed.toString())
  credentialsOptions.logger.info(
    { fingerprint: token.fingerprint },
    'enrolled: this node has a certificate',
  )
  return credentials
}
