import { X509Certificate } from 'node:crypto'

/** Parses PEM or DER. Returns null for anything else. */
export function readCertificate(data: string | Uint8Array): X509Certificate | null {
  try {
    return new X509Certificate(data)
  } catch {
    return null
  }
}
