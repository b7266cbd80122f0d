import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  type X509Certificate,
} from 'node:crypto'
import { isIP } from 'node:net'
import { Alarms } from '#shared/base/alarms.ts'
import { assert } from '#shared/base/assert.ts'
import {
  computeFingerprint,
  verifyCertificate,
  validityFault,
  type CertificateIdentity,
} from '#shared/callers/certificate.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { CERTIFICATE_BACKDATE_MS, CERTIFICATE_CHECK_MS } from '#shared/base/bounds.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { NodeCredentials } from '../ports.ts'
import { openAuthority, type Authority, type CertificateRequest } from './authority.ts'
import type { CredentialFiles, KeyPair } from './credential-files.ts'
import { Listeners } from '#shared/base/listeners.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** The holder of this node's certificate. */
export type Subject = {
  readonly name: string
  readonly nodeId: number
  /** Null while the node is in no cluster. */
  readonly clusterId: string | null
  /** Host names and addresses of this node. */
  readonly hosts: readonly string[]
}

export type CredentialsOptions = {
  readonly files: CredentialFiles
  readonly clock: Clock
  readonly logger: Logger
  /** Default: alarms that are only logged. */
  readonly alarms?: Alarms
  /** Lifetime of the certificates that this node issues, in milliseconds. */
  readonly lifetimeMs: number
}

/** The holder and the lifetime of a certificate to issue. */
export type Grant = Pick<
  CertificateRequest,
  'role' | 'name' | 'nodeId' | 'clusterId' | 'token' | 'publicKey' | 'hosts'
> & { readonly lifetimeMs: number }

type StoredCredentials = {
  readonly pair: KeyPair
  readonly certificate: X509Certificate
  readonly identity: CertificateIdentity
}

/**
 * Keeps a valid certificate for this node. Renews it after two thirds of its lifetime, without a restart and with a new
 * key. Also renews one that is not valid yet, because it was issued by a clock that was ahead. A node with the
 * authority's seed issues its own certificate. A new pair is on disk before it is used.
 */
export class Credentials implements NodeCredentials {
  readonly authority: X509Certificate
  /** As join tokens contain it. */
  readonly fingerprint: string
  readonly #options: CredentialsOptions
  readonly #listeners = new Listeners()
  readonly onRenewal = this.#listeners.add
  #issuer: Authority | null
  #subject: Subject
  #held: StoredCredentials
  readonly #alarms: Alarms
  readonly #cancel: () => void
  #isChecking = false
  /** Renewals run one after another. */
  #turn: Promise<void> = Promise.resolve()
  /** Resolves when the seed arrives, or when this object is closed. */
  readonly #seeded = Promise.withResolvers<void>()
  #isClosed = false

  /**
   * For nodes with the authority's seed. Keeps the pair on disk if it is still valid for `subject`, otherwise issues a
   * new one.
   */
  static async own(
    authority: Authority,
    subject: Subject,
    options: CredentialsOptions,
  ): Promise<Credentials> {
    const { files, clock } = options
    await files.writeSeed(authority.seed)
    await files.writeAuthority(authority.certificate.toString())
    const known = readHeld(await files.readPair(), authority.certificate, clock.now())
    const isGood = known !== null && isFor(known, subject) && !isDue(known, clock.now())
    const held = isGood ? known : await issuePair(authority, subject, options)
    return new Credentials(
      { authority: authority.certificate, issuer: authority, held },
      subject,
      options,
    )
  }

  /**
   * For nodes without the seed: uses a pair that another member issued. Returns null if it is not valid for `subject`.
   */
  static lent(
    authority: X509Certificate,
    pair: KeyPair,
    subject: Subject,
    options: CredentialsOptions,
  ): Credentials | null {
    const held = readHeld(pair, authority, options.clock.now())
    if (held === null || held.identity.nodeId !== subject.nodeId) return null
    if (held.identity.name !== subject.name) return null
    return new Credentials({ authority, issuer: null, held }, subject, options)
  }

  private constructor(
    kept: {
      readonly authority: X509Certificate
      readonly issuer: Authority | null
      readonly held: StoredCredentials
    },
    subject: Subject,
    options: CredentialsOptions,
  ) {
    this.authority = kept.authority
    this.fingerprint = computeFingerprint(kept.authority.raw)
    this.#issuer = kept.issuer
    this.#held = kept.held
    this.#subject = subject
    this.#options = options
    const { clock, logger } = options
    this.#alarms = options.alarms ?? new Alarms(logger, () => clock.now())
    // Checks regularly instead of once, because the clock may be changed and the machine may sleep.
    this.#cancel = clock.every(CERTIFICATE_CHECK_MS, () => this.#check())
  }

  get pair(): { readonly key: string; readonly cert: string } {
    const { key, cert } = this.#held.pair
    return { key, cert: cert + this.authority.toString() }
  }

  /** The identity in the current certificate. */
  get identity(): CertificateIdentity {
    return this.#held.identity
  }

  /** The authority's seed; null until a member hands it over. */
  get seed(): Uint8Array | null {
    return this.#issuer?.seed ?? null
  }

