import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiContext } from '#control-plane/api/context.ts'
import { backoffMs } from '#shared/base/backoff.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { AcmeClient, AcmeError } from './client.ts'
import type { Issuance } from './issuance.ts'

/** How long one attempt waits for a validation or a certificate. The order stays, and a later attempt continues it. */
const POLL_MS_MAX = 120_000

/** One run for one Certificate. `signal` aborts when the node stops leading, or a user changes the Certificate. */
export type Attempt = {
  readonly api: ApiContext
  readonly guard: TargetGuard
  readonly signal: AbortSignal
  readonly issuance: Issuance
  /** Outlives the attempt, but not the leadership. `order` is the URL of an order. */
  readonly memory: {
    /** When its TXT records have propagated. */
    published?: { readonly order: string; readonly dueAtMs: number }
    /** Since when it has waited only for some of the gateways, by the monotonic clock. */
    delayed?: { readonly order: string; readonly sinceMs: number }
  }
}

/** Connects to the Certificate's authority, without an account. Rejects with AcmeError. */
export function openClient({ api, guard, signal, issuance }: Attempt): Promise<AcmeClient> {
  const { directory, acme } = issuance
  return AcmeClient.open({
    directory,
    trust: acme.trust,
    guard,
    signal,
    now: () => api.clock.now(),
  })
}

/** Repeats `check` until it returns null. Otherwise it returns the time from Retry-After, or 0. Rejects with AcmeError after POLL_MS_MAX. */
export async function poll(
  { api: { clock }, signal }: Attempt,
  what: string,
  check: () => Promise<number | null>,
): Promise<void> {
  const endMs = clock.now() + POLL_MS_MAX
  for (let step = 0; ; step++) {
    const retryAtMs = await check()
    if (retryAtMs === null) return
    const pauseMs = Math.max(retryAtMs - clock.now(), backoffMs(step, 250, 5_000))
    if (clock.now() + pauseMs > endMs)
      throw new AcmeError(`the authority has not finished ${what} yet`, {
        isTemporary: true,
        retryAtMs,
      })
    await sleep(pauseMs, undefined, { signal })
  }
}
