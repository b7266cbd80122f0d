// Events that a gateway finds by comparing its state at intervals.
import { X509Certificate } from 'node:crypto'
import type { UpstreamReport } from '#gateway/upstream/report.ts'
import type { CERTIFICATE_EVENT, TargetEventName } from '#shared/definitions/events.ts'

/** A Certificate expires soon or has expired. */
export type CertificateEvent = {
  readonly event: typeof CERTIFICATE_EVENT
  readonly certificate: string
  readonly expiresAt: string
}

/** A change of a target, or of an upstream's breaker. */
export type TargetEvent = {
  readonly event: TargetEventName
  readonly upstream: string
  /** Null: the event concerns the whole upstream. */
  readonly target: string | null
  /** Why the target may not be called, or why its last check failed. Null if neither applies. */
  readonly reason: string | null
}

/** Finds changes by comparing successive reports. Targets that appear for the first time count too. */
export class TargetEvents {
  #down: ReadonlySet<string> = new Set()
  #open: ReadonlySet<string> = new Set()

  poll(upstreams: readonly UpstreamReport[]): readonly TargetEvent[] {
    const events: TargetEvent[] = []
    const down = new Set<string>()
    const open = new Set<string>()
    for (const { upstream, breaker, targets } of upstreams) {
      const wasOpen = this.#open.has(upstream)
      // A half-open breaker may open again, so do not report it.
      const isOpen = breaker === 'open' || (breaker === 'half-open' && wasOpen)
      if (isOpen) open.add(upstream)
      const event = isOpen ? 'breaker-open' : 'breaker-closed'
      if (isOpen !== wasOpen) events.push({ event, upstream, target: null, reason: null })
      for (const { url, state, denied, lastCheck } of targets) {
        const key = `${upstream} ${url}`
        const isDown = state === 'down' || state === 'ejected'
        if (isDown) down.add(key)
        if (isDown === this.#down.has(key)) continue
        const reason = isDown ? (denied ?? lastCheck?.failure ?? null) : null
        events.push({ event: isDown ? 'target-down' : 'target-up', upstream, target: url, reason })
      }
    }
    this.#down = down
    this.#open = open
    return events
  }
}

/** How long before expiry we warn about a Certificate, and how often. */
const CERTIFICATE_WARNING_MS = 30 * 86_400_000
const CERTIFICATE_REMINDER_MS = 86_400_000
/** With an issuer, a renewal is overdue only when this share of the lifetime is left. The whole lifetime may be six days. */
export const RENEWAL_OVERDUE_SHARE = 1 / 4

/**
 * Reports Certificates that expire within CERTIFICATE_WARNING_MS. Repeats this every CERTIFICATE_REMINDER_MS until they are
 * replaced.
 */
export class CertificateEvents {
  readonly #known = new Map<
    string,
    { readonly endsAtMs: number; readonly warningMs: number; reportedAtMs: number }
  >()

  /** `pem`: the certificate, possibly followed by its chain. Unreadable ones are reported elsewhere. Warnings start when no more than `share` of its lifetime is left. */
  put(name: string, pem: string, share = 1): void {
    this.#known.delete(name)
    try {
      const { validFromDate, validToDate } = new X509Certificate(pem)
      const endsAtMs = validToDate.getTime()
      const warningMs = Math.min(
        CERTIFICATE_WARNING_MS,
        share * (endsAtMs - validFromDate.getTime()),
      )
      this.#known.set(name, { endsAtMs, warningMs, reportedAtMs: -Infinity })
    } catch {
      // It is quarantined, or not issued yet.
    }
  }

  delete(name: string): void {
    this.#known.delete(name)
  }

  poll(nowMs: number): readonly CertificateEvent[] {
    const events: CertificateEvent[] = []
    for (const [certificate, known] of this.#known) {
      if (known.endsAtMs - nowMs > known.warningMs) continue
      if (nowMs - known.reportedAtMs < CERTIFICATE_REMINDER_MS) continue
      known.reportedAtMs = nowMs
      const expiresAt = new Date(known.endsAtMs).toISOString()
      events.push({ event: 'certificate-expires', certificate, expiresAt })
    }
    return events
  }
}
