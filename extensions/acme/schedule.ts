// When to renew and when to retry. All times are in milliseconds since 1970.
import { hash, X509Certificate } from 'node:crypto'
import { backoffMs } from '#shared/base/backoff.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS

/** The validity of a certificate. */
export type Validity = { readonly fromMs: number; readonly toMs: number }

/** Reads the validity of the first certificate of a chain. */
export function readValidity(chain: string): Validity {
  const { validFromDate, validToDate } = new X509Certificate(chain)
  return { fromMs: validFromDate.getTime(), toMs: validToDate.getTime() }
}

/** The validity of a new certificate from now on. Authorities backdate its start by up to an hour, which may be most of a short lifetime. */
export function remainingValidity(chain: string, nowMs: number): Validity {
  const { fromMs, toMs } = readValidity(chain)
  return { fromMs: nowMs < toMs ? Math.max(fromMs, nowMs) : fromMs, toMs }
}

/** The renewal without ARI: after two thirds of the lifetime, or after half of one below ten days, which leaves more time for repairs. */
export function renewalByLifetime({ fromMs, toMs }: Validity): number {
  const lifetimeMs = toMs - fromMs
  return Math.round(fromMs + lifetimeMs * (lifetimeMs < 10 * DAY_MS ? 1 / 2 : 2 / 3))
}

/**
 * The renewal within the authority's window (RFC 9773 4.2). The certificate decides the position, so that every leader chooses the same
 * time. A tenth of the lifetime is always left.
 */
export function renewalInWindow(chain: string, window: Validity): number {
  const { fromMs, toMs } = readValidity(chain)
  const share = hash('sha256', chain, 'buffer').readUInt32BE() / 2 ** 32
  const chosenMs = window.fromMs + share * (window.toMs - window.fromMs)
  return Math.round(Math.min(chosenMs, toMs - (toMs - fromMs) / 10))
}

/** How long a renewed certificate is kept at least. Without it, a wrong clock or a window in the past would cause endless orders. */
export function minimumAgeMs({ fromMs, toMs }: Validity): number {
  return Math.round(Math.min(HOUR_MS, (toMs - fromMs) / 4))
}

/** When to read the window again. `retryAtMs` is what the authority asks for, or 0. */
export function nextWindowCheck(
  { fromMs, toMs }: Validity,
  nowMs: number,
  retryAtMs: number,
): number {
  const askedMs = retryAtMs === 0 ? 6 * HOUR_MS : Math.max(MINUTE_MS, retryAtMs - nowMs)
  return nowMs + Math.max(1_000, Math.min(askedMs, DAY_MS, (toMs - fromMs) / 10))
}

/** Let's Encrypt allows five failed validations per hour for a host. These pauses allow four in the first hour, and then four per day. */
const REFUSED_PAUSES_MS = [MINUTE_MS, 5 * MINUTE_MS, 15 * MINUTE_MS, HOUR_MS, 3 * HOUR_MS]

/** The pause after the authority has refused an order for the `count`th time. */
export function pauseAfterRefusalMs(count: number): number {
  return REFUSED_PAUSES_MS[count - 1] ?? 6 * HOUR_MS
}

/** The pause after the `count`th failure that used up no limit, such as an unreachable authority. */
export function pauseAfterOutageMs(count: number): number {
  return backoffMs(count - 1, 2_000, 30 * MINUTE_MS)
}
