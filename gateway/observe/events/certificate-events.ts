import { X509Certificate } from 'node:crypto'
import type { CERTIFICATE_EVENT } from '../../../shared/events.ts'

/** How long before expiry we warn about a Certificate, and how often. */
const CERTIFICATE_WARNING_MS = 30 * 86_400_000
const CERTIFICATE_TOLD_MS = 86_400_000

/** A Certificate expires soon or has expired. */
export type CertificateEvent = {
  readonly event: typeof CERTIFICATE_EVENT
  readonly certificate: string
  readonly expiresAt: string
}

/**
 * Reports Certificates that expire within CERTIFICATE_WARNING_MS. Repeats this every CERTIFICATE_TOLD_MS until they are
 * replaced.
 */
export class CertificateEvents {
  readonly #known = new Map<string, { readonly endsAtMs: number; toldAtMs: number }>()

  /** `pem`: the certificate, possibly followed by its chain. Unreadable ones are reported elsewhere. */
  put(name: string, pem: string): void {
    this.#known.delete(name)
    try {
      const endsAtMs = new X509Certificate(pem).validToDate.getTime()
      this.#known.set(name, { endsAtMs, toldAtMs: -Infinity })
    } catch {
      // It is quarantined.
    }
  }

  delete(name: string): void {
    this.#known.delete(name)
  }

  look(nowMs: number): readonly CertificateEvent[] {
    const events: CertificateEvent[] = []
    for (const [certificate, known] of this.#known) {
      if (known.endsAtMs - nowMs > CERTIFICATE_WARNING_MS) continue
      if (nowMs - known.toldAtMs < CERTIFICATE_TOLD_MS) continue
      known.toldAtMs = nowMs
      const expiresAt = new Date(known.endsAtMs).toISOString()
      events.push({ event: 'certificate-expires', certificate, expiresAt })
    }
    return events
  }
}
