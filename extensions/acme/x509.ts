import { createPrivateKey, createPublicKey, generateKeyPair, hash } from 'node:crypto'
import { isIP } from 'node:net'
import { promisify } from 'node:util'
import * as x509 from '#shared/net/x509.ts'
import { alternativeNames } from '#shared/net/self-signed.ts'

const ECDSA = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const RSA = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' } as const
/** RFC 8737 6.1. */
const ACME_IDENTIFIER = '1.3.6.1.5.5.7.1.31'
const DAY_MS = 86_400_000

/** Creates a private key, as PEM. */
export async function createKey(type: 'ecdsa' | 'rsa' = 'ecdsa'): Promise<string> {
  const generate = promisify(generateKeyPair)
  const { privateKey } = await (type === 'rsa'
    ? generate('rsa', { modulusLength: 2048 })
    : generate('ec', { namedCurve: 'P-256' }))
  return privateKey.export({ type: 'pkcs8', format: 'pem' })
}

/** Creates a signing request in base64url. It has no common name, which authorities treat differently. */
export async function createRequest(key: string, hosts: readonly string[]): Promise<string> {
  const options = { ...(await createSigner(key)), extensions: alternativeNames(hosts) }
  const request = await x509.Pkcs10CertificateRequestGenerator.create(options, crypto)
  return request.toString('base64url')
}

/** Creates the certificate that answers a TLS-ALPN-01 challenge (RFC 8737 3), as PEM. */
export async function createProof(
  key: string,
  host: string,
  keyAuthorization: string,
  nowMs: number,
): Promise<string> {
  // An OCTET STRING of 32 bytes.
  const digest = Uint8Array.of(4, 32, ...hash('sha256', keyAuthorization, 'buffer'))
  const made = await x509.X509CertificateGenerator.createSelfSigned(
    {
      ...(await createSigner(key)),
      name: [{ CN: ['ACME challenge'] }],
      notBefore: new Date(nowMs - DAY_MS),
      notAfter: new Date(nowMs + 30 * DAY_MS),
      extensions: [...alternativeNames([host]), new x509.Extension(ACME_IDENTIFIER, true, digest)],
    },
    crypto,
  )
  return made.toString('pem')
}

/** The server name that an authority sends for a host. For an address, it is its reverse DNS name (RFC 8738 6). */
export function toServerName(host: string): string {
  if (isIP(host) === 0) return host
  if (isIP(host) === 4) return `${host.split('.').reverse().join('.')}.in-addr.arpa`
  const [head = [], tail = []] = host
    .split('::')
    .map((part) => (part === '' ? [] : part.split(':')))
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill(''), ...tail]
  const digits = groups.flatMap((group) => group.padStart(4, '0').split(''))
  return `${digits.reverse().join('.')}.ip6.arpa`
}

/** The id of a certificate for ARI (RFC 9773 4.1). Null if it has no authority key identifier. */
export function computeRenewalId(chain: string): string | null {
  const leaf = new x509.X509Certificate(x509.PemConverter.decodeFirst(chain))
  const keyId = leaf.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId
  if (keyId === undefined) return null
  // The DER bytes of a positive integer start with 00 if its first bit is set.
  const serial = /^[89a-f]/i.test(leaf.serialNumber) ? `00${leaf.serialNumber}` : leaf.serialNumber
  return [keyId, serial].map((hex) => Buffer.from(hex, 'hex').toString('base64url')).join('.')
}

async function createSigner(pem: string) {
  const key = createPrivateKey(pem)
  const signingAlgorithm = key.asymmetricKeyType === 'rsa' ? RSA : ECDSA
  const [pkcs8, spki] = [
    key.export({ type: 'pkcs8', format: 'der' }),
    createPublicKey(key).export({ type: 'spki', format: 'der' }),
  ]
  const keys = {
    privateKey: await crypto.subtle.importKey('pkcs8', pkcs8, signingAlgorithm, false, ['sign']),
    publicKey: await crypto.subtle.importKey('spki', spki, signingAlgorithm, true, ['verify']),
  }
  return { signingAlgorithm, keys }
}
