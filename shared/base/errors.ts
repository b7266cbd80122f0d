import { ACCESS_ERRORS, TRAFFIC_ERRORS, type ErrorSpec } from './traffic-errors.ts'

/** Every error code of Raftway itself, with its status and whether a retry can help. */
export const ERROR_CODES = {
  // Admin API: the request
  MALFORMED_BODY: {
    status: 400,
    blame: 'client',
    retry: 'never',
    title: 'The body is not well-formed',
  },
  INVALID_REQUEST: {
    status: 400,
    blame: 'client',
    retry: 'never',
    title: 'The request is not valid',
  },
  INVALID_DEFINITION: {
    status: 422,
    blame: 'client',
    retry: 'never',
    title: 'A definition is not valid',
  },
  BODY_TOO_LARGE: { status: 413, blame: 'client', retry: 'never', title: 'The body is too large' },
  UNSUPPORTED_MEDIA_TYPE: {
    status: 415,
    blame: 'client',
    retry: 'never',
    title: 'The content type is not supported',
  },
  UNKNOWN_CALL: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'There is no such endpoint',
  },
  METHOD_NOT_ALLOWED: {
    status: 405,
    blame: 'client',
    retry: 'never',
    title: 'The endpoint does not accept this method',
  },
  DEFINITION_NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'There is no such definition',
  },
  REVISION_NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'The revision does not exist yet',
  },
  REVISION_COMPACTED: {
    status: 410,
    blame: 'client',
    retry: 'never',
    title: 'The revision is no longer kept',
  },
  REVISION_CONFLICT: {
    status: 412,
    blame: 'client',
    retry: 'never',
    title: 'The revision guard failed',
  },
  IDEMPOTENCY_KEY_REUSED: {
    status: 422,
    blame: 'client',
    retry: 'never',
    title: 'The idempotency key was used for another write',
  },
  CONFIRMATION_NEEDED: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The write looks like an accident',
  },
  CONFIG_TOO_LARGE: {
    status: 422,
    blame: 'client',
    retry: 'never',
    title: 'The config would be too large',
  },
  // Admin API: the caller
  TOO_MANY_WRITES: {
    status: 429,
    blame: 'client',
    retry: 'same',
    title: 'The team has written too much',
  },
  UNAUTHENTICATED: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'The caller is not authenticated',
  },
  FORBIDDEN: { status: 403, blame: 'client', retry: 'never', title: 'The caller may not do this' },
  TOKEN_USED_UP: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The token has reached its usage limit',
  },
  TOO_MANY_ATTEMPTS: {
    status: 429,
    blame: 'client',
    retry: 'same',
    title: 'Too many attempts with invalid credentials',
  },
  SEAL_KEY_MISSING: {
    status: 422,
    blame: 'raftway',
    retry: 'never',
    title: 'The node has no key to seal a secret with',
  },
  CREDENTIAL_NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'The Consumer has no such credential',
  },
  CREDENTIAL_EXISTS: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The Consumer already has a credential with this name',
  },
  SECRET_SHOWN_ONCE: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'An earlier attempt of this request created the credential',
  },
  // Admin API: the cluster
  NO_LEADER: { status: 503, blame: 'raftway', retry: 'elsewhere', title: 'No leader is known' },
  NOT_LEADER: {
    status: 503,
    blame: 'raftway',
    retry: 'elsewhere',
    title: 'This node is not the leader',
  },
  NOT_FORMED: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'This node has not joined a cluster yet',
  },
  WRITE_UNCERTAIN: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The write may or may not have happened',
  },
  TIMEOUT: { status: 504, blame: 'raftway', retry: 'same', title: 'The response took too long' },
  OVERLOADED: { status: 503, blame: 'raftway', retry: 'same', title: 'Too much work is waiting' },
  ANALYTICS_OFF: {
    status: 501,
    blame: 'client',
    retry: 'never',
    title: 'This node keeps no access records',
  },
  STOPPING: { status: 503, blame: 'raftway', retry: 'elsewhere', title: 'This node is stopping' },
  MEMBER_NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'There is no such member',
  },
  GATEWAY_NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'There is no such gateway',
  },
  ROLLOUT_RUNNING: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The write conflicts with a running rollout',
  },
  ROLLOUT_ENDED: { status: 409, blame: 'client', retry: 'never', title: 'The rollout has ended' },
  GATEWAY_CONNECTED: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The gateway is connected',
  },
  GATEWAY_NOT_CONNECTED: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The gateway is not connected',
  },
  MEMBER_EXISTS: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The name or address is taken by another member',
  },
  MEMBER_REMOVED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The cluster has removed this node',
  },
  MEMBERSHIP_CHANGE_PENDING: {
    status: 409,
    blame: 'client',
    retry: 'same',
    title: 'Another membership change is in progress',
  },
  MEMBERSHIP_REFUSED: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The membership change is not possible',
  },
  JOIN_REFUSED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The node is not admitted to the cluster',
  },
  PEER_UNREACHABLE: {
    status: 502,
    blame: 'raftway',
    retry: 'same',
    title: 'The peer does not respond',
  },
  PEER_REFUSED: {
    status: 502,
    blame: 'raftway',
    retry: 'never',
    title: 'The peer refused the link',
  },
  FRAME_CORRUPT: {
    status: 502,
    blame: 'raftway',
    retry: 'same',
    title: 'A frame is damaged or malformed',
  },
  WATCHER_TOO_SLOW: {
    status: 503,
    blame: 'client',
    retry: 'same',
    title: 'The watcher did not keep up',
  },
  FEATURE_UNAVAILABLE: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'A member runs an older version',
  },
  VERSION_TOO_OLD: {
    status: 500,
    blame: 'raftway',
    retry: 'never',
    title: 'This version is too old',
  },
  CERTIFICATE_MISSING: {
    status: 500,
    blame: 'client',
    retry: 'never',
    title: 'This node has no usable certificate',
  },
  STORAGE_CORRUPT: {
    status: 500,
    blame: 'raftway',
    retry: 'never',
    title: 'Stored data is damaged',
  },
  STORAGE_FAILED: {
    status: 500,
    blame: 'raftway',
    retry: 'never',
    title: 'A write to the disk failed',
  },
  BACKUP_DAMAGED: {
    status: 422,
    blame: 'client',
    retry: 'never',
    title: 'The backup is damaged or truncated',
  },
  STORAGE_FULL: {
    status: 507,
    blame: 'raftway',
    retry: 'same',
    title: 'The disk is full',
  },
  DATA_DIRECTORY_NOT_EMPTY: {
    status: 409,
    blame: 'client',
    retry: 'never',
    title: 'The data directory already contains data',
  },
  DATA_DIRECTORY_IN_USE: {
    status: 500,
    blame: 'raftway',
    retry: 'never',
    title: 'Another process uses the data directory',
  },
  INTERNAL: {
    status: 500,
    blame: 'raftway',
    retry: 'same',
    title: 'Something went wrong in Raftway',
  },
  ...TRAFFIC_ERRORS,
  ...ACCESS_ERRORS,
} as const satisfies Record<string, ErrorSpec>

