import type { Reply } from '#gateway/http/reply.ts'
import { pluginErrorReply } from '#gateway/request/phases/plugin-error.ts'
import type { RelayedFailure } from '#gateway/upstream/connections/transport.ts'
import { ERRORS } from '../manifest.ts'

/** Returns the reply for an error of the mesh. `message` replaces its usual one. */
export function meshError(
  code: keyof typeof ERRORS,
  message: string = ERRORS[code].message,
): Reply {
  return pluginErrorReply({ errors: { [code]: { ...ERRORS[code], message } } }, code)
}

/** The reply for a service that may not call another. */
export function callerNotAllowed(from: string, to: string): Reply {
  return meshError(
    'CALLER_NOT_ALLOWED',
    `the service ${from} may not call this route of ${to}: add it to \`callers\``,
  )
}

/**
 * The values of Proxy-Status (RFC 9209) with which a sidecar reports that it has no response from its application. The caller's sidecar
 * turns them into its own errors, so they never reach an application that could pass them on.
 */
export const UNSENT = 'raftway-mesh; error=destination_unavailable'
/** See `UNSENT`. */
export const UNANSWERED = 'raftway-mesh; error=connection_terminated'

/** What these values mean for the caller. */
export const RELAYED_FAILURES: ReadonlyMap<string, RelayedFailure> = new Map([
  [
    UNSENT,
    {
      code: 'UPSTREAM_UNREACHABLE',
      detail: 'the sidecar cannot reach its application',
      isSent: false,
    },
  ],
  [
    UNANSWERED,
    {
      code: 'UPSTREAM_UNREACHABLE',
      detail: 'the application closed the connection without a response',
      isSent: true,
    },
  ],
])
