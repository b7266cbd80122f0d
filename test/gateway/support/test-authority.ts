import 'reflect-metadata'
import { webcrypto } from 'node:crypto'
import { isIP } from 'node:net'
import * as x509 from '@peculiar/x509'

export type Pair = { readonly certificate: string; readonly key: string }

const CURVE = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const RSA = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256', publicExponent: Uint8Array.of(1, 0, 1) }
const DAY_MS = 86_400_000

/** A CA for host names and clients, with keys that every TLS library accepts. */
export class TestAuthority {
  readonly pem: string
  readonly #certificate: x509.X509Certificate
  readonly #keys: webcrypto.CryptoKeyPair
  #serial = 1

  private constructor(certificate: x509.X509Certificate, keys: webcrypto.CryptoKeyPair) {
    this.#certificate = certificate
    this.#keys = keys
    this.pem = `${certificate.toString('pem')}\n`
  }

  static async make(name: string): Promise<TestAuthority> {
    x509.cryptoProvider.set(webcrypto)
    const keys = await newKeys()
    const certificate = await x509.X509CertificateGenerator.createSelfSigned({
      name: `CN=${name}`,
      keys,
      serialNumber: '01',
      notBefore: new Date(Date.now() - DAY_MS),
      notAfter: new Date(Date.now() + DAY_MS),
      signingAlgorithm: CURVE,
      extensions: [new x509.BasicConstraintsExtension(true, 1, true)],
    })
    return new TestAuthority(certificate, keys)
  }

  /** A certificate for these names, addresses and URIs. The first one is its subject. Its key is ECDSA, unless `rsaBits` is given. */
  async issue(
    names: readonly string[],
    days = 1,
    rsaBits?: number,
    { fromDays = -1, hasSubject = true } = {},
  ): Promise<Pair> {
    const keys = await newKeys(rsaBits)
    this.#serial += 1
    const certificate = await x509.X509CertificateGenerator.create({
      subject: hasSubject ? `CN=${names[0] ?? ''}` : '',
      issuer: this.#certificate.subject,
      serialNumber: this.#serial.toString(16).padStart(4, '0'),
      notBefore: new Date(Date.now() + fromDays * DAY_MS),
      notAfter: new Date(Date.now() + days * DAY_MS),
      publicKey: keys.publicKey,
      signingKey: this.#keys.privateKey,
      signingAlgorithm: CURVE,
      extensions: [
        new x509.SubjectAlternativeNameExtension(
          names.map(
            (value) =>
              ({
                type: value.includes('://') ? 'url' : isIP(value) === 0 ? 'dns' : 'ip',
                value,
              }) as const,
          ),
          !hasSubject,
        ),
      ],
    })
    const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', keys.privateKey))
    const lines = (der.toString('base64').match(/.{1,64}/g) ?? []).join('\n')
    return {
      certificate: `${certificate.toString('pem')}\n`,
      key: `-----BEGIN PRIVATE KEY-----\n${lines}\n-----END PRIVATE KEY-----\n`,
    }
  }
}

function newKeys(modulusLength?: number): Promise<webcrypto.CryptoKeyPair> {
  const algorithm = modulusLength === undefined ? CURVE : { ...RSA, modulusLength }
  return webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
}