  /** Why peers reject the current certificate; null if it is valid. */
  fault(): string | null {
    return validityFault(this.#held.certificate, this.#options.clock.now())
  }

  /**
   * Stores the authority's seed, so that this node can issue certificates. Throws PEER_REFUSED for the seed of another
   * authority.
   */
  async storeSeed(seed: Uint8Array): Promise<void> {
    const issuer = await openAuthority(seed)
    if (issuer.fingerprint !== this.fingerprint) {
      throw new RaftwayError('PEER_REFUSED', 'a peer sent the seed of another authority')
    }
    await this.#options.files.writeSeed(seed)
    this.#issuer = issuer
    this.#seeded.resolve()
  }

  /**
   * Changes the subject, for example when the node joins a cluster. Resolves when the certificate matches, or on close.
   * A node without the seed may hold a certificate for another address. Its renewal waits for the seed.
   */
  describe(subject: Subject): Promise<void> {
    this.#subject = subject
    const mustWait = this.#issuer === null && !isFor(this.#held, subject)
    return mustWait ? this.#seeded.promise.then(() => this.#renewIfOther()) : this.#renewIfOther()
  }

  #renewIfOther(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#issuer !== null && !isFor(this.#held, this.#subject)) await this.#renew()
    })
  }

  /** Issues a certificate for another holder. Rejects with NOT_FORMED if this node lacks the seed. */
  issue(grant: Grant): Promise<X509Certificate> {
    if (this.#issuer !== null) return issueFor(this.#issuer, grant, this.#options.clock.now())
    const detail = 'this node has not received the cluster authority yet'
    return Promise.reject(new RaftwayError('NOT_FORMED', detail))
  }

  /** Resolves when all writes have ended. */
  close(): Promise<void> {
    this.#isClosed = true
    this.#cancel()
    this.#seeded.resolve()
    this.#listeners.clear()
    return this.#turn
  }

  #check(): void {
    if (this.#isChecking) return
    if (!isDue(this.#held, this.#options.clock.now())) {
      this.#alarms.clear('certificate')
      return
    }
    this.#isChecking = true
    // The next check tries again.
    void this.#inTurn(async () => {
      try {
        if (!this.#isClosed && isDue(this.#held, this.#options.clock.now())) await this.#renew()
      } catch (error) {
        const state =
          this.fault() ?? `it expires at ${this.#held.certificate.validToDate.toISOString()}`
        this.#alarms.raise(
          'certificate',
          `the certificate of this node could not be renewed: ${describeError(error)}; ${state}`,
        )
      }
      this.#isChecking = false
    })
  }

  async #renew(): Promise<void> {
    if (this.#issuer === null) {
      throw new RaftwayError('NOT_FORMED', 'no member has sent the cluster authority yet')
    }
    this.#held = await issuePair(this.#issuer, this.#subject, this.#options)
    const { serial, validToMs } = this.identity
    const validTo = new Date(validToMs).toISOString()
    this.#options.logger.info({ serial, validTo }, 'this node has a new certificate')
    this.#listeners.emit()
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work)
    // The caller gets the error. The next renewal does not depend on it.
    this.#turn = done.catch(() => {})
    return done
  }
}

/** Due after two thirds of the lifetime, and before the certificate becomes valid. */
function isDue({ certificate, identity }: StoredCredentials, nowMs: number): boolean {
  const validFromMs = certificate.validFromDate.getTime()
  const issuedMs = validFromMs + CERTIFICATE_BACKDATE_MS
  return nowMs < validFromMs || nowMs >= issuedMs + ((identity.validToMs - issuedMs) * 2) / 3
}

async function issuePair(
  authority: Authority,
  subject: Subject,
  { files, clock, lifetimeMs }: CredentialsOptions,
): Promise<StoredCredentials> {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  const grant = { ...subject, role: 'node' as const, publicKey, lifetimeMs }
  const nowMs = clock.now()
  const certificate = await issueFor(authority, grant, nowMs)
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' })
  const pair = { key, cert: certificate.toString() }
  await files.writePair(pair)
  const held = readHeld(pair, authority.certificate, nowMs)
  assert(held !== null, 'a certificate that the authority has just issued is valid')
  return held
}

function issueFor(
  authority: Authority,
  { lifetimeMs, ...grant }: Grant,
  nowMs: number,
): Promise<X509Certificate> {
  return authority.issue({
    ...grant,
    // The clocks of other machines may be behind.
    validFromMs: nowMs - CERTIFICATE_BACKDATE_MS,
    validToMs: nowMs + lifetimeMs,
    serial: randomBytes(16).toString('hex'),
  })
}

/** Returns null if the pair is damaged or the certificate is not valid now. */
function readHeld(
  pair: KeyPair | null,
  authority: X509Certificate,
  nowMs: number,
): StoredCredentials | null {
  const certificate = pair === null ? null : readCertificate(pair.cert)
  if (pair === null || certificate === null) return null
  const verdict = verifyCertificate(certificate, authority, nowMs)
  if (!verdict.ok || !holdsKey(certificate, pair.key)) return null
  return { pair, certificate, identity: verdict.identity }
}

function holdsKey(certificate: X509Certificate, key: string): boolean {
  try {
    return createPublicKey(createPrivateKey(key)).equals(certificate.publicKey)
  } catch {
    return false
  }
}

function isFor({ identity, certificate }: StoredCredentials, subject: Subject): boolean {
  const { name, nodeId, clusterId, hosts } = subject
  return (
    identity.name === name &&
    identity.nodeId === nodeId &&
    identity.clusterId === clusterId &&
    hosts.every((host) => names(certificate, host))
  )
}

function names(certificate: X509Certificate, host: string): boolean {
  const found = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)
  return found !== undefined
}
