import { createHmac } from 'node:crypto'
import type { RequiredRight } from '#shared/api/contract.ts'
import type { TokenMark } from '#shared/callers/certificate.ts'
import { isRaftwayError, RaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import { HOST_CHARS_MAX } from '#shared/base/bounds.ts'
import { Attempts } from '../access/attempts.ts'
import {
  CALLER_HEADER,
  decodeCaller,
  callerName,
  localCaller,
  type Caller,
} from '../access/caller.ts'
import {
  claimGatewayName,
  enrolledNames,
  nameTaken,
  type GatewayClaim,
  groupOfCall,
  refusalOfGroup,
} from '../access/gateway-names.ts'
import { missingRight } from '../access/rights.ts'
import {
  findTokenHolder,
  parseRevocationSpec,
  stillHolds,
  parseTokenSpec,
  verifyToken,
  type AccessView,
  type TokenHolder,
  type TokenRefusal,
} from '../access/verify-token.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane, AppliedChange } from '../ports.ts'
import type { RequestHead } from './request-head.ts'
import { PageGuard, type PageGuardOptions } from './page-guard.ts'
import { FORWARDED_HEADER } from './cluster/forward.ts'
import { TOKEN_CATCH_UP_MS_MAX, memberVouching, type Peer } from './cluster/vouching.ts'
import { ALL_GROUPS } from '#shared/base/groups.ts'

/** How often open streams are checked for expired tokens. */
const STREAM_EXPIRY_CHECK_MS = 250

/**
 * Authenticates a request by a kind of credential that the core does not know. Returns null if the request has none, and throws a
 * RaftwayError if it is invalid. The authenticator then checks the caller's permissions.
 */
type AuthenticationScheme = (request: RequestHead) => AdmittedCaller | null

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: tried for requests without an Authorization header, before their client certificate. */
    authenticationScheme: AuthenticationScheme
  }
}

/** Options for authentication. */
export type AccessOptions = PageGuardOptions & {
  /** Whether callers without a token are local admins. Never applies to web pages of other origins. */
  readonly isOpen: boolean
  readonly hasOpenMetrics: boolean
  /** The holder of the connection's client certificate; null without one. */
  readonly peerOf: (request: RequestHead) => Peer | null
  /** Nodes use client certificates. Then only a certificate proves that a call comes from a node. */
  readonly isMutual?: boolean
  /** With TLS: returns the authority's seed, or null while this node lacks it. */
  readonly seedOf?: () => Uint8Array | null
  /** Returns the further kinds of credentials that the API accepts. */
  readonly schemes?: () => readonly AuthenticationScheme[]
  /** Records that a gateway with this name uses the caller's token. Resolves when this node has applied it. */
  readonly enrolBearer?: (caller: Caller, gateway: string) => Promise<void>
  /** The token with which a listed gateway last connected; null if it is not listed. */
  readonly tokenOfGateway?: (gateway: string) => string | null
  /** The group that a listed gateway joined last. */
  readonly groupOfGateway?: (gateway: string) => string | undefined
}

/** Options for tests, and for nodes that only this machine can reach. */
export const OPEN_ACCESS: AccessOptions = {
  isOpen: true,
  isLoopback: true,
  hasOpenMetrics: true,
  peerOf: () => null,
}

/** An authenticated and authorised caller. */
export type AdmittedCaller = {
  readonly caller: Caller
  /** The node that forwarded the call and authenticated the caller; null for direct calls. */
  readonly vouchedBy: { readonly name: string; readonly address: string } | null
  /** The token with which the certificate's holder enrolled, if known. */
  readonly enrolledWith?: TokenMark | null
  /** When the caller's certificate expires, in milliseconds since 1970. */
  readonly validToMs?: number
  /** Returns why an open stream must end, or null. The property is null if nothing can end the stream. */
  readonly refusal: (() => string | null) | null
}

/**
 * The caller is stored in the request itself. A map of all requests would cost the garbage collector more than the
 * calls.
 */
