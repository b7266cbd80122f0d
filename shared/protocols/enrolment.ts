import { createPublicKey, sign, verify, type KeyObject } from 'node:crypto'
import type { CertificateRole } from '../callers/certificate.ts'

/**
 * A request of a node or gateway for a certificate, signed with the private key that the certificate will belong to.
 */
export type EnrolmentRequest = {
  readonly role: CertificateRole
  readonly name: string
  /** Null for a gateway. */
  readonly nodeId: number | null
  /** Names and addresses of a node. Empty for a gateway. */
  readonly hosts: readonly string[]
  /** SubjectPublicKeyInfo (RFC 5280 4.1.2.7) of an Ed25519 key, in base64url. */
  readonly publicKey: string
  /** Signs all other fields. In base64url. */
  readonly signature: string
}

type UnsignedRequest = Omit<EnrolmentRequest, 'publicKey' | 'signature'>

/** Creates a request, signed with the private key. */
export function signEnrolment(
  asked: UnsignedRequest,
  keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject },
): EnrolmentRequest {
  const publicKey = keys.publicKey.export({ type: 'spki', format: 'der' }).toString('base64url')
  const signature = sign(null, signedText({ ...asked, publicKey }), keys.privateKey)
  return { ...asked, publicKey, signature: signature.toString('base64url') }
}

/**
 * Returns the public key of a request if its signature is valid. Returns null otherwise, and for other types of keys.
 */
export function keyOfEnrolment(request: EnrolmentRequest): KeyObject | null {
  try {
    const der = Buffer.from(request.publicKey, 'base64url')
    const key = createPublicKey({ key: der, type: 'spki', format: 'der' })
    if (key.asymmetricKeyType !== 'ed25519') return null
    const signature = Buffer.from(request.signature, 'base64url')
    return verify(null, signedText(request), key, signature) ? key : null
  } catch {
    return null // Not a key. OpenSSL's error would not be helpful.
  }
}

function signedText(asked: Omit<EnrolmentRequest, 'signature'>): Buffer {
  const { role, name, nodeId, hosts, publicKey } = asked
  // The schemas exclude line breaks from all fields.
  const words = ['raftway-enrolment', role, name, String(nodeId), hosts.join(','), publicKey]
  return Buffer.from(words.join('\n'))
}
