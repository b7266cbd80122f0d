// What a typical plugin needs: its definition, phases, requests, replies and services.

// Defining a plugin
export { definePlugin } from '#gateway/define-plugin.ts'
export type {
  CompiledPlugin,
  PluginHost,
  PluginServices,
  PluginSite,
  Setup,
} from '#gateway/request/phases/plugin.ts'
export type { Check, Effects } from '#gateway/request/context.ts'
export { toMilliseconds, toSeconds } from '#shared/text/duration.ts'
export type { Awaitable } from './util/preparation.ts'

// Requests and responses
export {
  markAsPersonal,
  RequestContext,
  RequestState,
  type ResponseHead,
} from '#gateway/request/context.ts'
export { PluginRequest } from '#gateway/request/plugin-request.ts'
export { PluginResponse } from '#gateway/request/plugin-response.ts'
export {
  encodeHeaderValue,
  HttpHeaders,
  NO_HEADERS,
  type HeadersInput,
  type ReadonlyHeaders,
} from '#gateway/http/headers.ts'
export type { Exchange } from '#gateway/http/exchange.ts'
export { assignRequestId } from '#gateway/request/request-id.ts'
export { dropCookies, dropParameter } from '#gateway/request/phases/header-edits.ts'
export { privateCookie } from '#gateway/request/private-cookies.ts'

// Callers
export { Identity } from '#gateway/callers/consumers/identity.ts'
export type { Authenticator } from '#gateway/request/phases/plugin.ts'
export { isLimitedBy, reserveCharge } from '#gateway/request/context.ts'

// Replies and errors
export {
  bodyTooLarge,
  defineErrorMessages,
  errorReply,
  reply,
  withHeaders,
  withReason,
  type Reply,
  type StageResult,
} from '#gateway/http/reply.ts'
export type { Issue } from '#shared/base/errors.ts'
export { pluginErrorReply } from '#gateway/request/phases/plugin-error.ts'
export { withRetryAfter } from '#gateway/request/limits/retry-after.ts'
export { recordError, type ResponseError } from '#gateway/request/context.ts'
export { reportResponseError } from '#gateway/request/outcome.ts'
export { recordRefusal } from '#gateway/request/forward/filtered-response.ts'

// Bodies and tunnels
export type {
  BodyFilter,
  StreamedBody,
  ByteSink,
  WholeBody,
} from '#gateway/request/phases/body-filter.ts'
export type { TunnelFilter, TunnelWriter } from '#gateway/request/phases/tunnel-filter.ts'

// Upstreams and inner requests
export { findUpstream } from '#gateway/request/phases/plugin.ts'
export { Envelope } from '#gateway/request/forward/envelope.ts'
export type { InnerFailure, InnerResponse } from '#gateway/request/forward/inner-message.ts'
export type { InnerRequest } from '#gateway/request/forward/inner-request.ts'

// Services
export { defineService } from '#gateway/request/phases/plugin.ts'
export type { ServiceLink, SupervisorHost } from '#gateway/request/phases/service.ts'