const ADMITTED = Symbol('admitted')
type AdmittedRequest = RequestHead & { [ADMITTED]?: AdmittedCaller }

type Stream = {
  readonly refusal: () => string | null
  readonly end: (code: ErrorCode, reason: string) => void
}

const EVERYBODY: Omit<Caller, 'address'> = {
  via: 'local',
  name: 'anybody',
  role: 'node',
  kinds: [],
}

const NO_TOKEN =
  'The request has no token: provide one with --token, in RAFTWAY_TOKEN, or as Authorization: Bearer.'

/** Whether the caller was identified. Some calls need no identification. */
export function isIdentified({ caller }: AdmittedCaller): boolean {
  return caller.via !== EVERYBODY.via || caller.name !== EVERYBODY.name
}

/**
 * Authenticates and authorises every call of the API. A caller is identified by a forwarding node, a token, the scheme of
 * an extension, or a certificate. If the API is open, callers without any of these are admitted too.
 */
export class Authenticator {
  readonly #plane: ControlPlane
  readonly #clock: Clock
  readonly #options: AccessOptions
  readonly #attempts = new Attempts()
  readonly #streams = new Set<Stream>()
  readonly #stops: (() => void)[]
  /** Names of revoked tokens; null after a change of the revocations. */
  #revoked: ReadonlySet<string> | null = null
  /** Tokens by the gateway names that they hold; null after a change of tokens or revocations. */
  #enrolled: ReadonlyMap<string, string> | null = null
  readonly #view: AccessView
  readonly #pages: PageGuard

