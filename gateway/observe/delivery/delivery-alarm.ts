import type { Alarms } from '#shared/base/alarms.ts'

/** The possible faults of a delivery, in the order in which its alarm lists them. */
const FAULTS = ['send', 'late', 'refused', 'read', 'write', 'warning'] as const

/** A destination's single alarm, raised while its delivery has any fault. */
export class DeliveryAlarm {
  readonly #alarms: Alarms
  readonly #name: string
  readonly #reasons = new Map<(typeof FAULTS)[number], string>()
  #isClosed = false

  constructor(alarms: Alarms, name: string) {
    this.#alarms = alarms
    this.#name = name
  }

  /** Sets the reason for a fault. Null clears it. */
  set(fault: (typeof FAULTS)[number], reason: string | null): void {
    if (this.#isClosed || reason === (this.#reasons.get(fault) ?? null)) return
    // A warning may last for weeks. A failure must still be logged when it begins and ends.
    const wasWarning = this.#isWarningOnly()
    if (reason === null) this.#reasons.delete(fault)
    else this.#reasons.set(fault, reason)
    if (this.#reasons.size === 0 || wasWarning !== this.#isWarningOnly())
      this.#alarms.clear(this.#name)
    const reasons = FAULTS.flatMap((each) => this.#reasons.get(each) ?? [])
    if (reasons.length > 0) this.#alarms.raise(this.#name, reasons.join(' '))
  }

  /** Clears the alarm permanently. A new destination may then use its name. */
  close(): void {
    this.#isClosed = true
    this.#alarms.clear(this.#name)
  }

  #isWarningOnly(): boolean {
    return this.#reasons.size === 1 && this.#reasons.has('warning')
  }
}

/**
 * Removes the body of an HTTP response from a reason. A server may echo credentials or records, and everyone who can list
 * gateways sees alarms.
 */
export function withoutBody(reason: string): string {
  return reason.replace(/\b(status \d{3}): .*/s, '$1')
}
