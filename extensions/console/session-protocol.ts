// What the page and `extensions/console/` agree on. Nodes load this file too, so it must not use the APIs of browsers.
import type { CallerInfo } from '#shared/api/cluster.ts'

/** The header in which the console sends the key of its session. The cookie is not valid without it. */
export const SESSION_KEY_HEADER = 'raftway-session-key'

/** The response of `GET /v1/session` and `POST /v1/session`. */
export type Session = CallerInfo & {
  readonly clusterName: string
  /** Why an earlier session has ended. */
  readonly reason: string | null
  /** Only after signing in: the value for SESSION_KEY_HEADER. */
  readonly key?: string | undefined
  /** The host where users can log in with OpenID. */
  readonly openId: string | null
}
