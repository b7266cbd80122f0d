import { createPrivateKey, X509Certificate } from 'node:crypto'
import { coversHost, hostsOfCertificate } from './certificate-hosts.ts'
import { describeError, type Issue } from '../base/errors.ts'
import { readCertificate } from '../text/read-certificate.ts'

/** Describes the first certificate of a PEM text that cannot be parsed. Null if there is none. */
export function findPemError(pem: string): string | null {
  const chain = readChain(pem)
  const at = chain.indexOf(null)
  if (at === -1) return null
  return `certificate ${at + 1} of ${chain.length} cannot be read: it is damaged or incomplete, so copy it again`
}

/**
 * Returns why TLS cannot be served with a chain and its key, both as PEM, or null if it can. Without a key, only the
 * chain is checked.
 */
export function pairFault(cert: string, key: string | null): Issue | null {
  const damage = findPemError(cert)
  if (damage !== null) return { path: 'certificate', message: damage }
  if (key !== null && !keyMatchesCertificate(cert, key)) {
    const message = 'must be the private key of the certificate, as PEM without a password'
    return { path: 'key', message }
  }
  try {
    // OpenSSL applies its security level here: it refuses short keys and weak signatures.
    process
      .getBuiltinModule('node:tls')
      .createSecureContext(key === null ? { cert } : { cert, key })
    return null
  } catch (error) {
    const message = `cannot be used for TLS (${describeError(error)}): use ECDSA, or RSA with at least 2048 bits, and SHA-256`
    return { path: 'certificate', message }
  }
}

/** Returns why the first certificate of a PEM text is not valid at `nowMs`. Null if it is, or if there is none. */
export function findValidityFault(pem: string, nowMs: number): string | null {
  const [leaf] = readChain(pem)
  if (!leaf) return null
  const { validFromDate: from, validToDate: to } = leaf
  if (to.getTime() < nowMs) return `expired at ${to.toISOString()}`
  return from.getTime() > nowMs ? `is not valid before ${from.toISOString()}` : null
}

/** Lists why clients may reject a valid Certificate at `nowMs`. Paths start at the definition. */
export function certificateWarnings(
  spec: Parameters<typeof hostsOfCertificate>[0] & { readonly default?: boolean | undefined },
  nowMs: number,
): readonly Issue[] {
  const [leaf, ...issuers] = readChain(spec.certificate ?? '').filter((each) => each !== null)
  if (leaf === undefined) return []
  const warnings = [findValidityFault(spec.certificate ?? '', nowMs) ?? []].flat()
  if (issuers.length > 0 && !issuers.some(({ publicKey }) => leaf.verify(publicKey)))
    warnings.push('is not signed by any of the certificates that follow it')
  const hosts = hostsOfCertificate(spec)
  if (hosts.length === 0 && spec.default !== true)
    warnings.push('covers no host, so it is never used: set `hosts` or `default`')
  const uncovered = hosts.filter((host) => !coversHost(leaf, host))
  if (uncovered.length > 0) warnings.push(`does not cover ${uncovered.join(', ')}`)
  return warnings.map((message) => ({ path: 'spec.certificate', message }))
}

/** Parses each certificate of a PEM text. Damaged ones are null. OpenSSL silently skips those in a list of authorities. */
export function readChain(pem: string): readonly (X509Certificate | null)[] {
  const blocks = pem.split(/(?=-----BEGIN )/)
  return blocks
    .filter((block) => block.startsWith('-----BEGIN CERT'))
    .map((block) => readCertificate(block))
}

/** Whether a private key belongs to a certificate. Both are PEM. */
export function keyMatchesCertificate(cert: string, key: string): boolean {
  try {
    return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))
  } catch {
    return false
  }
}
