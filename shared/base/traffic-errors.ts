/** What a caller may rely on about an error. `docs/generator/remedies.ts` lists the remedies. */
export type ErrorSpec = {
  /** The HTTP status of the response. */
  readonly status: number
  /** Who is at fault. Determines the log level and alerting. */
  readonly blame: 'client' | 'upstream' | 'raftway'
  /** Whether the caller may retry the same request, and where. */
  readonly retry: 'never' | 'same' | 'elsewhere'
  /** A human-readable title, stable per code. */
  readonly title: string
}

/** Errors that gateways can send to any client. */
export const TRAFFIC_ERRORS = {
  NOT_FOUND: {
    status: 404,
    blame: 'client',
    retry: 'never',
    title: 'No route matches the request',
  },
  BAD_REQUEST: { status: 400, blame: 'client', retry: 'never', title: 'The request is malformed' },
  AMBIGUOUS_PATH: {
    status: 400,
    blame: 'client',
    retry: 'never',
    title: 'The path could be read as that of a stricter route',
  },
  MISDIRECTED_REQUEST: {
    status: 421,
    blame: 'client',
    retry: 'never',
    title: 'The connection is not valid for this host',
  },
  TARGET_LINE_TOO_LONG: {
    status: 414,
    blame: 'client',
    retry: 'never',
    title: 'The request target is too long',
  },
  HEAD_TOO_LARGE: {
    status: 431,
    blame: 'client',
    retry: 'never',
    title: 'The request head is too large',
  },
  HTTP_VERSION_NOT_SUPPORTED: {
    status: 505,
    blame: 'client',
    retry: 'never',
    title: 'The HTTP version is not supported',
  },
  TRANSFER_CODING_NOT_SUPPORTED: {
    status: 501,
    blame: 'client',
    retry: 'never',
    title: 'The transfer coding is not supported',
  },
  REQUEST_TIMEOUT: {
    status: 408,
    blame: 'client',
    retry: 'same',
    title: 'The request took too long to arrive',
  },
  ROUTE_REMOVED: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The route was removed while the request was in flight',
  },
  ACCESS_REVOKED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The credential was revoked while the request was in flight',
  },
  GATEWAY_STOPPING: {
    status: 503,
    blame: 'raftway',
    retry: 'elsewhere',
    title: 'The gateway stopped while the request was in flight',
  },
  UPSTREAM_UNREACHABLE: {
    status: 502,
    blame: 'upstream',
    retry: 'same',
    title: 'The target cannot be reached',
  },
  UPSTREAM_DENIED: {
    status: 502,
    blame: 'upstream',
    retry: 'never',
    title: 'The gateway may not call the target',
  },
  UPSTREAM_BAD_RESPONSE: {
    status: 502,
    blame: 'upstream',
    retry: 'never',
    title: 'The target sent a malformed response',
  },
  RESPONSE_TOO_LARGE: {
    status: 502,
    blame: 'upstream',
    retry: 'never',
    title: 'The response is too large for a plugin',
  },
  UPSTREAM_PROTOCOL: {
    status: 502,
    blame: 'upstream',
    retry: 'never',
    title: 'The target does not support the required protocol',
  },
  UPSTREAM_TIMEOUT: {
    status: 504,
    blame: 'upstream',
    retry: 'never',
    title: 'The target took too long',
  },
  UPSTREAM_BUSY: {
    status: 503,
    blame: 'upstream',
    retry: 'same',
    title: 'Every connection to the target is busy',
  },
  UPSTREAM_OPEN: {
    status: 503,
    blame: 'upstream',
    retry: 'same',
    title: 'Too many requests to the upstream failed',
  },
  UPSTREAM_UNHEALTHY: {
    status: 503,
    blame: 'upstream',
    retry: 'same',
    title: 'The upstream has no healthy target',
  },
  NO_CONFIG: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The gateway has no config yet',
  },
} as const satisfies Record<string, ErrorSpec>

/** Errors that gateways send to callers without sufficient rights. */
export const ACCESS_ERRORS = {
  CREDENTIALS_MISSING: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'No credentials were provided',
  },
  CREDENTIALS_INVALID: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'The credentials are invalid',
  },
  API_KEY_MISSING: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'No API key was provided',
  },
  API_KEY_INVALID: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'The API key is invalid',
  },
  API_KEY_EXPIRED: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'The API key has expired',
  },
  API_KEY_DISABLED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The API key is disabled',
  },
  API_KEY_UNVERIFIED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The email address of the API key is not verified',
  },
  TOKEN_MISSING: { status: 401, blame: 'client', retry: 'never', title: 'No token was provided' },
  TOKEN_INVALID: { status: 401, blame: 'client', retry: 'never', title: 'The token is invalid' },
  TOKEN_EXPIRED: { status: 401, blame: 'client', retry: 'never', title: 'The token has expired' },
  SCOPE_INSUFFICIENT: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The token does not permit this request',
  },
  IDENTITY_UNAVAILABLE: {
    status: 503,
    blame: 'upstream',
    retry: 'same',
    title: 'The identity provider is unavailable',
  },
  LOGIN_REQUIRED: {
    status: 401,
    blame: 'client',
    retry: 'never',
    title: 'Login is required',
  },
  LOGIN_FAILED: { status: 400, blame: 'client', retry: 'never', title: 'The login failed' },
  PLUGIN_UNUSABLE: {
    status: 500,
    blame: 'raftway',
    retry: 'same',
    title: 'A plugin is misconfigured',
  },
  QUARANTINED: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The gateway has closed the API',
  },
  ROUTE_CLOSED: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The route uses what its team may no longer use',
  },
  SECRET_UNAVAILABLE: {
    status: 503,
    blame: 'raftway',
    retry: 'same',
    title: 'The gateway lacks a Secret',
  },
  CONSUMER_DISABLED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The consumer is disabled',
  },
  CONSUMER_EXPIRED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The consumer has expired',
  },
  ACCESS_DENIED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'The request is not permitted',
  },
  OVER_QUOTA: {
    status: 429,
    blame: 'client',
    retry: 'same',
    title: 'The quota is exhausted',
  },
  LENGTH_REQUIRED: {
    status: 411,
    blame: 'client',
    retry: 'never',
    title: 'Content-Length is required',
  },
  OVER_RATE_LIMIT: {
    status: 429,
    blame: 'client',
    retry: 'same',
    title: 'Too many requests',
  },
  SCHEDULED_BROWNOUT: {
    status: 410,
    blame: 'client',
    retry: 'same',
    title: 'The API is temporarily unavailable ahead of its retirement',
  },
  HTTPS_REQUIRED: {
    status: 400,
    blame: 'client',
    retry: 'never',
    title: 'The request must use HTTPS',
  },
  BOT_DENIED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'This user agent is not allowed',
  },
  ORIGIN_DENIED: {
    status: 403,
    blame: 'client',
    retry: 'never',
    title: 'This origin is not allowed',
  },
  REQUEST_INVALID: {
    status: 400,
    blame: 'client',
    retry: 'never',
    title: 'The request does not match the API description',
  },
} as const satisfies Record<string, ErrorSpec>
