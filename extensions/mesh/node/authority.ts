import { createPrivateKey, createPublicKey, hash, randomBytes, type KeyObject } from 'node:crypto'
import * as x509 from '#shared/net/x509.ts'
import { MESH_SUFFIX } from '#shared/definitions/service-identity.ts'
import type { MeshIdentity } from '../identity.ts'

/** Certificates are valid from this long before they are issued, for machines whose clocks are behind. */
const BACKDATE_MS = 3_600_000

const ED25519 = { name: 'Ed25519' } as const
/** The fixed prefix of a PKCS #8 Ed25519 key, before its 32 key bytes (RFC 8410 7). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex')

type RootKey = {
  readonly name: string
  readonly privateKey: x509.X509CertificateCreateWithKeyParams['signingKey']
  readonly publicKey: x509.PublicKey
}

/** The content of a certificate. The caller has verified all of it. Times are in milliseconds since 1970. */
type CertificateRequest = Omit<MeshIdentity, 'certificate'> & {
  readonly publicKey: KeyObject
  readonly nowMs: number
}

/** Issues the certificates of sidecars. */
export type MeshAuthority = {
  /** The root certificates as PEM, oldest first. */
  readonly roots: readonly string[]
  /** Returns the chain of a new certificate, as PEM. */
  issue(request: CertificateRequest): Promise<string>
}

/**
 * Derives the roots from their seeds of 32 bytes, oldest first. All nodes get the same bytes, because Ed25519 signatures are
 * deterministic. Each root also signs its successor, and chains contain these links. So a sidecar that has not heard of a rotation accepts
 * new certificates, and a rotation needs no coordination.
 */
export async function openMeshAuthority(seeds: readonly Uint8Array[]): Promise<MeshAuthority> {
  const keys = await Promise.all(seeds.map(deriveKey))
  const roots = await Promise.all(keys.map((key) => signRoot(key, key)))
  const links = await Promise.all(
    keys.flatMap((key, at) => {
      const previous = keys[at - 1]
      return previous === undefined ? [] : [signRoot(key, previous)]
    }),
  )
  const signer = keys.at(-1) as RootKey // The schema requires one root.
  return {
    roots,
    issue: async (request) => [await signLeaf(request, signer), ...links.toReversed()].join('\n'),
  }
}

async function deriveKey(seed: Uint8Array): Promise<RootKey> {
  const pkcs8 = Buffer.concat([PKCS8_HEAD, seed])
  const key = createPrivateKey({ key: pkcs8, format: 'der', type: 'pkcs8' })
  const spki = createPublicKey(key).export({ format: 'der', type: 'spki' })
  return {
    name: `CN=Raftway mesh root ${hash('sha256', spki).slice(0, 16)}`,
    privateKey: await crypto.subtle.importKey('pkcs8', pkcs8, ED25519, false, ['sign']),
    publicKey: new x509.PublicKey(spki),
  }
}

function signRoot({ name, publicKey }: RootKey, signer: RootKey): Promise<string> {
  const { cRLSign, keyCertSign } = x509.KeyUsageFlags
  return sign(signer, {
    serial: hash('sha256', name + signer.name),
    subject: name,
    publicKey,
    notBefore: new Date('2020-01-01T00:00:00Z'),
    notAfter: new Date('2119-12-31T23:59:59Z'),
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
    ],
  })
}

/** Most TLS libraries check only DNS names, so the certificate has one besides its SPIFFE ID. */
function signLeaf(request: CertificateRequest, signer: RootKey): Promise<string> {
  const { clusterId, credential, gateway, group, revision, uri } = request
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage
  return sign(signer, {
    serial: randomBytes(16).toString('hex'),
    // 2.5.4.5 is the attribute `serialNumber` of X.520.
    subject: [
      { CN: [gateway] },
      { OU: [credential] },
      { O: [clusterId] },
      { '2.5.4.5': [String(revision)] },
    ],
    publicKey: new x509.PublicKey(request.publicKey.export({ format: 'der', type: 'spki' })),
    notBefore: new Date(request.nowMs - BACKDATE_MS),
    notAfter: new Date(request.validToMs),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
      new x509.SubjectAlternativeNameExtension([
        { type: 'url', value: uri },
        { type: 'dns', value: group + MESH_SUFFIX },
      ]),
    ],
  })
}

async function sign(
  signer: RootKey,
  {
    serial,
    extensions,
    ...content
  }: {
    readonly serial: string
    readonly subject: string | x509.JsonName
    readonly publicKey: x509.PublicKey
    readonly notBefore: Date
    readonly notAfter: Date
    readonly extensions: readonly x509.Extension[]
  },
): Promise<string> {
  const certificate = await x509.X509CertificateGenerator.create(
    {
      ...content,
      // RFC 5280 4.1.2.2: positive, and at most 20 bytes.
      serialNumber: `4${serial.slice(0, 31)}`,
      issuer: signer.name,
      signingAlgorithm: ED25519,
      signingKey: signer.privateKey,
      extensions: [
        ...extensions,
        await x509.SubjectKeyIdentifierExtension.create(content.publicKey, false, crypto),
        await x509.AuthorityKeyIdentifierExtension.create(signer.publicKey, false, crypto),
      ],
    },
    crypto,
  )
  return certificate.toString('pem')
}
