import type { CertificateService } from '../api/context.ts'
import { hostname } from 'node:os'
import type { Alarms } from '#shared/base/alarms.ts'
import { check } from '#shared/definitions/issues.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { RevocationList } from '../access/revocations.ts'
import { createAccessView, verifyToken } from '../access/verify-token.ts'
import { GivenPair } from '../api/bodies/given-pair.ts'
import type { ApiTls } from '../api/tls.ts'
import type { Clock } from '../base/clock.ts'
import { seekAuthority } from '../cluster/authority-seeker.ts'
import { openBrowserPair } from '../cluster/browser-certificate.ts'
import { CredentialFiles, type KeyPair } from '../cluster/credential-files.ts'
import { seedSeal } from '../cluster/seed-seal.ts'
import type { Credentials, Subject } from '../cluster/credentials.ts'
import { EnrolmentService, enrolmentSchema, resolveRight } from '../cluster/enrolment.ts'
import { openCredentials, readJoinToken } from '../cluster/enrolment-client.ts'
import {
  handleEnrolment,
  AUTHORITY_CALL,
  handOverAuthority,
  type VerifyToken,
} from '../cluster/peer-enrolment.ts'
import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import { servesPlainHttp, type CheckedServerOptions } from '../options.ts'
import type {
  ControlPlane,
  Identity,
  NodeAddress,
  PeerHandler,
  PeerNote,
  Revocations,
  Transport,
  Lookup,
} from '../ports.ts'
import type { LinkPort } from '../transport/links.ts'
import { openPinnedCalls } from '../transport/call-client.ts'
import { tlsLinks } from '../transport/tls-links.ts'

const GATEWAY_CERTIFICATE_LIFETIME_MS_DEFAULT = 24 * 3_600_000

export type NodeTlsContext = {
  readonly options: CheckedServerOptions
  readonly plane: ControlPlane
  readonly self: NodeAddress
  /** Null while the node is in no cluster. */
  readonly identity: Identity | null
  readonly isOnlyMember: boolean
  readonly clock: Clock
  readonly logger: Logger
  readonly alarms: Alarms
  /** Keys that encrypt the authority's seed. Without keys, it is stored in plain text. */
  readonly sealKeys: SealKeys
  /** Resolves host names of peers. */
  readonly lookup: Lookup
}

/** Everything in a node that concerns certificates. Nodes without TLS have none. */
export class NodeTls {
  readonly credentials: Credentials
  readonly #enrolment: EnrolmentService
  readonly links: LinkPort
  readonly apiTls: ApiTls
  readonly certificateService: CertificateService
  readonly #context: NodeTlsContext
  readonly #subject: Subject
  readonly #revocations: RevocationList
  readonly #givenPair: GivenPair | null
  #stopSeeking: () => void = () => {}

  /**
   * Throws CERTIFICATE_MISSING, STORAGE_CORRUPT, INVALID_REQUEST, or the error with which a member refused the
   * enrolment.
   */
  static async open(context: NodeTlsContext): Promise<NodeTls> {
    const { options, self, identity, clock, logger } = context
    const { apiCert: certFile, apiKey: keyFile } = options
    const subject = buildSubject(options, self, identity)
    const hasFiles = certFile !== null && keyFile !== null
    const given = hasFiles ? await GivenPair.open({ certFile, keyFile, clock, logger }) : null
    const files = new CredentialFiles(options.dataDir, seedSeal(context.sealKeys))
    try {
      const credentials = await openCredentials({
        credentialsOptions: {
          files,
          clock,
          logger,
          alarms: context.alarms,
          lifetimeMs: options.certLifetimeMs,
        },
        subject,
        token: readJoinToken(options.joinToken),
        join: listsOnlyItself(options) ? [] : options.join,
        lookup: context.lookup,
        isFresh: identity === null,
        // Clients that use TLS have pinned an authority, and would refuse a new one.
        mayCreateAuthority: context.isOnlyMember && servesPlainHttp(options),
        openCalls: (fingerprint) => {
          const identify = () => ({ ...self, clusterId: identity?.clusterId ?? null })
          return openPinnedCalls({ fingerprint, clock, self: identify })
        },
      })
      const hosts = [...subject.hosts, ...options.apiHosts]
      const forBrowsers = hasFiles ? null : await openBrowserPair(hosts, { files, clock, logger })
      return new NodeTls(context, { subject, credentials, given, forBrowsers })
    } catch (error) {
      given?.close()
      throw error
    }
  }

