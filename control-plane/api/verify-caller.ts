import { RaftwayError } from '#shared/base/errors.ts'
import type { ApiContext } from './context.ts'
import type { RequestHead } from './request-head.ts'

/**
 * Decides whether this node may serve an authenticated caller now: it has heard from a leader recently enough to know of revocations,
 * and the credential is still valid. `runCall` asks before every call. Ask again after waiting, because the node may have caught up.
 *
 * With the purpose `issue`, an election in progress is awaited. The result is then the latest expiry for a new credential, in
 * milliseconds since 1970, or null if there is a leader. Rejects with NO_LEADER or UNAUTHENTICATED.
 */
export async function verifyCaller(
  { authenticator, leaderless }: Pick<ApiContext, 'authenticator' | 'leaderless'>,
  request: RequestHead,
  purpose: 'serve' | 'issue' = 'serve',
): Promise<number | null> {
  const untilMs = purpose === 'issue' || leaderless.isOver ? await leaderless.admit() : null
  const reason = authenticator.admitted(request).refusal?.() ?? null
  if (reason === null) return untilMs
  throw new RaftwayError('UNAUTHENTICATED', `The credential is no longer valid: ${reason}.`)
}
