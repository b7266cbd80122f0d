import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PluginServices } from 'raftway/plugin'
import { backoffMs } from 'raftway/util'
import { REMOTE_RETRY_MS_MIN } from '#plugins/auth/bounds.ts'
import { RENEWAL_MS_MAX, SESSION_OVERLAP_MS } from './bounds.ts'
import { randomText, type CookieSeal } from './cookies.ts'
import type { ProviderClient } from './provider.ts'
import { refreshed, type Session } from './session.ts'
import type { Renewals } from './service.ts'

/**
 * The renewed session, or why there is none. unavailable: the provider does not respond. too-large: the session no longer
 * fits into cookies. uncoordinated: another worker may have used the refresh token, so it was not sent.
 */
export type RenewalOutcome = Session | 'refused' | 'unavailable' | 'too-large' | 'uncoordinated'

type RenewalDependencies = Pick<PluginServices, 'epochMs'> & {
  readonly renewals: Renewals
  readonly client: ProviderClient
  readonly seal: CookieSeal
}

const POLL_MS_MIN = 10
const POLL_MS_MAX = 200
/** A renewal may need the provider's metadata, tokens, keys and UserInfo. */
const CALLS_MAX = 4

/**
 * Renews a session, or waits for the worker that does, on any gateway. Providers rotate refresh tokens, and some end the
 * session if one is used twice (RFC 9700 4.14.2). Never rejects.
 */
export async function renewOnce(
  session: Session,
  { client, seal, renewals, epochMs }: RenewalDependencies,
): Promise<RenewalOutcome> {
  const { refreshToken, refreshAtMs } = session
  // The time is included because some providers never change the refresh token.
  const key = createHash('sha256').update(`${refreshAtMs} ${refreshToken}`).digest('base64url')
  const ids = { key, owner: randomText() }
  // With this purpose, what nodes see is useless as a cookie.
  const purpose = `renewal ${key}`
  const forMs = Math.min(CALLS_MAX * client.timeoutMs, RENEWAL_MS_MAX)
  // A renewal is pending for at most RENEWAL_MS_MAX, so the loop ends.
  for (let step = 0; ; step++) {
    const dueForMs = Math.max(0, epochMs() - (refreshAtMs ?? 0))
    const state = await renewals({ type: 'claim', ...ids, forMs, dueForMs })
    if (state.type === 'granted') break
    if (state.type === 'unknown') return 'uncoordinated'
    // Only this function can have encrypted it, so the type is safe.
    if (state.type === 'done')
      return (seal.open(purpose, state.result) as RenewalOutcome | null) ?? 'uncoordinated'
    await sleep(backoffMs(step, POLL_MS_MIN, POLL_MS_MAX))
  }
  const outcome = await refreshed(session, client, epochMs)
  const result = seal.seal(purpose, outcome)
  // This worker's requests need not wait for the leader.
  void renewals({ type: 'finish', ...ids, forMs: validityMs(outcome), result })
  return outcome
}

/** How long requests with the old cookie get this outcome. */
export function validityMs(outcome: RenewalOutcome): number {
  const isTemporary = outcome === 'unavailable' || outcome === 'uncoordinated'
  return isTemporary ? REMOTE_RETRY_MS_MIN : SESSION_OVERLAP_MS
}
