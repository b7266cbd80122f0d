import type { ErrorCode } from './errors.ts'

/** The values to fill into a message. */
type Values<Name extends string> = Readonly<Record<Name, string | number>>

/**
 * The error messages that gateways send to clients, by code, or by `CODE.reason` if a code has several. A plugin keeps those that only
 * it sends in its `error-messages.ts`. docs/reference/errors.md lists both.
 */
export const TRAFFIC_MESSAGES = {
  BODY_TOO_LARGE: 'the request body is larger than the route allows',
  'BODY_TOO_LARGE.option': ({ bytesMax, plugin }: Values<'bytesMax' | 'plugin'>) =>
    `the request body exceeds ${bytesMax} bytes, the bodyBytesMax of the plugin ${plugin}`,
  'BODY_TOO_LARGE.limit': ({ plugin, reason }: Values<'plugin' | 'reason'>) =>
    `the request body exceeds a limit of the plugin ${plugin}: it ${reason}`,
  TOO_MANY_ATTEMPTS: 'too many invalid credentials came from this address',
  'OVERLOADED.late': 'the gateway is overloaded',
  'OVERLOADED.plugins': 'this API has more work than the gateway can do',
  INTERNAL: 'internal error in the gateway',
  'INTERNAL.check': 'a check of the request failed',
  'INTERNAL.plugin': 'a plugin failed',
  'INTERNAL.no-upstream': 'the route has no upstream',
  NOT_FOUND: 'no route matches the request',
  METHOD_NOT_ALLOWED: 'TRACE is not supported',
  BAD_REQUEST: 'the request is malformed',
  'BAD_REQUEST.request-line': 'the request line is malformed',
  'BAD_REQUEST.long-method': 'the method is too long',
  'BAD_REQUEST.method': 'the method is not a valid token, or is too long',
  'BAD_REQUEST.connect': 'CONNECT is not supported',
  'BAD_REQUEST.connect-protocol': 'websocket is the only supported protocol for CONNECT',
  'BAD_REQUEST.websocket-key': 'Sec-WebSocket-Key is not allowed in HTTP/2',
  'BAD_REQUEST.expectation': '100-continue is the only supported expectation',
  'BAD_REQUEST.scheme': 'the scheme is neither http nor https',
  'BAD_REQUEST.path': 'the path is malformed',
  'BAD_REQUEST.dot-segment': 'the path has a dot segment',
  AMBIGUOUS_PATH:
    'a server could read this path as another, protected path: use the canonical path',
  'AMBIGUOUS_PATH.method':
    'the method override specifies a method that is protected or not served here: send that method itself',
  'BAD_REQUEST.target': 'the request target is neither a path nor an http URL',
  'BAD_REQUEST.target-host': 'the request target has no host',
  'BAD_REQUEST.target-other-host': 'the request target and Host specify different hosts',
  'BAD_REQUEST.fragment': 'the request target has a fragment',
  'BAD_REQUEST.no-host': 'the Host header is missing',
  'BAD_REQUEST.two-hosts': 'there is more than one Host header',
  'BAD_REQUEST.loop':
    'the request is in a loop: the target of this route leads back to the gateway',
  'BAD_REQUEST.host': 'the host is malformed',
  'BAD_REQUEST.no-authority': 'there is neither :authority nor Host',
  'BAD_REQUEST.other-authority': ':authority and Host differ',
  'BAD_REQUEST.field-name': 'a field name is empty, or is not a valid token',
  'BAD_REQUEST.field-name-http2': ({ name }: Values<'name'>) =>
    `the field name "${name}" is not a lower-case token`,
  'BAD_REQUEST.field-value':
    'a field value has a control character, or a line does not end in CRLF',
  'BAD_REQUEST.field-value-http2': ({ name }: Values<'name'>) =>
    `the value of the field "${name}" has a control character`,
  'BAD_REQUEST.field-of-connection': ({ name }: Values<'name'>) =>
    `the field "${name}" is connection-specific, which HTTP/2 forbids`,
  'BAD_REQUEST.pseudo-field': 'a pseudo-field is unknown, repeated, or follows a regular field',
  'BAD_REQUEST.length-without-body': 'Content-Length announces a body, but the stream has ended',
  'BAD_REQUEST.trailer': 'an HTTP/2 pseudo-field follows the body',
  'BAD_REQUEST.length': 'Content-Length is not a number of bytes',
  'BAD_REQUEST.two-lengths': 'there is more than one Content-Length',
  'BAD_REQUEST.length-and-coding': 'there are both Content-Length and Transfer-Encoding',
  'BAD_REQUEST.two-codings': 'there is more than one Transfer-Encoding',
  'BAD_REQUEST.coding-http10': 'HTTP/1.0 has no Transfer-Encoding',
  'BAD_REQUEST.not-chunked': 'the last transfer coding is not chunked',
  'BAD_REQUEST.chunk-size': 'a chunk size is not plain hexadecimal',
  'BAD_REQUEST.large-chunk': 'a chunk size is too large',
  'BAD_REQUEST.long-extension': 'a chunk extension is too long',
  'BAD_REQUEST.chunk-line': 'a chunk line does not end in CRLF, or its extension is malformed',
  'BAD_REQUEST.chunk-end': 'a chunk is not followed by CRLF',
  'BAD_REQUEST.address': 'the request lacks a value that the target URL needs',
  'BAD_REQUEST.unsendable': 'the request cannot be forwarded',
  'MISDIRECTED_REQUEST.certificate':
    'this connection has no valid client certificate for this host: open a new connection for this host',
  'MISDIRECTED_REQUEST.server-name':
    'this connection was opened for another server name: open a new connection for this host',
  'MISDIRECTED_REQUEST.scheme':
    'the scheme of the request target differs from that of the connection',
  TARGET_LINE_TOO_LONG: ({ bytesMax }: Values<'bytesMax'>) =>
    `the request target has more than ${bytesMax} bytes`,
  'TARGET_LINE_TOO_LONG.rewrite': 'the path or query is too long for this route',
  'HEAD_TOO_LARGE.fields': ({ fieldsMax }: Values<'fieldsMax'>) =>
    `the head has more than ${fieldsMax} fields`,
  'HEAD_TOO_LARGE.bytes': 'the head, or a trailer section, has too many bytes',
  HTTP_VERSION_NOT_SUPPORTED: 'only HTTP/1.1 and HTTP/1.0 are supported',
  TRANSFER_CODING_NOT_SUPPORTED: 'chunked is the only supported transfer coding',
  REQUEST_TIMEOUT: 'the request head took too long',
  ROUTE_REMOVED: 'the route was removed during the request',
  ACCESS_REVOKED: 'the credential was revoked during the request',
  GATEWAY_STOPPING: 'the gateway is stopping, and the request took too long',
  UPSTREAM_UNREACHABLE: 'the target cannot be reached',
  'UPSTREAM_UNREACHABLE.no-target': 'no target is available',
  UPSTREAM_DENIED: 'the target may not be called from here',
  UPSTREAM_BAD_RESPONSE: 'the target sent a malformed response',
  RESPONSE_TOO_LARGE: ({ bytesMax }: Values<'bytesMax'>) =>
    `the response exceeds the ${bytesMax} bytes that a plugin of this route reads`,
  'RESPONSE_TOO_LARGE.option': ({ bytesMax, plugin }: Values<'bytesMax' | 'plugin'>) =>
    `the response exceeds ${bytesMax} bytes, the bodyBytesMax of the plugin ${plugin}`,
  'UPSTREAM_BAD_RESPONSE.no-grpc': ({ status }: Values<'status'>) =>
    `the target responded with ${status}, which is not a gRPC response`,
  UPSTREAM_PROTOCOL: 'the target does not support the required protocol',
  UPSTREAM_TIMEOUT: 'the target took too long',
  UPSTREAM_BUSY: 'every connection to the target is busy',
  UPSTREAM_OPEN: 'too many requests to the upstream failed',
  UPSTREAM_UNHEALTHY: 'no target is healthy',
  NO_CONFIG: 'the gateway has no config yet',
  CREDENTIALS_MISSING: 'no credentials were provided',
  API_KEY_MISSING: 'no API key was provided',
  API_KEY_INVALID: 'the API key is invalid',
  API_KEY_EXPIRED: 'the API key has expired',
  API_KEY_DISABLED: 'the API key is disabled',
  API_KEY_UNVERIFIED: 'the email address of the API key is not verified',
  TOKEN_MISSING: 'no token was provided',
  TOKEN_INVALID: 'the token is invalid',
  'TOKEN_INVALID.type': 'the token is not an access token',
  'TOKEN_INVALID.bound':
    'the token is bound to a key, and the client did not prove that it has the key',
  'TOKEN_INVALID.revoked': 'the token was revoked',
  TOKEN_EXPIRED: 'the token has expired',
  'SCOPE_INSUFFICIENT.scopes': 'the token lacks the required scopes',
  'SCOPE_INSUFFICIENT.claims': 'the token lacks the required claims',
  IDENTITY_UNAVAILABLE: 'the caller cannot be authenticated right now',
  LOGIN_REQUIRED: 'login is required',
  LOGIN_FAILED: 'the login failed: try again',
  QUARANTINED: 'the API is not available on this gateway',
  ROUTE_CLOSED: 'the route is not available',
  SECRET_UNAVAILABLE: 'a secret that the route needs is not available',
  'PLUGIN_UNUSABLE.secret': 'a secret that the route needs cannot be used',
  CONSUMER_DISABLED: 'the consumer is disabled',
  CONSUMER_EXPIRED: 'the consumer has expired',
  'ACCESS_DENIED.consumer-place': 'the consumer may not call from here',
  'ACCESS_DENIED.key': 'the API key is not valid for this API',
  'ACCESS_DENIED.plans': 'the plans of the consumer do not permit this request',
  'ACCESS_DENIED.destination': 'Destination must be a URL on the same route as the request',
  'ACCESS_DENIED.labels': 'this caller is not allowed',
  'ACCESS_DENIED.no-consumer': 'no consumer matches this token',
  'ACCESS_DENIED.address': 'requests from this address are not permitted here',
  OVER_QUOTA: 'the quota is exhausted',
  LENGTH_REQUIRED: 'Content-Length is required',
  OVER_RATE_LIMIT: 'too many requests',
  SCHEDULED_BROWNOUT: 'this API will be going away: look for an alternative',
  HTTPS_REQUIRED: 'requests must be made over HTTPS',
  BOT_DENIED: 'this user agent is not allowed',
  ORIGIN_DENIED: 'this origin is not allowed',
  REQUEST_INVALID: ({ issue }: Values<'issue'>) => `the request is not valid: ${issue}`,
  UNSUPPORTED_MEDIA_TYPE: ({ types }: Values<'types'>) =>
    `Content-Type must be one of the supported types: ${types}`,
} as const satisfies ErrorMessages

