import { KeyObject } from 'node:crypto'
import { isIP } from 'node:net'
import * as x509 from './x509.ts'
import { CERTIFICATE_BACKDATE_MS } from '../base/bounds.ts'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const

/** Creates a self-signed server certificate for these hosts, valid from `nowMs`. Returns it and its key as PEM. */
export async function createSelfSigned(
  hosts: readonly string[],
  nowMs: number,
  { name, lifetimeMs }: { readonly name: string; readonly lifetimeMs: number },
): Promise<{ readonly key: string; readonly cert: string }> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const made = await x509.X509CertificateGenerator.createSelfSigned(
    {
      name: [{ CN: [name] }],
      notBefore: new Date(nowMs - CERTIFICATE_BACKDATE_MS),
      notAfter: new Date(nowMs + lifetimeMs),
      signingAlgorithm: ALGORITHM,
      keys,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
        ...alternativeNames(hosts),
      ],
    },
    crypto,
  )
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })
  return { key, cert: `${made.toString('pem')}\n` }
}

/** The extension that lists these host names and addresses, or none for an empty list. */
export function alternativeNames(hosts: readonly string[]): x509.Extension[] {
  const names = hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const)
  return names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]
}
