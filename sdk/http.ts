// @internal For built-in plugins. It may change in any release.
// Parses the values of headers and URLs, and calls other servers.

// Headers
export { EDITED_HEADERS_MAX, HEAD_BYTES_MAX } from '#shared/base/bounds.ts'
export { HEADER_VALUE_CHARS_MAX } from '#gateway/request/phases/template-value.ts'
export { normalHeaderName } from '#shared/text/name-spellings.ts'
export { addSessionCookies, allowsOrigin } from '#gateway/request/context.ts'
export { headerReader, maySetHeader } from '#gateway/http/headers.ts'
export { VIA } from '#gateway/http/hop-by-hop.ts'
export { httpDate } from '#gateway/http/http-date.ts'
export { retryAfterHeaders } from '#gateway/request/limits/retry-after.ts'
export { replaceReceivedHeaders } from '#gateway/request/phases/header-edits.ts'
export { parseAcceptEncoding, type Coding } from './http/accept-encoding.ts'
export {
  meetsPreconditions,
  opaqueTag,
  evaluateConditions,
  type ConditionalResult,
} from './http/conditions.ts'
export { isSignedForTarget } from './http/signed-request.ts'
export type { FieldReader } from './http/field-lines.ts'
export { isEditable } from '#gateway/http/http1/gateway-fields.ts'
export { classifyHeader } from './http/header-class.ts'
export { METHOD_OVERRIDES } from '#gateway/http/http1/method-overrides.ts'
export { parseDate } from './http/parse-date.ts'
export { cookieValue } from '#shared/text/cookies.ts'
export { isJsonType, parseMediaType, type MediaType } from './http/media-types.ts'
export { listElements } from '#gateway/http/quoted-lists.ts'
export { isStreamType, typeMatcher } from './content/type-patterns.ts'

// URLs and addresses
export { TARGET_LINE_BYTES_MAX } from '#shared/base/bounds.ts'
export { encodeRequestTarget } from '#shared/routing/compile/rewrite.ts'
export { httpsRedirect, httpsUrl } from '#gateway/request/https-redirect.ts'
export { parseAddress } from '#shared/addresses/ip-address.ts'
export { Networks } from '#shared/addresses/networks.ts'
export { parameterName, queryValues } from '#shared/routing/match/query-parameters.ts'
export { foldCase, normalParameterName } from '#shared/text/name-spellings.ts'

// Bodies
export { boundedBody } from '#gateway/request/phases/body-filters.ts'

// gRPC
export { GRPC_STATUSES } from '#shared/records/grpc-status.ts'
export { grpcStatusHeaders, isGrpcType } from '#gateway/http/grpc.ts'
export { parseGrpcWebCall, isRpc, type GrpcWebCall } from '#gateway/http/rpc-clients.ts'
export { encodeEnvelope, ENVELOPE_HEAD_BYTES } from '#gateway/http/grpc-envelope.ts'

// Calling other servers
export { describeConnectionFailure } from '#shared/net/connection-failure.ts'
export { headerPairs, httpRequest } from '#shared/net/http-client.ts'
export { clientAuthentication, oauthClient, type OAuthTransport } from '#shared/net/oauth-client.ts'
export { oauthTransport, TransportError } from '#gateway/request/forward/oauth-transport.ts'
export type { SendToUrl } from '#gateway/request/forward/url-request.ts'
