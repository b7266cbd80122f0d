import type { X509Certificate } from 'node:crypto'
import { pemBodies } from '#shared/routing/client-rules.ts'
import type { ClientCertificateFacts } from '../../http/exchange.ts'
import { readCertificate } from '#shared/text/read-certificate.ts'

/** Reads a client certificate. `verifiedBy`: see ClientCertificateFacts. */
export function parseClientCertificate(
  certificate: X509Certificate,
  verifiedBy: string | null,
): ClientCertificateFacts {
  // Despite its type, `subject` is undefined for an empty subject (RFC 5280 4.1.2.6).
  const subject = (certificate.subject as string | undefined) ?? ''
  const { subjectAltName = '', fingerprint256, validToDate } = certificate
  return {
    certificate,
    verifiedBy,
    subject,
    fingerprint: fingerprint256,
    alternativeNames: subjectAltName,
    validToMs: validToDate.getTime(),
  }
}

/** Certificate authorities that are trusted to identify clients. */
export class Authorities {
  readonly pem: string
  readonly #verdicts = new WeakMap<ClientCertificateFacts, boolean>()
  #parsed: ReadonlyMap<string, X509Certificate | null> | null = null

  constructor(pem: string) {
    this.pem = pem
  }

  /**
   * Whether a client certificate comes from one of these authorities: its handshake trusted no others, or one of them signed it.
   * The chain that the client sent cannot decide this, because a resumed session does not contain it.
   */
  trust(client: ClientCertificateFacts): boolean {
    let verdict = this.#verdicts.get(client)
    if (verdict === undefined) {
      verdict = client.verifiedBy === this.pem || this.#verify(client)
      this.#verdicts.set(client, verdict)
    }
    return verdict
  }

  #verify({ certificate, verifiedBy }: ClientCertificateFacts): boolean {
    const own = (this.#parsed ??= new Map(
      pemBodies(this.pem).map((body) => [body, readCertificate(Buffer.from(body, 'base64'))]),
    ))
    if (verifiedBy !== null && pemBodies(verifiedBy).every((body) => own.has(body))) return true
    return own
      .values()
      .some(
        (each) =>
          each !== null && certificate.checkIssued(each) && certificate.verify(each.publicKey),
      )
  }
}
