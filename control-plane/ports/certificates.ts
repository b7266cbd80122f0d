import type { X509Certificate } from 'node:crypto'
import type { CertificateIdentity } from '#shared/callers/certificate.ts'

/** This node's certificate and key. Each renewal replaces both. */
export type NodeCredentials = PairSource & {
  /** Certificate of the authority that issued this one, and those of all nodes and gateways of the cluster. */
  readonly authority: X509Certificate
  /** The secret of the authority; null until a member provides it. */
  readonly seed: Uint8Array | null
}

/** A certificate and its key in PEM. They may be replaced while they are in use. */
export type PairSource = {
  readonly pair: { readonly key: string; readonly cert: string }
  /** Called after each replacement. Returns a function that unregisters it. */
  onRenewal(listener: () => void): () => void
}

/** What the peer of a connection has proved about itself. */
export type Proof =
  /** The connection is not encrypted, so it proves nothing. */
  | { readonly type: 'plain' }
  | { readonly type: 'certificate'; readonly certificate: CertificateIdentity }
  /** The peer presented no certificate. */
  | { readonly type: 'no-certificate' }
  /** The peer's certificate is not accepted, or the peer used the wrong protocol. The reason is human-readable. */
  | { readonly type: 'refused'; readonly reason: string }

/** The revoked certificates of the cluster. */
export type Revocations = {
  /** Why this certificate is revoked; null if it is valid. */
  reasonFor(certificate: CertificateIdentity): string | null
  /** Called when certificates may have been revoked. Returns a function that unregisters it. */
  onChange(listener: () => void): () => void
}
