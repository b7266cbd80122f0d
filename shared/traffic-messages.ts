import type { ErrorCode } from './errors.ts'

/** The values to fill into a message. */
type Values<Name extends string> = Readonly<Record<Name, string | number>>

/**
 * Every error message that gateways send to clients, by code, or by `CODE.reason` if a code has several. docs/reference/errors.md
 * lists the same.
 */
export const TRAFFIC_MESSAGES = {
  BODY_TOO_LARGE: 'the request body is larger than the route allows',
  'BODY_TOO_LARGE.option': ({ bytesMax, plugin }: Values<'bytesMax' | 'plugin'>) =>
    `the request body exceeds ${bytesMax} bytes, the bodyBytesMax of the plugin ${plugin}`,
  'BODY_TOO_LARGE.limit': ({ plugin, reason }: Values<'plugin' | 'reason'>) =>
    `the request body exceeds a limit of the plugin ${plugin}: it ${reason}`,
  TOO_MANY_ATTEMPTS: 'too many invalid credentials came from this address',
  'OVERLOADED.late': 'the gateway is overloaded',
  'OVERLOADED.requests': 'too many requests are in flight',
  'OVERLOADED.plugins': 'this API has more work than the gateway can do',
  'OVERLOADED.passwords': 'too many passwords are being checked',
  'OVERLOADED.nonces': 'too many signatures with a nonce are being tracked',
  INTERNAL: 'internal error in the gateway',
  'INTERNAL.check': 'a check of the request failed',
  'INTERNAL.plugin': 'a plugin failed',
  'INTERNAL.no-upstream': 'the route has no upstream',
  NOT_FOUND: 'no route matches the request',
  'NOT_FOUND.file': 'no file has this path',
  'NOT_FOUND.mcp-session': 'the session is unknown: start a new one',
  'NOT_FOUND.model': 'no such model is served here in this format: GET /v1/models lists the names',
  'NOT_FOUND.model-others':
    'the call also names other models, and no provider here serves all of them: GET /v1/models lists the names',
  'NOT_FOUND.model-prompt':
    'this stored prompt is not served here without a model: add "model" to the call',
  'NOT_FOUND.model-call':
    'the supported endpoints are chat/completions, completions, responses, embeddings, messages and models, directly below the route or its /v1',
  METHOD_NOT_ALLOWED: 'TRACE is not supported',
  'METHOD_NOT_ALLOWED.mock': 'the document of this mock does not define this method for the path',
  'METHOD_NOT_ALLOWED.file': 'a file can only be read, with GET or HEAD',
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
  'BAD_REQUEST.mcp-message':
    'the body must be an unambiguous MCP message, sent as application/json',
  'BAD_REQUEST.mcp-method': 'Mcp-Method or Mcp-Name differs from the body',
  'BAD_REQUEST.model-body': 'the body must be one JSON object with members, not compressed',
  'BAD_REQUEST.model-name': 'the body must have the name of a model in "model"',
  'BAD_REQUEST.model-member': ({ name }: Values<'name'>) =>
    `the body must have "${name}" at most once, in lower case, and with a value of its type`,
  'BAD_REQUEST.model-others': ({ name }: Values<'name'>) =>
    `"${name}" is malformed or nested too deeply, or the body names too many models (OTHER_MODELS_MAX)`,
  'BAD_REQUEST.model-method': 'the method of a call cannot be overridden: omit "_method"',
  'BAD_REQUEST.model-state':
    'the call contains ids or reasoning from a provider that does not serve this model, or from several providers: use the earlier model, or start a new conversation',
  'BAD_REQUEST.model-websocket':
    'the WebSocket mode is not supported, because its tokens cannot be counted: send POST requests with "stream": true',
  'BAD_REQUEST.model-background':
    'the tokens of a background call cannot be counted: omit "background"',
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
  'BAD_REQUEST.signed-payload':
    'a body with this X-Amz-Content-Sha256 cannot be signed again: turn off chunked encoding in the client',
  'BAD_REQUEST.decoded-length':
    'X-Amz-Decoded-Content-Length must be the sum of the sizes of all chunks',
  'BAD_REQUEST.signed-chunk':
    'the body is not aws-chunked: the size of a chunk is malformed or wrong',
  'BAD_REQUEST.last-chunk': 'the aws-chunked body ends before its last chunk',
  'BAD_REQUEST.address': 'the request lacks a value that the target URL needs',
  'BAD_REQUEST.base64': 'the body is not padded base64, which its Content-Type requires',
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
  'UPSTREAM_BAD_RESPONSE.no-grpc-status': 'the target ended the call without grpc-status',
  'UPSTREAM_BAD_RESPONSE.partial-message': 'the target ended the call in the middle of a message',
  'UPSTREAM_BAD_RESPONSE.no-events': 'the provider sent no events for a call with "stream": true',
  'UPSTREAM_BAD_RESPONSE.provider-key': 'the provider refused the key of the gateway',
  UPSTREAM_PROTOCOL: 'the target does not support the required protocol',
  UPSTREAM_TIMEOUT: 'the target took too long',
  UPSTREAM_BUSY: 'every connection to the target is busy',
  UPSTREAM_OPEN: 'too many requests to the upstream failed',
  UPSTREAM_UNHEALTHY: 'no target is healthy',
  NO_CONFIG: 'the gateway has no config yet',
  CREDENTIALS_MISSING: 'no credentials were provided',
  'CREDENTIALS_MISSING.password': 'user name and password are missing',
  'CREDENTIALS_MISSING.certificate': 'no client certificate was presented',
  'CREDENTIALS_MISSING.signature': 'the request is not signed',
  'CREDENTIALS_INVALID.several': 'the credentials belong to different consumers',
  'CREDENTIALS_INVALID.consumer-and-none': 'only some of the credentials belong to a consumer',
  'CREDENTIALS_INVALID.subject': 'the tokens differ in issuer or subject',
  'CREDENTIALS_INVALID.other-claim': ({ claim }: Values<'claim'>) =>
    `the tokens differ in the claim ${claim}, or one has none`,
  'CREDENTIALS_INVALID.password': 'the user name or password is invalid',
  'CREDENTIALS_INVALID.certificate': 'the client certificate is not known',
  'CREDENTIALS_INVALID.authority': 'the client certificate is not from a trusted authority',
  'CREDENTIALS_INVALID.expired-certificate': 'the client certificate has expired',
  'CREDENTIALS_INVALID.malformed-certificate': 'the client certificate is malformed',
  'CREDENTIALS_INVALID.signature': 'the signature is invalid',
  'CREDENTIALS_INVALID.malformed-signature':
    'the signature is malformed, or covers a missing component',
  'CREDENTIALS_INVALID.not-covered': ({ component }: Values<'component'>) =>
    `the signature does not cover ${component}`,
  'CREDENTIALS_INVALID.stale': 'the signature is too old, or from the future',
  'CREDENTIALS_INVALID.undated': 'the signature does not cover its creation time',
  'CREDENTIALS_INVALID.no-nonce': 'the signature has no nonce',
  'CREDENTIALS_INVALID.used-nonce': 'the nonce of the signature was used before',
  'CREDENTIALS_INVALID.no-digest': 'the body is not signed: a digest of it must be covered',
  'CREDENTIALS_INVALID.other-body': 'the body does not match its signed digest',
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
  'LOGIN_FAILED.too-large':
    'the claims of the user do not fit into cookies: request fewer scopes, or set userInfo: false',
  SECRET_UNAVAILABLE: 'a secret that the route needs is not available',
  'PLUGIN_UNUSABLE.secret': 'a secret that the route needs cannot be used',
  'PLUGIN_UNUSABLE.consumer-secret': 'the secret of the caller cannot be decrypted',
  'PLUGIN_UNUSABLE.anonymous': 'the consumer for anonymous callers does not exist',
  CONSUMER_DISABLED: 'the consumer is disabled',
  CONSUMER_EXPIRED: 'the consumer has expired',
  'ACCESS_DENIED.consumer-place': 'the consumer may not call from here',
  'ACCESS_DENIED.destination': 'Destination must be a URL on the same route as the request',
  'ACCESS_DENIED.key': 'the API key is not valid for this API',
  'ACCESS_DENIED.plans': 'the plans of the consumer do not permit this request',
  'ACCESS_DENIED.labels': 'this caller is not allowed',
  'ACCESS_DENIED.roles': 'the caller lacks the required roles',
  'ACCESS_DENIED.no-consumer': 'no consumer matches this token',
  'ACCESS_DENIED.tool': 'the caller may not call this tool',
  'ACCESS_DENIED.address': 'requests from this address are not permitted here',
  'ACCESS_DENIED.page': 'requests from this page are not permitted here',
  OVER_QUOTA: 'the quota is exhausted',
  LENGTH_REQUIRED: 'Content-Length is required',
  OVER_RATE_LIMIT: 'too many requests',
  SCHEDULED_BROWNOUT: 'this API will be going away: look for an alternative',
  'SCHEDULED_BROWNOUT.own': ({ message }: Values<'message'>) => `${message}`,
  HTTPS_REQUIRED: 'requests must be made over HTTPS',
  'HTTPS_REQUIRED.url': ({ url }: Values<'url'>) =>
    `requests must be made over HTTPS; try accessing the API at: ${url}`,
  BOT_DENIED: 'this user agent is not allowed',
  ORIGIN_DENIED: 'this origin is not allowed',
  REQUEST_INVALID: ({ issue }: Values<'issue'>) => `the request is not valid: ${issue}`,
  'REQUEST_INVALID.limit':
    'the parameters of the request take too long to validate: send fewer or shorter ones',
  UNSUPPORTED_MEDIA_TYPE: ({ types }: Values<'types'>) =>
    `Content-Type must be one of the supported types: ${types}`,
  'UNSUPPORTED_MEDIA_TYPE.coding': 'Content-Encoding must be gzip, deflate, br or zstd, or none',
} as const satisfies Partial<
  Record<ErrorCode | `${ErrorCode}.${string}`, string | ((values: never) => string)>
>

export type MessageName = keyof typeof TRAFFIC_MESSAGES

/**
 * The arguments that a message needs in addition to its name: none, or its values. If the type allows names of both kinds, this cannot
 * be expressed.
 */
export type MessageValues<Name extends MessageName> = (typeof TRAFFIC_MESSAGES)[Name] extends string
  ? []
  : (typeof TRAFFIC_MESSAGES)[Name] extends (values: infer Needed) => string
    ? [values: Needed]
    : never

declare const LISTED: unique symbol

/** An error message for clients. Only `errorMessage` can create one, so clients never see other texts. */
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
  const text: string | ((values: never) => string) = TRAFFIC_MESSAGES[name]
  const dot = name.indexOf('.')
  const code = dot < 0 ? name : name.slice(0, dot)
  // MessageValues guarantees the values for this name, and each name begins with its code.
  const message = typeof text === 'string' ? text : text(values as never)
  return { code, message } as ErrorMessage
}

/** Returns the reason for the access record of a failure about which only the code is known. */
export function usualReason(code: string): string {
  const messages: Readonly<Record<string, unknown>> = TRAFFIC_MESSAGES
  const message = messages[code]
  return typeof message === 'string' ? message : `the gateway ended the request with ${code}`
}
