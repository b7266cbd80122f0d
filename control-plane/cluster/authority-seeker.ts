import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane, Transport } from '../ports.ts'
import type { Credentials } from './credentials.ts'
import { AUTHORITY_CALL, authorityResponseSchema } from './peer-enrolment.ts'
import { MEMBER_CALL_MS_MAX } from '../base/peer-bounds.ts'

/** Delay between two rounds of asking members for the cluster authority. */
const AUTHORITY_RETRY_MS = 1_000
/** How often a new member checks whether it knows other members yet. */
const MEMBERS_POLL_MS = 50

/**
 * Requests the cluster authority from other members until one provides it. A member that enrolled with a token needs the authority to
 * issue certificates as leader, and to renew its own. Returns a function that stops the requests.
 */
export function seekAuthority(options: {
  readonly credentials: Credentials
  readonly plane: ControlPlane
  readonly call: Transport['call']
  readonly clock: Clock
  readonly logger: Logger
}): () => void {
  const { credentials, plane, call, clock, logger } = options
  let isOver = credentials.seed !== null
  /** A new member learns about the others from the first entries that it applies. */
  let knowsOthers = false
  let cancel = (): void => {}
  const query = async (): Promise<void> => {
    const { self } = plane
    const { members } = plane.status()
    knowsOthers = members.some(({ id }) => id !== self.id)
    for (const { id, name, peer } of members) {
      if (isOver || id === self.id) continue
      try {
        const { body } = await call(peer, { type: AUTHORITY_CALL, body: null }, MEMBER_CALL_MS_MAX)
        const { seed } = authorityResponseSchema.parse(body)
        await credentials.storeSeed(Buffer.from(seed, 'base64url'))
        isOver = true
        logger.info({ by: name }, 'received the cluster authority')
      } catch (error) {
        logger.debug(
          { peer, reason: describeError(error) },
          'did not receive the cluster authority',
        )
      }
    }
  }
  const again = (): void => {
    // `query` never rejects.
    void query().finally(() => {
      if (!isOver) cancel = clock.after(knowsOthers ? AUTHORITY_RETRY_MS : MEMBERS_POLL_MS, again)
    })
  }
  if (!isOver) again()
  return () => {
    isOver = true
    cancel()
  }
}