  constructor(plane: ControlPlane, clock: Clock, options: AccessOptions) {
    this.#plane = plane
    this.#clock = clock
    this.#options = options
    this.#pages = new PageGuard(options)
    this.#view = {
      token: (name) => parseTokenSpec(plane.state.get('Token', name)),
      isRevoked: (token) => this.#revokedTokens().has(token),
      get bootstrapHash() {
        return plane.state.access?.bootstrapHash ?? null
      },
    }
    this.#stops = [
      plane.onApplied((change) => this.#onApplied(change)),
      plane.onReset(() => this.#onAccessChanged()),
      clock.every(STREAM_EXPIRY_CHECK_MS, () => this.#endStreams()),
    ]
  }

  /**
   * Admits a call, or throws UNAUTHENTICATED, FORBIDDEN, TOKEN_USED_UP, TOO_MANY_ATTEMPTS or NOT_LEADER. Returns a
   * promise only for an unknown token, which another node may have created a moment ago, and for a gateway's first call
   * with a token.
   */
  admit(request: RequestHead, need: RequiredRight): AdmittedCaller | Promise<AdmittedCaller> {
    const vouched = request.headers[CALLER_HEADER]
    if (vouched !== undefined) {
      const admitted = this.#vouchedFor(request, String(vouched))
      if (!(admitted instanceof Promise)) return this.#allow(request, need, admitted)
      return admitted.then((found) => this.#allow(request, need, found))
    }
    const isForAll = need === 'open' || (this.#options.hasOpenMetrics && need.right === 'metrics')
    if (need === 'open' || (isForAll && this.#pages.explainTokenRequirement(request) === null)) {
      const caller = { ...EVERYBODY, address: resolveClientAddress(request) }
      return this.#note(request, { caller, vouchedBy: null, refusal: null })
    }
    const { authorization } = request.headers
    if (authorization !== undefined)
      return this.#byToken(request, need, parseBearerToken(authorization))
    // An open API needs no credential, and a leftover one must not lock a user out.
    for (const authenticate of this.#options.isOpen ? [] : (this.#options.schemes?.() ?? [])) {
      const admitted = authenticate(request)
      if (admitted !== null) return this.#allow(request, need, admitted)
    }
    return this.#allow(request, need, this.#byConnection(request, isForAll))
  }

  /** Admits the holder of a token, like a call with this token. Throws like `admit`. */
  admitToken(request: RequestHead, token: string): AdmittedCaller | Promise<AdmittedCaller> {
    return this.#byToken(request, { right: 'discover' }, token)
  }

  /** Whether callers need no credentials. */
  get isOpen(): boolean {
    return this.#options.isOpen
  }

  /** The hash of the token with this name, or null. A credential that stands for a token must end when it changes. */
  findTokenHash(name: string): string | null {
    return findTokenHolder(this.#view, name)?.hash ?? null
  }

  /**
   * Authenticates a request whose credential stands for the token `name`, if `isSameToken` accepts its hash. Throws UNAUTHENTICATED
   * if the token is unknown, revoked or expired.
   */
  authenticateAsToken(
    request: RequestHead,
    name: string,
    isSameToken: (hash: string) => boolean,
  ): AdmittedCaller {
    const holder = findTokenHolder(this.#view, name)
    if (holder === null || !isSameToken(holder.hash))
      throw new RaftwayError('UNAUTHENTICATED', `${describeRefusal('unknown', null)}.`)
    const reason = stillHolds(this.#view, holder, this.#clock.now())
    if (reason !== null) throw this.#failed(request, reason)
    return this.#holding(request, holder)
  }

  /**
   * Why a gateway with this token may not have this name; null if it may. A name belongs to the token that first used
   * it. Tokens that admit any number of gateways do not record them, so for those the list of gateways decides.
   */
  refusalOfName(gateway: string, token: string | null): RaftwayError | null {
    this.#enrolled ??= enrolledNames(this.#plane.state.view('Token'), this.#view)
    const owner = this.#enrolled.get(gateway) ?? this.#options.tokenOfGateway?.(gateway) ?? null
    return owner === null || owner === token ? null : nameTaken(gateway, owner, this.#view)
  }

  /** The caller of an admitted call. */
  admitted(request: RequestHead): AdmittedCaller {
    const admitted = this.admittedOrNull(request)
    if (admitted !== null) return admitted
    throw new RaftwayError('INTERNAL', 'The request was not authenticated.')
  }

  /** Like `admitted`, for calls that may have been refused. Null if the caller is unknown. */
  admittedOrNull(request: RequestHead): AdmittedCaller | null {
    const noted: AdmittedRequest = request
    return noted[ADMITTED] ?? null
  }

  /**
   * Ends an open stream with `end` when its caller would no longer be admitted. Returns a function that stops the
   * checks.
   */
  watchOver(request: RequestHead, end: Stream['end']): () => void {
    const { refusal } = this.admitted(request)
    if (refusal === null) return () => {}
    const stream = { refusal, end }
    this.#streams.add(stream)
    return () => this.#streams.delete(stream)
  }

  close(): void {
    for (const stop of this.#stops) stop()
    this.#streams.clear()
  }

  #allow(
    request: RequestHead,
    need: RequiredRight,
    admitted: AdmittedCaller,
  ): AdmittedCaller | Promise<AdmittedCaller> {
    // Must come first, so that the audit log can identify rejected callers.
    this.#note(request, admitted)
    const { caller, vouchedBy } = admitted
    const missing = missingRight(caller, need)
    if (missing !== null) {
      const extra = { missing: need === 'open' ? null : need }
      throw new RaftwayError('FORBIDDEN', `${callerName(caller)} may not do this: ${missing}.`, {
        extra,
      })
    }
    // For a forwarded call, the forwarding node has already checked the name.
    if (need === 'open' || vouchedBy !== null) return admitted
    if (need.gateway !== undefined)
      return this.#actingAs(need.gateway, request, this.#inGroup(request, need, admitted))
    // A gateway's token never shows more than one group, even without the name of a gateway.
    return need.right === 'watch' && caller.role === 'gateway'
      ? this.#inGroup(request, need, admitted)
      : admitted
  }

  /** Adds the group to the caller. Throws FORBIDDEN if its token does not allow that group. */
  #inGroup(
    request: RequestHead,
    need: Exclude<RequiredRight, 'open'>,
    admitted: AdmittedCaller,
  ): AdmittedCaller {
    const { caller, enrolledWith, refusal } = admitted
    const token = caller.via === 'token' ? caller.name : enrolledWith?.name
    const specOf = () => (token === undefined ? undefined : this.#view.token(token))
    const isLimited = caller.role === 'gateway'
    if (isLimited && token !== undefined && specOf() === undefined)
      throw new RaftwayError(
        'NOT_FORMED',
        `This node has not applied the token ${token} yet. Try again.`,
      )
    const allowed = () => (isLimited ? specOf()?.groups : [ALL_GROUPS])
    const last =
      need.gateway === undefined || need.group !== undefined
        ? undefined
        : this.#options.groupOfGateway?.(need.gateway)
    const group = groupOfCall(allowed(), { wanted: need.group, last })
    const refused = refusalOfGroup(allowed(), group)
    if (refused !== null)
      throw new RaftwayError('FORBIDDEN', `The gateway may not join this group: ${refused}.`)
    const ends = refusal && (() => refusal() ?? refusalOfGroup(allowed(), group))
    return this.#note(request, { ...admitted, caller: { ...caller, group }, refusal: ends })
  }

  #actingAs(
    gateway: string,
    request: RequestHead,
    admitted: AdmittedCaller,
  ): AdmittedCaller | Promise<AdmittedCaller> {
    const { caller, refusal } = admitted
    const token = caller.via === 'token' ? caller.name : (admitted.enrolledWith?.name ?? null)
    const claim = (): GatewayClaim => {
      const own = claimGatewayName(gateway, caller, this.#view.token(caller.name))
      if (own.refusal !== null || caller.role !== 'gateway') return own
      const taken = this.refusalOfName(gateway, token)
      return taken === null ? own : { refusal: taken, isNew: false }
    }
    const letIn = (): AdmittedCaller => {
      const refused = claim().refusal
      if (refused !== null) throw refused
      if (refusal === null) return admitted
      const ends = () => refusal() ?? claim().refusal?.message ?? null
      return this.#note(request, { ...admitted, refusal: ends })
    }
    const { enrolBearer } = this.#options
    if (enrolBearer === undefined || !claim().isNew) return letIn()
    return enrolBearer(caller, gateway).then(() => {
      if (!claim().isNew) return letIn()
      // The leader refused because of another gateway's first use, which this node has not applied yet.
      const detail = `another gateway has just used the token ${caller.name}: give ${gateway} a token of its own`
      throw new RaftwayError('TOKEN_USED_UP', detail)
    })
  }

  #note(request: RequestHead, admitted: AdmittedCaller): AdmittedCaller {
    const noted: AdmittedRequest = request
    noted[ADMITTED] = admitted
    return admitted
  }

  #byToken(
    request: RequestHead,
    need: RequiredRight,
    text: string | null,
  ): AdmittedCaller | Promise<AdmittedCaller> {
    if (text === null) throw this.#failed(request, 'malformed')
    if (this.#plane.identity === null) {
      throw new RaftwayError(
        'NOT_FORMED',
        'This node has not joined a cluster yet, so it cannot verify tokens.',
      )
    }
    const verified = verifyToken(this.#view, text, this.#clock.now(), null)
    if (verified.ok) return this.#allow(request, need, this.#holding(request, verified.holder))
    if (verified.reason !== 'unknown' || this.#waitMs(request) > 0)
      throw this.#failed(request, verified.reason)
    return this.#byTokenOnceCaughtUp(request, need, text)
  }

  /** Another node may have created the token. Waiting for its definition costs as much as a read. */
  async #byTokenOnceCaughtUp(
    request: RequestHead,
    need: RequiredRight,
    text: string,
  ): Promise<AdmittedCaller> {
    try {
      await this.#plane.node.readBarrier(TOKEN_CATCH_UP_MS_MAX)
    } catch (error) {
      if (!isRaftwayError(error)) throw error
      // Without a leader, only this node's local data is available.
    }
    const verified = verifyToken(this.#view, text, this.#clock.now(), null)
    if (!verified.ok) throw this.#failed(request, verified.reason)
    return this.#allow(request, need, this.#holding(request, verified.holder))
  }

  #holding(request: RequestHead, holder: TokenHolder): AdmittedCaller {
    const { name, role, kinds, team } = holder
    const address = resolveClientAddress(request)
    return {
      caller: {
        via: 'token',
        name,
        role,
        kinds: kinds === null ? null : [...kinds],
        team,
        ...(role === 'gateway' && this.#certified(request)),
        address,
      },
      vouchedBy: null,
      refusal: () => {
        const reason = stillHolds(this.#view, holder, this.#clock.now())
        return reason === null ? null : describeRefusal(reason, holder.name)
      },
    }
  }

  #certified(request: RequestHead): Pick<Caller, 'certified'> {
    try {
      const { role, name = '', token } = this.#options.peerOf(request) ?? {}
      return role === 'gateway' && token ? { certified: { name, token: token.name } } : {}
    } catch (error) {
      if (!isRaftwayError(error)) throw error
      return {} // The certificate is no longer valid, but the token is.
    }
  }

  /** A key of 256 bits that all nodes share. With TLS, no gateway or backup has it. Throws NOT_FORMED. */
  keyFor(purpose: string): Uint8Array {
    const { state, identity } = this.#plane
    const withoutTls = state.access?.clusterSecret ?? identity?.clusterId
    const secret = (this.#options.seedOf === undefined && withoutTls) || this.signingSecret()
    return createHmac('sha256', secret).update(`key for ${purpose}`).digest()
  }

  /** Like `keyFor`, but a restored cluster has the same key if its nodes have the same authority. Null until this node has joined. */
  lastingKeyFor(purpose: string): Uint8Array | null {
    const { seedOf } = this.#options
    const secret = seedOf === undefined ? this.#plane.state.access?.clusterSecret : seedOf()
    return secret
      ? createHmac('sha256', secret).update(`lasting key for ${purpose}`).digest()
      : null
  }

  /**
   * The secret from which nodes with TLS derive their keys. No backup contains the authority's seed, and a restored cluster has a new
   * id. Throws NOT_FORMED.
   */
  signingSecret(): string {
    const { identity } = this.#plane
    const seed = this.#options.seedOf?.() ?? null
    if (identity === null || seed === null)
      throw new RaftwayError('NOT_FORMED', 'This node is still joining its cluster. Try again.')
    return createHmac('sha256', seed).update(`raftway-session\n${identity.clusterId}`).digest('hex')
  }

  /** `isForAll`: the call needs no token, even if others do. */
  #byConnection(request: RequestHead, isForAll: boolean): AdmittedCaller {
    const address = resolveClientAddress(request)
    const peer = this.#options.peerOf(request)
    if (peer !== null && !peer.isRevoked()) {
      const { role, name } = peer
      return {
        caller: {
          via: 'certificate',
          name,
          role,
          kinds: null,
          address,
          ...(peer.token && { token: peer.token.name }),
        },
        vouchedBy: null,
        enrolledWith: peer.token,
        validToMs: peer.validToMs,
        refusal: () => (peer.isRevoked() ? `the certificate of ${name} was revoked` : null),
      }
    }
    const isOpen = isForAll || this.#options.isOpen
    const reason = isOpen ? this.#pages.explainTokenRequirement(request) : NO_TOKEN
    if (reason !== null) throw new RaftwayError('UNAUTHENTICATED', reason)
    return { caller: localCaller(address), vouchedBy: null, refusal: null }
  }

  #vouchedFor(request: RequestHead, header: string): AdmittedCaller | Promise<AdmittedCaller> {
    if (this.#options.isMutual !== true) {
      // Without TLS the API is open: every caller is an admin, and gains nothing by impersonating another.
      this.#byConnection(request, false)
      const name = String(request.headers[FORWARDED_HEADER] ?? '').slice(0, HOST_CHARS_MAX)
      return this.#admitForwarded(request, header, name)
    }
    const member = memberVouching(this.#plane, this.#options.peerOf(request))
    if (!(member instanceof Promise)) return this.#admitForwarded(request, header, member)
    return member.then((name) => this.#admitForwarded(request, header, name))
  }

  #admitForwarded(request: RequestHead, header: string, node: string): AdmittedCaller {
    const caller = decodeCaller(header)
    if (caller === null) throw this.#failed(request, 'malformed')
    // The forwarding node may not have applied a revocation yet.
    const token = caller.via === 'token' ? caller.name : caller.role === 'gateway' && caller.token
    return {
      caller,
      vouchedBy: { name: node, address: resolveClientAddress(request) },
      refusal: () =>
        token && this.#view.isRevoked(token) ? describeRefusal('revoked', token) : null,
    }
  }

  #failed(request: RequestHead, reason: TokenRefusal): RaftwayError {
    // The secret was correct, so this is not a guessing attempt.
    if (reason === 'expired' || reason === 'revoked')
      return new RaftwayError('UNAUTHENTICATED', `${describeRefusal(reason, null)}.`)
    const waitMs = this.#waitMs(request)
    this.#attempts.fail(resolveClientAddress(request), this.#clock.monotonic())
    if (waitMs > 0) {
      const detail = 'Too many failed attempts came from this address.'
      const extra = { retryAfterSeconds: Math.ceil(waitMs / 1_000) }
      return new RaftwayError('TOO_MANY_ATTEMPTS', detail, { extra })
    }
    return new RaftwayError('UNAUTHENTICATED', `${describeRefusal(reason, null)}.`)
  }

  #waitMs(request: RequestHead): number {
    return this.#attempts.waitMs(resolveClientAddress(request), this.#clock.monotonic())
  }

  #revokedTokens(): ReadonlySet<string> {
    this.#revoked ??= new Set(
      [...this.#plane.state.view('Revocation')].flatMap(
        (each) => parseRevocationSpec(each)?.token ?? [],
      ),
    )
    return this.#revoked
  }

  #onApplied({ changes }: AppliedChange): void {
    const isAboutAccess = changes.some((change) => {
      const { kind } = change.op === 'put' ? change.definition : change
      return kind === 'Token' || kind === 'Revocation'
    })
    if (isAboutAccess) this.#onAccessChanged()
  }

  #onAccessChanged(): void {
    this.#revoked = null
    this.#enrolled = null
    this.#endStreams()
  }

  #endStreams(): void {
    for (const stream of this.#streams) {
      const reason = stream.refusal()
      if (reason === null) continue
      this.#streams.delete(stream)
      stream.end('UNAUTHENTICATED', reason)
    }
  }
}

/** The client's address. An IPv4 address is returned in its usual form, even on a dual-stack socket. */
export function resolveClientAddress(request: Pick<RequestHead, 'socket'>): string {
  return (request.socket.remoteAddress ?? '').replace(/^::ffff:(?=[\d.]+$)/, '')
}

function parseBearerToken(authorization: string): string | null {
  return /^Bearer +([^\s,]+) *$/i.exec(authorization)?.[1] ?? null
}

/** The reason for refusing a token. Does not reveal which part of an unknown token was wrong. */
function describeRefusal(reason: TokenRefusal, name: string | null): string {
  const token = name === null ? 'The token' : `the token ${name}`
  switch (reason) {
    case 'revoked':
      return `${token} was revoked`
    case 'expired':
      return `${token} has expired`
    case 'role':
      return `the permissions of ${token} have changed`
    case 'malformed':
    case 'unknown':
      return `${token} is not known`
    default:
      return reason satisfies never
  }
}
