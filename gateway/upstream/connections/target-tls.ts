import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import type { SecureContext } from 'node:tls'
import type { UpstreamTls } from '../../../shared/definitions/upstreams/upstream-tls.ts'
import { AUTHORITY_NAME, identityOf, readCertificate } from '../../../shared/callers/certificate.ts'
import type { TargetGuard } from '../../../shared/net/target-guard.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { CERTIFICATES_CHARS_MAX } from '../../../shared/limits.ts'

/** Age at which files of client certificates are read again, when a new connection is made. */
const CLIENT_CERTIFICATE_MS = 60_000

/** TLS options for connections to a target. */
export type TargetTls = {
  readonly secureContext?: SecureContext
  readonly rejectUnauthorized: boolean
  readonly servername?: string
}

/**
 * Builds the TLS options. The target's certificate must match `serverName`, unless the upstream overrides that. Throws the system's
 * error if a certificate file cannot be read or used. Throws UPSTREAM_DENIED for a file that the guard denies, and for the certificate
 * of a node or gateway.
 */
export function targetTls(
  tls: UpstreamTls | null,
  serverName: string,
  guard: TargetGuard,
): TargetTls {
  const name = tls?.serverName ?? serverName
  const verified = { rejectUnauthorized: tls?.verify ?? true }
  // SNI does not allow an IP address (RFC 6066 3). The certificate is then checked against the address.
  const named = isIP(name) === 0 ? { ...verified, servername: name } : verified
  if (tls?.ca === undefined && tls?.clientCertificate === undefined) return named
  const { ca, clientCertificate } = tls
  const secureContext = process.getBuiltinModule('node:tls').createSecureContext({
    ...(ca === undefined ? {} : { ca }),
    ...(clientCertificate === undefined ? {} : readPair(clientCertificate, guard)),
  })
  return { ...named, secureContext }
}

type PairFiles = NonNullable<UpstreamTls['clientCertificate']>

/**
 * Reads a client certificate whose files a definition specifies. The certificate of a node or gateway is refused: with it, clients
 * could call the control plane as that process.
 */
function readPair(
  { certFile, keyFile }: PairFiles,
  guard: TargetGuard,
): {
  readonly cert: Buffer
  readonly key: Buffer
} {
  const cert = readSmallFile(guard.filePath(certFile))
  const certificate = readCertificate(cert)
  const isOfCluster = certificate?.issuer === `CN=${AUTHORITY_NAME}`
  if (!isOfCluster) return { cert, key: readSmallFile(guard.filePath(keyFile)) }
  const role = identityOf(certificate)?.role ?? 'member'
  const detail = `${certFile} is the certificate of a ${role} of a Raftway cluster, which no definition may use: specify another one`
  throw new RaftwayError('UPSTREAM_DENIED', detail)
}

/** Refuses pipes, which would block the whole worker, and devices, which may never end. */
function readSmallFile(path: string): Buffer {
  const found = statSync(path)
  if (!found.isFile()) throw new Error(`${path} is not a file`)
  if (found.size <= CERTIFICATES_CHARS_MAX) return readFileSync(path)
  throw new Error(`${path} has more than ${CERTIFICATES_CHARS_MAX} bytes (CERTIFICATES_CHARS_MAX)`)
}

/** TLS options shared by all connections of a pool. A client certificate from files is read again from time to time. */
export class TlsSource {
  readonly #tls: UpstreamTls | null
  readonly #serverName: string
  readonly #guard: TargetGuard
  readonly #now: () => number
  #made: TargetTls | null = null
  #madeAtMs = 0

  constructor(tls: UpstreamTls | null, serverName: string, guard: TargetGuard, now: () => number) {
    this.#guard = guard
    this.#tls = tls
    this.#serverName = serverName
    this.#now = now
  }

  /** Throws like `targetTls`. */
  get(): TargetTls {
    const isOld = this.#now() - this.#madeAtMs > CLIENT_CERTIFICATE_MS
    if (this.#made === null || (isOld && this.#tls?.clientCertificate !== undefined)) {
      this.#made = targetTls(this.#tls, this.#serverName, this.#guard)
      this.#madeAtMs = this.#now()
    }
    return this.#made
  }
}
