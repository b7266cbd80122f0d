import type { EndedSession } from '../../../shared/callers/ended-sessions.ts'
import type { EndedTable } from './ended-table.ts'

type Claims = Readonly<Record<string, unknown>>
type Known = {
  readonly session: Pick<EndedSession, 'a' | 'b'>
  /** `version` of the table at the last check. */
  version: number
  isEnded: boolean
}

/** Maps the claims of a request's client to their session. A request may outlive its session. */
const SESSIONS = new WeakMap<Claims, Known>()

/** Records the session that claims belong to, for `isEndedSession`. */
export function rememberSession(claims: Claims, session: Known['session']): void {
  SESSIONS.set(claims, { session, version: -1, isEnded: false })
}

/** Whether the session of these claims was ended by a logout. */
export function isEndedSession(claims: Claims | null, table: EndedTable): boolean {
  const known = claims === null ? undefined : SESSIONS.get(claims)
  if (known === undefined) return false
  const { version } = table
  if (known.version !== version) {
    known.version = version
    known.isEnded = table.has(known.session)
  }
  return known.isEnded
}
