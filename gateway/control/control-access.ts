import type { Agent, AgentOptions } from 'node:http'
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Validity } from '#shared/definitions/certificate-expiry.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { fetchAuthority } from '#shared/net/pinned-authority.ts'
import { signEnrolment } from '#shared/protocols/enrolment.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { CERTIFICATE_BACKDATE_MS, CERTIFICATE_CHECK_MS } from '#shared/base/bounds.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { Logger } from '#shared/base/logger.ts'
import { hashOfSecret, parseToken, type TokenText } from '#shared/callers/token-text.ts'
import { http } from '../base/node-http.ts'
import { readIdentity, type TokenMark } from '#shared/callers/certificate.ts'
import { replaceFile } from '#shared/process/files.ts'
import { REPORT_RESPONSE_MS_MAX, postJson } from './post-json.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** The gateway's private key and its certificate from the cluster, in PEM. */
type ClientPair = {
  readonly key: string
  readonly cert: string
  /** Name of the gateway. */
  readonly name: string
  /** The token that the certificate was issued for. Null if the certificate does not specify one. */
  readonly token: TokenMark | null
  /** Milliseconds since 1970. */
  readonly validFromMs: number
  readonly validToMs: number
  /** When two thirds of its lifetime have passed. */
  readonly renewAtMs: number
}

export type AccessDependencies = {
  readonly name: string
  /** Default: the group `default`. */
  readonly group?: string
  readonly dataDir: string
  /** An API token or join token. Null for none. */
  readonly token: string | null
  /** The file that `token` came from. It is read again before each watch and each renewal. */
  readonly tokenFile?: string | null
  /** CA for https, in PEM. Null: the CA pinned by the token, or else the system's CAs. */
  readonly ca: string | null
  readonly logger: Logger
  /** Default: alarms that are only logged. */
  readonly alarms?: Alarms
}

/** Limit for responses. */
const RESPONSE_BYTES_MAX = 64 * 1_024
/** Pause after a renewal that did not help, which happens as long as a clock is wrong. */
const RETRY_MS = 3_000

/**
 * The gateway's credentials for nodes, and the CA that verifies them. An API token is sent with every request. A join token (`rwj_`)
 * is sent once, over https, to get a certificate, which the gateway then renews automatically. It is sent again if the token was
 * replaced, or if a node refuses the certificate.
 *
 * The previous certificate is kept. One that was issued while the clocks were wrong is useless once they are corrected, and by then
 * the token may have expired.
 */
export class ControlAccess {
  readonly #dependencies: AccessDependencies
  #token: string | null = null
  /** The join token. Null for none. */
  #joinToken: TokenText | null = null
  /** The fingerprint of a CA that the token pins, and that has not been fetched yet. Empty for none. */
  #pinToFetch = ''
  /** Why the token file was unusable when it was last read. */
  #fileFault: string | null = null
  #ca: string | null
  readonly #alarms: Alarms
  /** The newest pair, and the one that was in use before it. */
  #pairs: readonly ClientPair[] = []
  #origin: string | null = null
  #timer: NodeJS.Timeout | null = null
  #isReady = false
  #isClosed = false
  /** The join token was already sent since the start or the last renewal. */
  #isShown = false
  /** A node refused the certificate. */
  #isRefused = false

  constructor(dependencies: AccessDependencies) {
    this.#dependencies = dependencies
    this.#alarms = dependencies.alarms ?? new Alarms(dependencies.logger, Date.now)
    this.#ca = dependencies.ca
    this.#useToken(dependencies.token)
  }

  /** Whether the token may change. If so, call `prepare` before each watch. */
  get hasTokenFile(): boolean {
    return typeof this.#dependencies.tokenFile === 'string'
  }

  /** The validity of the certificate in use. Null without one. */
  get validity(): Validity | null {
    const pair = this.#pair
    return pair && { validFromMs: pair.validFromMs, validToMs: pair.validToMs }
  }

  /** The token for `Authorization: Bearer`. Null if the certificate is enough. */
  get token(): string | null {
    return this.#joinToken !== null && this.#isReady ? null : this.#token
  }

  /** The query string of the gateway's own calls. A node that does not list the gateway cannot know which group of its token it is in. */
  get query(): string {
    const { group = DEFAULT_GROUP } = this.#dependencies
    return group === DEFAULT_GROUP ? '' : `?group=${group}`
  }

  /** Returns an agent for connections to a node. Each new one uses the current certificate. The caller must destroy it. */
  agent(origin: string, options: AgentOptions): Agent {
    return this.#agentOf(() => this.#pair, origin, options)
  }

