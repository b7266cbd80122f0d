import { X509Certificate } from 'node:crypto'

// No schemas here, so that gateways can load this file.

/**
 * Returns the hosts that a Certificate is shown for, in lower case: its own list, or the DNS names in it (RFC 6125
 * 6.4).
 */
export function hostsOfCertificate({
  hosts,
  certificate,
}: {
  readonly hosts?: readonly string[] | undefined
  readonly certificate: string
}): readonly string[] {
  return (hosts ?? namesIn(new X509Certificate(certificate))).map((host) => host.toLowerCase())
}

function namesIn({ subjectAltName }: X509Certificate): readonly string[] {
  return Array.from((subjectAltName ?? '').matchAll(/DNS:([^\s,"]+)/g), ([, name = '']) => name)
}
