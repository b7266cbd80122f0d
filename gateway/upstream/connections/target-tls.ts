import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import type { PeerCertificate, SecureContext } from 'node:tls'
import type { UpstreamTls } from '#shared/definitions/upstreams/upstream-tls.ts'
import { AUTHORITY_NAME, readIdentity } from '#shared/callers/certificate.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { CERTIFICATES_CHARS_MAX } from '#shared/base/bounds.ts'
import type { CompiledTarget } from '#shared/routing/types.ts'
import { tryParseJson } from '#shared/text/json.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** How often a client certificate is checked for a renewal while its connections are in use. */
const RENEWAL_CHECK_MS = 1_000
/** How long the last client certificate is kept while its files are unusable. A renewal writes them one after the other. */
const RENEWAL_GRACE_MS = 60_000

/** TLS options for connections to a target. */
export type TargetTls = {
  readonly secureContext?: SecureContext
  readonly rejectUnauthorized: boolean
  readonly servername?: string
  readonly checkServerIdentity?: (host: string, certificate: PeerCertificate) => Error | undefined
}

/** The Secrets of a worker. */
export type TlsSecrets = {
  getFor(name: string, url: string, names: readonly string[]): string | null
}

/** For connections that cannot use Secrets. */
export const NO_SECRETS: TlsSecrets = { getFor: () => null }

/** The PEM of a client certificate in a Secret. Null: the upstream has none, or the Secret cannot be used for this target. */
export function readSecretPair(
  tls: UpstreamTls | null,
  target: CompiledTarget,
  secrets: TlsSecrets,
): string | null {
  const given = tls?.clientCertificate
  if (given === undefined || !('secret' in given)) return null
  return secrets.getFor(given.secret, target.origin, [tls?.serverName ?? target.serverName])
}

/**
 * Builds the TLS options. The target's certificate must match `serverName`, unless the upstream overrides that. Throws the system's
 * error if a certificate file cannot be read or used. Throws UPSTREAM_DENIED for a file that the guard denies, for an unusable Secret,
 * and for the certificate of a node or gateway. `secretPair`: see `readSecretPair`.
 */
export function targetTls(
  tls: UpstreamTls | null,
  serverName: string,
  guard: TargetGuard,
  secretPair: string | null = null,
): TargetTls {
  const name = tls?.serverName ?? serverName
  const altNames = tls?.subjectAltNames
  const verified: TargetTls = {
    rejectUnauthorized: tls?.verify ?? true,
    ...(altNames && { checkServerIdentity: (_host, { raw }) => altNameFault(raw, altNames) }),
  }
  // SNI does not allow an IP address (RFC 6066 3). The certificate is then checked against the address.
  const named = isIP(name) === 0 ? { ...verified, servername: name } : verified
  if (tls?.ca === undefined && tls?.clientCertificate === undefined) return named
  const { ca, clientCertificate } = tls
  const secureContext = process.getBuiltinModule('node:tls').createSecureContext({
    ...(ca === undefined ? {} : { ca }),
    ...(clientCertificate === undefined ? {} : readPair(clientCertificate, guard, secretPair)),
  })
  return { ...named, secureContext }
}