/** Error messages, by code or by `CODE.reason`. A function fills values into its message. */
export type ErrorMessages = Partial<
  Record<ErrorCode | `${ErrorCode}.${string}`, string | ((values: never) => string)>
>

export type MessageName = keyof typeof TRAFFIC_MESSAGES

/**
 * The arguments that a message needs in addition to its name: none, or its values. If the type allows names of both kinds, this cannot
 * be expressed.
 */
export type MessageValues<
  Name extends keyof Messages,
  Messages = typeof TRAFFIC_MESSAGES,
> = Messages[Name] extends string
  ? []
  : Messages[Name] extends (values: infer Needed) => string
    ? [values: Needed]
    : never

declare const LISTED: unique symbol

/** An error message for clients. It always comes from a table of messages, so clients never see other texts. */
export type ErrorMessage = {
  readonly code: ErrorCode
  readonly message: string
  readonly [LISTED]: true
}

/** Returns a message with its values filled in. Create messages without values once, where they are used. */
export function errorMessage<Name extends MessageName>(
  name: Name,
  ...[values]: MessageValues<Name>
): ErrorMessage {
  return fillMessage(name, TRAFFIC_MESSAGES[name], values)
}

/** Returns the message for an entry of a table. */
export function fillMessage(
  name: string,
  text: ErrorMessages[ErrorCode],
  values: unknown,
): ErrorMessage {
  const dot = name.indexOf('.')
  const code = dot < 0 ? name : name.slice(0, dot)
  // MessageValues guarantees the values for this name, and each name begins with its code.
  const message = typeof text === 'function' ? text(values as never) : text
  return { code, message } as ErrorMessage
}

/** Returns the reason for the access record of a failure about which only the code is known. */
export function usualReason(code: string): string {
  const messages: Readonly<Record<string, unknown>> = TRAFFIC_MESSAGES
  const message = messages[code]
  return typeof message === 'string' ? message : `the gateway ended the request with ${code}`
}
