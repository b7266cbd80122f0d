import { createHash, type X509Certificate } from 'node:crypto'

/** Common name of every cluster authority. */
export const AUTHORITY_NAME = 'Raftway cluster authority'

/** The kind of process that holds a certificate. */
export type CertificateRole = 'node' | 'gateway'

/** The token with which the holder of a certificate enrolled. */
export type TokenMark = {
  readonly name: string
  /** SHA-256 of the token's secret, in hex. It distinguishes the token from a later one with the same name. */
  readonly hash: string
  /** The cluster in which the holder enrolled. Others may have the same authority, but have their own revisions. */
  readonly clusterId: string
  /** The config revision of that cluster at which the Token had this hash. */
  readonly revision: number
}

/** The holder's identity in a certificate of the cluster authority. */
export type CertificateIdentity = {
  readonly role: CertificateRole
  readonly name: string
  /** Null for a gateway. */
  readonly nodeId: number | null
  /** Null in a node's first certificate, which is issued before the cluster exists. */
  readonly clusterId: string | null
  /** Null if a node issued the certificate for itself. */
  readonly token: TokenMark | null
  /** Hexadecimal, lower case. */
  readonly serial: string
  /** SHA-256 of the certificate; hexadecimal, lower case. */
  readonly fingerprint: string
  /** Milliseconds since 1970. */
  readonly validToMs: number
}

/** Whether a certificate is valid. If not, `reason` is a human-readable explanation. */
export type Judgement =
  | { readonly ok: true; readonly identity: CertificateIdentity }
  | { readonly ok: false; readonly reason: string }

/** 160 bits of the SHA-256 of a certificate (DER), in hex. Tokens carry this fingerprint of the cluster authority. */
export function computeFingerprint(der: Uint8Array): string {
  return createHash('sha256').update(der).digest('hex').slice(0, 40)
}

/**
 * Checks a certificate against the cluster authority: signature (RFC 5280 6.1 for a path of one), validity at `nowMs`,
 * and role. TLS proves that the holder has the key. The caller checks revocations.
 */
export function verifyCertificate(
  certificate: X509Certificate,
  authority: X509Certificate,
  nowMs: number,
): Judgement {
  if (!certificate.checkIssued(authority) || !certificate.verify(authority.publicKey)) {
    return refuse('its certificate is not from this cluster’s authority')
  }
  const fault = validityFault(certificate, nowMs)
  if (fault !== null) return refuse(fault)
  const identity = readIdentity(certificate)
  return identity === null ? refuse('its certificate has no known role') : { ok: true, identity }
}

/** Why a certificate is not valid at `nowMs`; null if it is. */
export function validityFault(
  { validFromDate, validToDate }: X509Certificate,
  nowMs: number,
): string | null {
  if (nowMs > validToDate.getTime())
    return `its certificate expired at ${validToDate.toISOString()}`
  if (nowMs >= validFromDate.getTime()) return null
  return `its certificate is not valid before ${validFromDate.toISOString()}`
}

/** Formats a mark for the attribute `dnQualifier` (X.520 6.2.8) of a certificate's subject. */
export function textOfMark({ clusterId, revision, hash, name }: TokenMark): string {
  return `${clusterId}.${revision}.${hash}.${name}`
}

function markIn(text: unknown): TokenMark | null {
  const [, clusterId = '', revision = '', hash = '', name = ''] =
    /^([^.]*)\.(\d{1,15})\.([0-9a-f]{64})\.(.+)$/.exec(String(text)) ?? []
  return name === '' ? null : { name, hash, clusterId, revision: Number(revision) }
}

/**
 * Reads the holder's identity from a certificate, regardless of its issuer. Returns null if the fields are not those that the
 * authority writes.
 */
export function readIdentity(certificate: X509Certificate): CertificateIdentity | null {
  if (certificate.ca) return null
  const subject = parseSubject(certificate)
  const { CN: name, OU: role, O: clusterId = null, serialNumber: number = null } = subject
  const token = markIn(subject['dnQualifier'])
  const nodeId = number === null ? null : Number(number)
  if (typeof name !== 'string' || (role !== 'node' && role !== 'gateway')) return null
  if (clusterId !== null && typeof clusterId !== 'string') return null
  // Only nodes have a number.
  if (Number.isSafeInteger(nodeId) !== (role === 'node')) return null
  return {
    role,
    name,
    nodeId,
    clusterId,
    token,
    serial: certificate.serialNumber.toLowerCase(),
    fingerprint: certificate.fingerprint256.replaceAll(':', '').toLowerCase(),
    validToMs: certificate.validToDate.getTime(),
  }
}

/**
 * The attributes of the subject. One that repeats is a list. `toLegacyObject` would do the same, but breaks node:tls if
 * that is not loaded yet (findings/node-legacy-certificate.sh).
 */
function parseSubject({
  subject = '',
}: {
  readonly subject?: string
}): Readonly<Record<string, unknown>> {
  const attributes = new Map<string, unknown>()
  // OpenSSL escapes line breaks within values, and puts a backslash before special characters (RFC 2253 2.4).
  for (const [, name = '', text = ''] of subject.matchAll(/([^=\n]+)=([^\n]*)/g)) {
    const value = text.replaceAll(/\\([ "#+,;<=>\\])/g, '$1')
    attributes.set(name, attributes.has(name) ? [attributes.get(name), value] : value)
  }
  return Object.fromEntries(attributes)
}

function refuse(reason: string): Judgement {
  return { ok: false, reason }
}