  private constructor(
    context: NodeTlsContext,
    opened: {
      readonly subject: Subject
      readonly credentials: Credentials
      readonly given: GivenPair | null
      readonly forBrowsers: KeyPair | null
    },
  ) {
    const { plane, clock, logger, options } = context
    const { credentials, given, forBrowsers } = opened
    const revocations = new RevocationList(plane)
    this.#context = context
    this.#subject = opened.subject
    this.#revocations = revocations
    this.#givenPair = given
    this.credentials = credentials
    this.links = tlsLinks({ credentials, revocations, clock, logger, lookup: context.lookup })
    this.apiTls = {
      credentials,
      revocations: withRemovals(revocations, plane),
      given,
      forBrowsers,
      allowsPlainHttp: servesPlainHttp(options),
    }
    const service = new EnrolmentService({
      plane,
      credentials,
      clock,
      logger,
      reasonForHolder: (role, name) => revocations.reasonForHolder(role, name),
      lifetimesMs: {
        node: options.certLifetimeMs,
        gateway: Math.min(options.certLifetimeMs, GATEWAY_CERTIFICATE_LIFETIME_MS_DEFAULT),
      },
    })
    this.#enrolment = service
    this.certificateService = {
      authority: credentials.authority,
      fault: () => credentials.fault(),
      enrol: (body, by, leaderlessUntilMs) => {
        const checked = check(enrolmentSchema, body)
        if (checked.ok) return service.enrol(checked.value, resolveRight(by), leaderlessUntilMs)
        const { issues } = checked
        throw new RaftwayError('INVALID_REQUEST', 'The enrolment is not valid.', { issues })
      },
    }
  }

  /** Handles the enrolment of nodes with a join token but no certificate. */
  onEnrol(call: PeerNote): Promise<unknown> {
    const { plane, clock } = this.#context
    const verify: VerifyToken = (text) => {
      const verified = verifyToken(createAccessView(plane.state, null), text, clock.now(), null)
      if (!verified.ok) return { ok: false, reason: verified.reason }
      const { name, role } = verified.holder
      return { ok: true, name, role }
    }
    return handleEnrolment(call, { plane, service: this.#enrolment, verify })
  }

  /** Wraps a handler so that it also sends the authority to members. */
  handling(handler: PeerHandler): PeerHandler {
    return {
      onMessage: (message) => handler.onMessage(message),
      onSlowFrame: (from, term) => handler.onSlowFrame(from, term),
      onNote: (from, note) => handler.onNote(from, note),
      onSnapshot: (message, chunks) => handler.onSnapshot(message, chunks),
      onUnreachable: (id) => handler.onUnreachable(id),
      onGone: (id) => handler.onGone(id),
      // With TLS, every connection for calls comes from a node that has authenticated with a certificate.
      onCall: async (from, call) =>
        call.type === AUTHORITY_CALL
          ? handOverAuthority(from, this.#context.plane, this.credentials)
          : handler.onCall(from, call),
    }
  }

  /**
   * The node belongs to a cluster now. Renews the certificate with the cluster's id, and requests the authority if it
   * is missing.
   */
  async onFormed({ clusterId }: Identity, call: Transport['call']): Promise<void> {
    const { plane, clock, logger } = this.#context
    const { credentials } = this
    this.#stopSeeking = seekAuthority({ credentials, plane, call, clock, logger })
    await credentials.describe({ ...this.#subject, clusterId })
  }

  /** Reads the files of the API's certificate again now. */
  async reload(): Promise<void> {
    await this.#givenPair?.reload()
  }

  /** Resolves when all writes have ended. */
  close(): Promise<void> {
    this.#stopSeeking()
    this.#givenPair?.close()
    this.#revocations.close()
    return this.credentials.close()
  }
}

/** Also refuses removed nodes. On peer connections they may still ask whether they are members, but not on the API. */
function withRemovals(revocations: Revocations, plane: ControlPlane): Revocations {
  return {
    reasonFor(certificate) {
      const { nodeId, name } = certificate
      const isRemoved = nodeId !== null && plane.state.membershipOf(nodeId) === 'removed'
      return isRemoved ? `${name} was removed from the cluster` : revocations.reasonFor(certificate)
    },
    onChange: (listener) => revocations.onChange(listener),
  }
}

/** Whether the node founds a cluster of one even though it has a join list. */
function listsOnlyItself({ join, expect, peer, advertisePeer }: CheckedServerOptions): boolean {
  const own = [advertisePeer, `${peer.host}:${peer.port}`]
  return expect === 1 && join.every((entry) => own.includes(entry))
}

function buildSubject(
  options: CheckedServerOptions,
  { id: nodeId, name }: NodeAddress,
  identity: Identity | null,
): Subject {
  const clusterId = identity?.clusterId ?? null
  return { name, nodeId, clusterId, hosts: listHosts(options) }
}

const LOOPBACK = ['localhost', '127.0.0.1', '::1'] as const
const WILDCARDS = ['0.0.0.0', '::']

/** Host names and addresses of this node, from its options and its machine. */
function listHosts({ api, peer, advertiseApi, advertisePeer }: CheckedServerOptions): string[] {
  const bound = [api.host, peer.host].map(withoutBrackets)
  const reported = [
    ...(advertiseApi === null ? [] : [new URL(advertiseApi).hostname]),
    ...(advertisePeer === null ? [] : [advertisePeer.replace(/:\d+$/, '')]),
  ].map(withoutBrackets)
  const isLocal = bound.some((host) => isLoopbackHost(host) || WILDCARDS.includes(host))
  const machine = hostname().toLowerCase()
  const hosts = [...bound, ...reported, ...(isLocal ? LOOPBACK : []), machine]
  const good = hosts.filter((host) => !WILDCARDS.includes(host) && /^[a-z0-9_.:-]+$/i.test(host))
  return [...new Set(good)]
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[|\]$/g, '')
}
