import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import type { SupervisorHost } from '#gateway/process/extensions.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import { describeError } from '#shared/base/errors.ts'
import { asObject } from '#shared/text/json.ts'
import { isRevoked, readMeshIdentity, toRevocationList, type MeshIdentity } from '../identity.ts'
import type { Trust } from '../protocol.ts'
import type { Credential } from './messages.ts'

const RETRY_MS_MIN = 250
const RETRY_MS_MAX = 30_000
/** The clock may jump, and a machine may sleep, so no timer is longer. */
const CHECK_MS_MAX = 60_000
/** Renewals come up to this share early, so that sidecars that started together drift apart. */
const JITTER_SHARE = 0.1
const BOUNDS = { silenceMs: 10_000, responseBytesMax: 64 * 1024 }

/** Obtains the certificate of a gateway, and replaces it when it is due, revoked, or from an earlier root or token. Each has a new key. */
export class Renewer {
  /** Null until the first one has arrived. */
  credential: Credential | null = null
  /** The token that the gateway uses now. Null until a node has told. */
  tokenId: string | null = null
  readonly #host: SupervisorHost
  readonly #onRenewed: (credential: Credential) => void
  #identity: MeshIdentity | null = null
  #trust: Trust | null = null
  #timer: NodeJS.Timeout | undefined
  /** Requests since the certificate was last found current. */
  #attempts = 0
  #isRenewing = false
  #isStopped = false

  constructor(host: SupervisorHost, onRenewed: (credential: Credential) => void) {
    this.#host = host
    this.#onRenewed = onRenewed
  }

  /** Whether the gateway has a certificate that has not expired. */
  get isValid(): boolean {
    return Date.now() < (this.#identity?.validToMs ?? 0)
  }

  /** Continues with the certificate of an earlier process, unless it is damaged. */
  restore(credential: Credential): void {
    try {
      this.#adopt(credential)
    } catch (error) {
      this.#host.warn(
        { reason: describeError(error) },
        'the stored certificate of the mesh cannot be used',
      )
    }
  }

  /** Renews the certificate now if it needs that, and from then on whenever it is due. */
  check(trust: Trust): void {
    this.#trust = trust
    if (this.#isRenewing || this.#isStopped) return
    if (this.#isDue(trust)) return void this.#renew(trust) // It handles its own failures.
    this.#attempts = 0
    this.#host.alarms.clear('mesh-certificate')
    this.#checkIn((this.credential?.renewAtMs ?? 0) - Date.now())
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  #isDue(trust: Trust): boolean {
    return Date.now() >= (this.credential?.renewAtMs ?? 0) || this.#isOutdated(trust)
  }

  #isOutdated(trust: Trust): boolean {
    const identity = this.#identity
    if (identity === null) return true
    if (this.tokenId !== null && this.tokenId !== identity.credential) return true
    const signer = new X509Certificate(trust.roots.at(-1) ?? '')
    return !identity.certificate.checkIssued(signer) || isRevoked(identity, toRevocationList(trust))
  }

  async #renew(trust: Trust): Promise<void> {
    const { alarms, logger, node } = this.#host
    this.#isRenewing = true
    try {
      const { publicKey, privateKey: key } = generateKeyPairSync('ec', {
        namedCurve: 'P-256',
        publicKeyEncoding: { type: 'spki', format: 'pem' },
        privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      })
      const { chain, renewAfterMs, isLeaderless } = asObject(
        await node?.post('mesh-certificate', { publicKey }, BOUNDS),
      )
      const validToMs = new X509Certificate(String(chain)).validToDate.getTime()
      const isShorter = validToMs <= (this.#identity?.validToMs ?? 0)
      if (isLeaderless === true && isShorter && !this.#isOutdated(trust))
        throw new Error('only a leader can extend it, and the node has none (--leaderless-grace)')
      const waitMs = Number(renewAfterMs) * (1 - JITTER_SHARE * Math.random())
      const credential = { key, chain: String(chain), renewAtMs: Date.now() + waitMs }
      const { uri, certificate } = this.#adopt(credential)
      logger.info(
        { identity: uri, expires: certificate.validToDate },
        'the mesh has issued a certificate',
      )
      if (!this.isValid)
        throw new Error('the new certificate has expired: check the clock of this machine')
      if (!this.#isStopped) this.#onRenewed(credential)
    } catch (error) {
      const expiry = this.#identity?.certificate.validToDate.toISOString()
      const effect =
        expiry === undefined
          ? 'Calls between services fail'
          : `Calls between services fail from ${expiry} on`
      // The report says whether the certificate is still valid.
      this.#host.sendReport('later')
      // A node may just be restarting.
      if (this.#attempts > 3)
        alarms.raise(
          'mesh-certificate',
          `cannot obtain a certificate: ${describeError(error)}. ${effect}`,
        )
    }
    this.#isRenewing = false
    // Also after a success: a node that lags may have issued a certificate that is already outdated.
    this.#checkIn(backoffMs(this.#attempts++, RETRY_MS_MIN, RETRY_MS_MAX))
  }

  #adopt(credential: Credential): MeshIdentity {
    const identity = readMeshIdentity(new X509Certificate(credential.chain))
    if (identity === null || identity.group !== this.#host.options.group)
      throw new Error('the certificate is for another group')
    this.credential = credential
    return (this.#identity = identity)
  }

  #checkIn(ms: number): void {
    clearTimeout(this.#timer)
    if (this.#isStopped) return
    const check = (): void => void (this.#trust !== null && this.check(this.#trust))
    this.#timer = setTimeout(check, Math.min(ms, CHECK_MS_MAX)).unref()
  }
}
