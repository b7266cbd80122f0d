import type { Reply } from '#gateway/http/reply.ts'
import { pluginErrorReply } from '#gateway/request/phases/plugin-error.ts'
import type { RelayedFailure } from '#gateway/upstream/connections/transport.ts'
import type { Fields } from '#shared/http1/fields.ts'
import { ERRORS, ROUTED_HEADER } from '../manifest.ts'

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

const DETAILS = 'raftway-mesh; details='
const DETAILS_CHARS_MAX = 300

/** Returns the Proxy-Status that describes any other error of a sidecar. It has the message, because the reason is not for callers. */
export function formatProxyStatus({ code, message = '' }: Reply): string {
  const details = `${code}: ${message}`.slice(0, DETAILS_CHARS_MAX)
  return `${DETAILS}"${details.replaceAll(/[^ -~]|["\\]/g, "'")}"`
}

/** Removes a Proxy-Status of the mesh from a response. Returns its details, or null. */
export function takeProxyStatus(fields: Fields): string | null {
  const value = fields.get('proxy-status')
  if (value?.startsWith('raftway-mesh;') !== true) return null
  fields.keep((at) => !fields.isNamed(at, ['proxy-status']))
  return value.startsWith(DETAILS) ? value.slice(DETAILS.length + 1, -1) : null
}

/** Removes ROUTED_HEADER from a request, and returns whether it had one. */
export function takeRoutedHeader(fields: Fields): boolean {
  if (fields.get(ROUTED_HEADER) === undefined) return false
  fields.keep((at) => !fields.isNamed(at, [ROUTED_HEADER]))
  return true
}
