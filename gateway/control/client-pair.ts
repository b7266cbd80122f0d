import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { identityOf, readCertificate, type TokenMark } from '../../shared/callers/certificate.ts'
import { CERTIFICATE_BACKDATE_MS } from '../../shared/limits.ts'
import { replaceFile } from '../../shared/process/files.ts'

/** The gateway's private key and its certificate from the cluster, in PEM. */
export type ClientPair = {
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

const KEY_END = '-----END PRIVATE KEY-----\n'

/** Creates a new key pair, without a certificate. */
export function newKey(): { readonly publicKey: KeyObject; readonly privateKey: KeyObject } {
  return generateKeyPairSync('ed25519')
}

/** Combines a certificate with its key. Null if they do not match. */
export function pairOf(key: string, cert: string): ClientPair | null {
  const certificate = readCertificate(cert)
  const identity = certificate === null ? null : identityOf(certificate)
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
export function isValid({ validFromMs, validToMs }: ClientPair, nowMs: number): boolean {
  return validFromMs <= nowMs && nowMs < validToMs
}

/** Reads `<data-dir>/gateway.pem`, newest pair first. Omits pairs that are damaged or for another gateway. */
export async function readPairs(dataDir: string, name: string): Promise<readonly ClientPair[]> {
  // Without the file, the gateway enrols again.
  const text = await readFile(join(dataDir, 'gateway.pem'), 'utf8').catch(() => '')
  return text.split(/(?=-----BEGIN PRIVATE KEY-----)/).flatMap((both) => {
    const end = both.indexOf(KEY_END) + KEY_END.length
    const pair = pairOf(both.slice(0, end), both.slice(end))
    return pair?.name === name ? [pair] : []
  })
}

/** Saves the pairs for the next start. Only the owner can read the file. */
export async function writePairs(dataDir: string, pairs: readonly ClientPair[]): Promise<void> {
  await mkdir(dataDir, { recursive: true })
  await replaceFile(join(dataDir, 'gateway.pem'), pairs.map(({ key, cert }) => key + cert).join(''))
}
