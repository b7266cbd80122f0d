import { createPrivateKey, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { validityFault } from '#shared/callers/certificate.ts'
import type { Logger } from '#shared/base/logger.ts'
import { createSelfSigned } from '#shared/net/self-signed.ts'
import type { Clock } from '../base/clock.ts'
import type { CredentialFiles, KeyPair } from './credential-files.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** Apple's systems reject certificates that are valid for more than 825 days. */
const LIFETIME_MS = 800 * 24 * 3_600_000

/**
 * Returns the API's certificate for clients without Ed25519, such as browsers. It is self-signed, because they cannot
 * verify a signature of the cluster authority either. It is kept across restarts, so that a browser's exception for it
 * lasts. A start replaces it if half of its lifetime has passed, or if it lacks one of `hosts`.
 */
export async function openBrowserPair(
  hosts: readonly string[],
  {
    files,
    clock,
    logger,
  }: { readonly files: CredentialFiles; readonly clock: Clock; readonly logger: Logger },
): Promise<KeyPair> {
  // A damaged file is replaced: only browsers' certificate exceptions depend on it.
  let pair = await files.readPair('browser.pem').catch(() => null)
  if (pair === null || !isUsable(pair, hosts, clock.now())) {
    pair = await createSelfSigned(hosts, clock.now(), {
      name: 'Raftway console',
      lifetimeMs: LIFETIME_MS,
    })
    await files.writePair(pair, 'browser.pem')
  }
  const { fingerprint256: sha256 } = new X509Certificate(pair.cert)
  logger.info({ sha256 }, 'browsers get a self-signed certificate')
  return pair
}

function isUsable({ key, cert }: KeyPair, hosts: readonly string[], nowMs: number): boolean {
  const certificate = readCertificate(cert)
  if (certificate === null) return false
  const isValid = (ms: number) => validityFault(certificate, ms) === null
  const covers = (host: string) =>
    isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)
  try {
    const isFresh = isValid(nowMs) && isValid(nowMs + LIFETIME_MS / 2)
    return isFresh && hosts.every(covers) && certificate.checkPrivateKey(createPrivateKey(key))
  } catch {
    return false // The key is damaged.
  }
}