  /** Whether `prepare` is necessary before calling this node. */
  needsPreparing(origin: string): boolean {
    const isPinned = this.#pinToFetch === ''
    return isSecure(origin) && !(isPinned && (this.#joinToken === null || this.#isEnrolled()))
  }

  /** Reads the token file, determines the CA and gets a certificate. Throws PEER_REFUSED, PEER_UNREACHABLE, or the underlying error. */
  async prepare(origin: string): Promise<void> {
    await this.#readTokenFile()
    if (!this.needsPreparing(origin)) return
    this.#origin = origin
    if (this.#pinToFetch !== '') {
      this.#ca = await fetchAuthority(origin, this.#pinToFetch)
      this.#pinToFetch = ''
    }
    if (this.#joinToken === null) return
    if (this.#pair === null)
      this.#pairs = await readPairs(this.#dependencies.dataDir, this.#dependencies.name)
    if (!this.#isEnrolled()) await this.#showToken(origin)
    this.#isReady = true
    this.#schedule(CERTIFICATE_CHECK_MS)
  }

  /** Sets the node for renewals. */
  follow(origin: string): void {
    this.#origin = origin
  }

  /** A node refused this gateway. The next call first tries the join token, if there is one. */
  refused(): void {
    this.#isRefused = true
  }

  close(): void {
    this.#isClosed = true
    if (this.#timer !== null) clearTimeout(this.#timer)
  }

  /** If no pair is valid by the local clock, offer the newest and let the node decide. */
  get #pair(): ClientPair | null {
    return this.#pairs.find((pair) => isValid(pair, Date.now())) ?? this.#pairs[0] ?? null
  }

  #useToken(text: string | null): void {
    const token = text === null ? null : parseToken(text)
    const fingerprint = token?.fingerprint ?? ''
    this.#token = text
    this.#joinToken = token?.letter === 'j' && fingerprint !== '' ? token : null
    this.#pinToFetch = this.#dependencies.ca === null ? fingerprint : ''
    this.#isShown = false
    if (this.#joinToken === null) this.#pairs = []
  }

  /** If the file is missing or invalid, the current token stays in use. */
  async #readTokenFile(): Promise<void> {
    const { tokenFile: file = null, logger } = this.#dependencies
    if (file === null) return
    try {
      const text = (await readFile(file, 'utf8')).trim()
      if (parseToken(text) === null) throw new Error('it does not contain a token')
      this.#fileFault = null
      if (text === this.#token) return
      this.#useToken(text)
      logger.info({ file }, 'the token file has changed: using the new token')
    } catch (error) {
      const reason = describeError(error)
      if (reason !== this.#fileFault)
        logger.warn({ file, reason }, 'the token file is unusable: keeping the current token')
      this.#fileFault = reason
    }
  }

  #agentOf(pair: () => ClientPair | null, origin: string, options: AgentOptions): Agent {
    if (!isSecure(origin)) return new http.Agent(options)
    const { Agent: SecureAgent } = process.getBuiltinModule('node:https')
    const agent = new SecureAgent({ ...options, ...(this.#ca === null ? {} : { ca: this.#ca }) })
    // The agent reads its options for each request.
    Object.defineProperties(agent.options, {
      key: { enumerable: true, get: () => pair()?.key },
      cert: { enumerable: true, get: () => pair()?.cert },
    })
    return agent
  }

  #isEnrolled(): boolean {
    if (this.#pair === null || this.#isRefused || Date.now() >= this.#pair.validToMs) return false
    return this.#isShown || this.#cameWithToken(this.#pair)
  }

  #cameWithToken({ token }: ClientPair): boolean {
    const given = this.#joinToken
    return token?.name === given?.name && token?.hash === hashOfSecret(given?.secret ?? '')
  }

  /** Gets a certificate with the join token. If that fails, a certificate that is still valid stays in use. */
  async #showToken(origin: string): Promise<void> {
    const standing =
      this.#isRefused || Date.now() >= (this.#pair?.validToMs ?? 0) ? null : this.#pair
    // If the token is refused too, try the certificate again next time: either may have been restored.
    this.#isRefused = false
    this.#isShown = true
    try {
      // The certificate proves that this gateway may move its name from the old token to this one.
      await this.#enrol(origin, { pair: standing, token: this.#token })
    } catch (error) {
      if (standing === null) throw error
      const reason = describeError(error)
      this.#dependencies.logger.warn(
        { reason },
        'no certificate was issued for the token: keeping the previous one',
      )
    }
  }

  #schedule(waitMs: number): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    if (this.#pair === null || this.#isClosed) return
    // `#renew` reports its outcome.
    this.#timer = setTimeout(() => void this.#renew(), waitMs)
    this.#timer.unref()
  }

  #isDue(): boolean {
    const [pair, nowMs] = [this.#pair, Date.now()]
    return pair !== null && (nowMs >= pair.renewAtMs || nowMs < pair.validFromMs)
  }

  async #renew(): Promise<void> {
    try {
      if (this.#origin !== null && this.#isDue()) {
        // A new token that failed earlier, for example during an election, gets another try.
        this.#isShown = false
        await this.prepare(this.#origin)
      }
      const pair = this.#pair
      if (pair !== null && this.#origin !== null && this.#isDue()) {
        // A valid certificate is enough for a renewal. The token may have expired.
        const by = isValid(pair, Date.now())
          ? { pair, token: null }
          : { pair: null, token: this.#token }
        await this.#enrol(this.#origin, by)
      }
      if (this.#isDue())
        throw new Error(
          'the new one is not valid at the local time: compare the clocks of the gateway and the nodes',
        )
      this.#alarms.clear('certificate')
    } catch (error) {
      const reason = `the certificate of this gateway could not be renewed: ${describeError(error)}`
      this.#alarms.raise('certificate', reason)
    }
    this.#schedule(this.#isDue() ? RETRY_MS : CERTIFICATE_CHECK_MS)
  }

  /** Requests a certificate, with a valid one, with the token, or with both. */
  async #enrol(
    origin: string,
    by: { readonly pair: ClientPair | null; readonly token: string | null },
  ): Promise<void> {
    const { name, dataDir, logger } = this.#dependencies
    const keys = newKey()
    const requested = { role: 'gateway' as const, name, nodeId: null, hosts: [] }
    const agent = this.#agentOf(() => by.pair, origin, { keepAlive: false })
    const response = await postJson(
      { origin, agent, token: by.token },
      {
        path: '/v1/enrolments',
        body: signEnrolment(requested, keys),
        silenceMs: REPORT_RESPONSE_MS_MAX,
        responseBytesMax: RESPONSE_BYTES_MAX,
      },
    )
    const key = keys.privateKey.export({ type: 'pkcs8', format: 'pem' })
    const pair = buildPair(key, certificateIn(response))
    if (pair === null)
      throw new RaftwayError('PEER_REFUSED', 'the node responded with no certificate')
    this.#pairs = this.#pair === null ? [pair] : [pair, this.#pair]
    await writePairs(dataDir, this.#pairs)
    const validTo = new Date(pair.validToMs).toISOString()
    logger.info({ validTo }, 'this gateway has a new certificate')
  }
}

function isSecure(origin: string): boolean {
  return origin.startsWith('https:')
}

function certificateIn(response: unknown): string {
  const { certificate } = Object(response) as { readonly certificate?: unknown }
  return typeof certificate === 'string' ? certificate : ''
}

const KEY_END = '-----END PRIVATE KEY-----\n'

/** Creates a new key pair, without a certificate. */
export function newKey(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ed25519')
}

/** Combines a certificate with its key. Null if they do not match. */
function buildPair(key: string, cert: string): ClientPair | null {
  const certificate = readCertificate(cert)
  const identity = certificate === null ? null : readIdentity(certificate)
  if (certificate === null || identity === null) return null
  try {
    if (!createPublicKey(createPrivateKey(key)).equals(certificate.publicKey)) return null
  } catch {
    return null
  }
  const validFromMs = certificate.validFromDate.getTime()
  const issuedMs = validFromMs + CERTIFICATE_BACKDATE_MS
  const { name, token, validToMs } = identity
  return {
    key,
    cert,
    name,
    token,
    validFromMs,
    validToMs,
    renewAtMs: issuedMs + ((validToMs - issuedMs) * 2) / 3,
  }
}

/** Whether the certificate is valid at `nowMs`. */
function isValid({ validFromMs, validToMs }: ClientPair, nowMs: number): boolean {
  return validFromMs <= nowMs && nowMs < validToMs
}

/** Reads `<data-dir>/gateway.pem`, newest pair first. Omits pairs that are damaged or for another gateway. */
async function readPairs(dataDir: string, name: string): Promise<readonly ClientPair[]> {
  // Without the file, the gateway enrols again.
  const text = await readFile(join(dataDir, 'gateway.pem'), 'utf8').catch(() => '')
  return text.split(/(?=-----BEGIN PRIVATE KEY-----)/).flatMap((both) => {
    const end = both.indexOf(KEY_END) + KEY_END.length
    const pair = buildPair(both.slice(0, end), both.slice(end))
    return pair?.name === name ? [pair] : []
  })
}

/** Saves the pairs for the next start. Only the owner can read the file. */
async function writePairs(dataDir: string, pairs: readonly ClientPair[]): Promise<void> {
  await mkdir(dataDir, { recursive: true })
  await replaceFile(join(dataDir, 'gateway.pem'), pairs.map(({ key, cert }) => key + cert).join(''))
}
