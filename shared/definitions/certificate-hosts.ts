import { X509Certificate } from 'node:crypto'
import { formatAddress, parseAddress } from '../addresses/ip-address.ts'

// No schemas here, so that gateways can load this file.

/**
 * Returns the hosts that a Certificate is served for, in lower case: its own list, or the DNS names and IP addresses in it (RFC 6125 6.4).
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
  const names = (subjectAltName ?? '').matchAll(/(?:DNS|IP Address):([^\s,"]+)/g)
  return Array.from(names, ([, name = '']) => {
    const address = parseAddress(name)
    return address === null ? name : formatAddress(address)
  })
}