/** Returns an error unless the certificate has one of the names. */
function altNameFault(der: Buffer, names: readonly string[]): Error | undefined {
  const certificate = readCertificate(der)
  // Node writes a value with special characters as a JSON string, in which commas are escaped.
  const listed = (certificate?.subjectAltName ?? '')
    .split(', ')
    .map((entry) => entry.replace(/(?<=^\w+:)".*"$/, (quoted) => String(tryParseJson(quoted))))
  const hasName = (name: string): boolean =>
    name.includes(':')
      ? listed.includes(`URI:${name}`)
      : listed.includes(`DNS:${name}`) || certificate?.checkHost(name, HOST_CHECK) !== undefined
  if (names.some(hasName)) return undefined
  const error = new Error(
    `the certificate has none of the names in tls.subjectAltNames: ${names.join(', ')}`,
  )
  return Object.assign(error, { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
}

const HOST_CHECK = { subject: 'never', partialWildcards: false } as const

/** Reads the client certificate that a definition specifies. */
function readPair(
  given: NonNullable<UpstreamTls['clientCertificate']>,
  guard: TargetGuard,
  secretPair: string | null,
): { readonly cert: Buffer | string; readonly key: Buffer | string } {
  if ('certFile' in given) {
    const cert = readSmallFile(guard.filePath(given.certFile))
    refuseClusterCertificate(cert, given.certFile)
    return { cert, key: readSmallFile(guard.filePath(given.keyFile)) }
  }
  const source = `the Secret "${given.secret}"`
  if (secretPair === null) {
    const detail = `${source} of tls.clientCertificate is missing, or its \`hosts\` do not include this target`
    throw new RaftwayError('UPSTREAM_DENIED', detail)
  }
  refuseClusterCertificate(Buffer.from(secretPair), source)
  return { cert: secretPair, key: secretPair }
}

/** With the certificate of a node or gateway, clients could call the control plane as that process. */
function refuseClusterCertificate(pem: Buffer, source: string): void {
  const certificate = readCertificate(pem)
  if (certificate?.issuer !== `CN=${AUTHORITY_NAME}`) return
  const role = readIdentity(certificate)?.role ?? 'member'
  const detail = `${source} is the certificate of a ${role} of a Raftway cluster, which no definition may use: specify another one`
  throw new RaftwayError('UPSTREAM_DENIED', detail)
}

/** Refuses pipes, which would block the whole worker, and devices, which may never end. */
export function readSmallFile(path: string): Buffer {
  const found = statSync(path)
  if (!found.isFile()) throw new Error(`${path} is not a file`)
  if (found.size <= CERTIFICATES_CHARS_MAX) return readFileSync(path)
  throw new Error(`${path} has more than ${CERTIFICATES_CHARS_MAX} bytes (CERTIFICATES_CHARS_MAX)`)
}

/** TLS options shared by all connections of a pool. They follow renewals of the client certificate. */
export class TlsSource {
  #version = 0
  readonly #tls: UpstreamTls | null
  readonly #serverName: string
  readonly #guard: TargetGuard
  readonly #now: () => number
  readonly #secretPair: () => string | null
  #made: TargetTls | null = null
  /** The `#stamp` of `#made`. */
  #madeFrom: string | null = null
  #checkedAtMs = 0
  /** When `#made` was last found to be current. */
  #currentAtMs = 0

  /** `secretPair`: see `readSecretPair`. */
  constructor(
    tls: UpstreamTls | null,
    serverName: string,
    guard: TargetGuard,
    {
      now,
      secretPair = () => null,
    }: { readonly now: () => number; readonly secretPair?: () => string | null },
  ) {
    this.#secretPair = secretPair
    this.#guard = guard
    this.#tls = tls
    this.#serverName = serverName
    this.#now = now
  }

  /** Increases when the client certificate changes, or can no longer be used. */
  get version(): number {
    return this.#version
  }

  /** The options for a new connection. Throws like `targetTls`. */
  get(): TargetTls {
    if (this.#tls?.clientCertificate !== undefined) this.#check()
    return this.#made ?? this.#make(this.#stamp())
  }

  /** Updates `version`, at most once in RENEWAL_CHECK_MS. Call it before an open connection is reused. */
  refresh(): void {
    if (this.#tls?.clientCertificate === undefined) return
    if (this.#now() - this.#checkedAtMs >= RENEWAL_CHECK_MS) this.#check()
  }

  #check(): void {
    if (this.#made === null) return
    this.#checkedAtMs = this.#now()
    try {
      const stamp = this.#stamp()
      if (stamp === this.#madeFrom) this.#currentAtMs = this.#checkedAtMs
      else this.#make(stamp)
    } catch {
      const hasFiles = 'certFile' in (this.#tls?.clientCertificate ?? {})
      if (hasFiles && this.#checkedAtMs - this.#currentAtMs < RENEWAL_GRACE_MS) return
      // The next connection reports the reason.
      this.#made = null
      this.#version += 1
    }
  }

  #make(stamp: string | null): TargetTls {
    this.#made = targetTls(this.#tls, this.#serverName, this.#guard, this.#secretPair())
    this.#madeFrom = stamp
    this.#currentAtMs = this.#now()
    this.#version += 1
    return this.#made
  }

  /** Changes with the client certificate. */
  #stamp(): string | null {
    const given = this.#tls?.clientCertificate
    if (given === undefined || !('certFile' in given)) return this.#secretPair()
    return readSmallFile(this.#guard.filePath(given.certFile)).toString('latin1')
  }
}