/** A key of `ERROR_CODES`. */
export type ErrorCode = keyof typeof ERROR_CODES

/** One error in the input. `path` is dotted, and empty for the whole input. */
export type Issue = { readonly path: string; readonly message: string }

/** An expected failure. Match on `code`, never on the text. */
export class RaftwayError extends Error {
  override readonly name = 'RaftwayError'
  readonly code: ErrorCode
  readonly issues: readonly Issue[]
  /** Further members of the problem document, such as the current revision after a conflict. */
  readonly extra: Readonly<Record<string, unknown>>

  constructor(
    code: ErrorCode,
    detail: string,
    more: {
      readonly cause?: unknown
      readonly issues?: readonly Issue[]
      readonly extra?: Readonly<Record<string, unknown>>
    } = {},
  ) {
    super(detail, more.cause === undefined ? undefined : { cause: more.cause })
    this.code = code
    this.issues = more.issues ?? []
    this.extra = more.extra ?? {}
  }
}

/** Whether `error` is an expected failure. If codes are given, it must have one of them. */
export function isRaftwayError(
  error: unknown,
  ...codes: readonly ErrorCode[]
): error is RaftwayError {
  return error instanceof RaftwayError && (codes.length === 0 || codes.includes(error.code))
}

const PASSING: readonly ErrorCode[] = [
  'PEER_UNREACHABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'NOT_FORMED',
  'STOPPING',
  'WRITE_UNCERTAIN',
]

/**
 * Returns the log level for a failure that will be retried. `info` means a restart or change of leader elsewhere, which requires no
 * action. Everything else is `warn`.
 */
export function levelOfFailure(error: unknown): 'info' | 'warn' {
  return isRaftwayError(error, ...PASSING) ? 'info' : 'warn'
}

/** Returns the text of any thrown value, for a log line or a detail. */
export function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

/** Returns the system's message about a file without code and call, such as `no such file or directory`. */
export function describeFileError(error: unknown): string {
  return describeError(error).replace(/^E[A-Z]+: ([^,]+), .*$/s, '$1')
}

/** Hides the user and password of every URL in a message that quotes input. A syntax such as `://[USER@]` stays. */
export function maskUserinfo(message: string): string {
  return message.replaceAll(/:\/\/(?!\[)[^\s/]*@/g, '://***@')
}
