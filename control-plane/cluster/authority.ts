import { createHash, createPrivateKey, createPublicKey, hkdfSync, webcrypto } from 'node:crypto'
import { X509Certificate, type KeyObject } from 'node:crypto'
import * as x509 from '#shared/net/x509.ts'
import { alternativeNames } from '#shared/net/self-signed.ts'
import { assert } from '#shared/base/assert.ts'
import {
  AUTHORITY_NAME,
  computeFingerprint,
  textOfMark,
  type CertificateRole,
  type TokenMark,
} from '#shared/callers/certificate.ts'

/** Bytes of the seed from which a cluster authority is derived. */
export const AUTHORITY_SEED_BYTES = 32

/** The content of a certificate to issue. The caller has verified all of it. */
export type CertificateRequest = {
  readonly role: CertificateRole
  readonly name: string
  readonly nodeId: number | null
  readonly clusterId: string | null
  /** The token that enrolled the holder, if there was one. */
  readonly token?: TokenMark | null
  readonly publicKey: KeyObject
  /** Host names and addresses of the holder. */
  readonly hosts: readonly string[]
  readonly validFromMs: number
  readonly validToMs: number
  /** 128 random bits in hexadecimal. */
  readonly serial: string
}

/** The certificate authority for the nodes and gateways of a cluster. Its owner can issue any certificate. */
export type Authority = {
  /** The secret from which key and certificate are derived. */
  readonly seed: Uint8Array
  readonly certificate: X509Certificate
  /** Fingerprint of the certificate, as join tokens contain it. */
  readonly fingerprint: string
  issue(request: CertificateRequest): Promise<X509Certificate>
}

const ALGORITHM = { name: 'Ed25519' } as const
/** The fixed prefix of a PKCS #8 Ed25519 key, before its 32 key bytes (RFC 8410 7). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex')

/**
 * Derives the authority from its seed. The same seed gives the same key and a byte-identical certificate on every node.
 * So nodes that share only a founding token agree on the authority before they form a cluster. This works because
 * Ed25519 signatures are deterministic (RFC 8032 5.1.6) and all other fields are constant.
 */
export async function openAuthority(seed: Uint8Array): Promise<Authority> {
  assert(seed.length === AUTHORITY_SEED_BYTES, 'an authority is derived from 32 bytes')
  const keys = await deriveKeys(seed)
  const certificate = await selfSigned(keys)
  return {
    seed,
    certificate,
    fingerprint: computeFingerprint(certificate.raw),
    issue: (request) => issue(request, keys, certificate),
  }
}

type Keys = {
  readonly privateKey: webcrypto.CryptoKey
  readonly publicKey: webcrypto.CryptoKey
  readonly spki: Buffer
}

async function deriveKeys(seed: Uint8Array): Promise<Keys> {
  const secret = Buffer.from(hkdfSync('sha256', seed, '', 'raftway cluster authority key', 32))
  const pkcs8 = Buffer.concat([PKCS8_HEAD, secret])
  const key = createPrivateKey({ key: pkcs8, format: 'der', type: 'pkcs8' })
  const spki = createPublicKey(key).export({ format: 'der', type: 'spki' })
  const { subtle } = webcrypto
  return {
    spki,
    privateKey: await subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']),
    publicKey: await subtle.importKey('spki', spki, ALGORITHM, true, ['verify']),
  }
}

async function selfSigned(keys: Keys): Promise<X509Certificate> {
  const { KeyUsageFlags } = x509
  const made = await x509.X509CertificateGenerator.createSelfSigned(
    {
      serialNumber: positive(createHash('sha256').update(keys.spki).digest('hex').slice(0, 32)),
      name: [{ CN: [AUTHORITY_NAME] }],
      notBefore: new Date('2020-01-01T00:00:00Z'),
      notAfter: new Date('2119-12-31T23:59:59Z'),
      signingAlgorithm: ALGORITHM,
      keys,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  )
  return new X509Certificate(Buffer.from(made.rawData))
}

async function issue(
  request: CertificateRequest,
  keys: Keys,
  authority: X509Certificate,
): Promise<X509Certificate> {
  const { role, publicKey, serial, validFromMs, validToMs } = request
  const spki = publicKey.export({ format: 'der', type: 'spki' })
  const subjectKey = await x509.SubjectKeyIdentifierExtension.create(
    new x509.PublicKey(spki),
    false,
    webcrypto,
  )
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage
  const made = await x509.X509CertificateGenerator.create(
    {
      serialNumber: positive(serial),
      subject: buildSubject(request),
      issuer: new x509.X509Certificate(authority.raw).subjectName,
      notBefore: new Date(validFromMs),
      notAfter: new Date(validToMs),
      signingAlgorithm: ALGORITHM,
      publicKey: new x509.PublicKey(spki),
      signingKey: keys.privateKey,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        // A gateway's certificate must not be accepted as a node's, even by clients that check only the signature.
        new x509.ExtendedKeyUsageExtension(
          role === 'node' ? [serverAuth, clientAuth] : [clientAuth],
        ),
        ...alternativeNames(request.hosts),
        subjectKey,
        await x509.AuthorityKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  )
  return new X509Certificate(Buffer.from(made.rawData))
}

function buildSubject(request: CertificateRequest): x509.JsonName {
  const { role, name, nodeId, clusterId, token = null } = request
  return [
    { CN: [name] },
    { OU: [role] },
    ...(clusterId === null ? [] : [{ O: [clusterId] }]),
    ...(nodeId === null ? [] : [{ [SERIAL_NUMBER]: [String(nodeId)] }]),
    ...(token === null ? [] : [{ [DN_QUALIFIER]: [textOfMark(token)] }]),
  ]
}

/**
 * The X.520 attribute `serialNumber` (6.2.9), which distinguishes equal names. It is not the certificate's serial
 * number.
 */
const SERIAL_NUMBER = '2.5.4.5'
const DN_QUALIFIER = '2.5.4.46'

/**
 * Clears the sign bit and sets the next bit. Serial numbers must be positive (RFC 5280 4.1.2.2), and this gives all the
 * same length.
 */
function positive(serial: string): string {
  assert(/^[0-9a-f]{32}$/.test(serial), 'a serial number is 128 bits')
  const first = (Number.parseInt(serial.slice(0, 2), 16) & 0x3f) | 0x40
  return first.toString(16) + serial.slice(2)
}
