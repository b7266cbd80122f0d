// The plugin API. Built-in plugins import this file, and operators' plugins import the same names from `raftway/plugin`.
// CONTRIBUTING.md explains how to write a plugin. The rest of the gateway does not import this file.

// Defining a plugin
export { definePlugin } from './define-plugin.ts'
export {
  defineService,
  namedUpstream,
  type Authenticated,
  type Authenticator,
  type PluginHost,
  type Setup,
  type CompiledPlugin,
  type Lockout,
  type PluginServices,
  type PluginSite,
} from './request/phases/plugin.ts'
export type { ServiceLink, SupervisorHost } from './request/phases/service.ts'
export {
  RequestContext,
  RequestState,
  addSessionCookies,
  allowsOrigin,
  chargeQueryCost,
  copyError,
  effectsOf,
  markAsPersonal,
  noteError,
  type AttemptTarget,
  type Check,
  type ChosenAddress,
  type Effects,
  type Fetching,
  type FinalRequest,
  type Forwarder,
  type Metering,
  type ResponseError,
  type ResponseHead,
  type TargetCredential,
} from './request/context.ts'
export { effectiveStatus, reportResponseError } from './request/outcome.ts'
export type { FetchHandler, FetchedHead } from './request/fetch-handler.ts'
export type {
  BodyFilter,
  StreamedBody,
  TakeBytes,
  WholeBody,
} from './request/phases/body-filter.ts'
export type { TunnelFilter, TunnelWriter } from './request/phases/tunnel-filter.ts'
export { errorOf } from './request/phases/error-of.ts'
export type { ClientCertificateFacts, CutOff, Exchange, ExchangeHandler } from './http/exchange.ts'
export type { ResponseWriter } from './request/phases/response-writer.ts'
export type { PluginRequest } from './request/plugin-request.ts'
export type { PluginResponse } from './request/plugin-response.ts'
export type { InnerRequest } from './request/forward/inner-request.ts'
export { Envelope } from './request/forward/envelope.ts'
export type { InnerFailure, InnerResponse } from './request/forward/inner-message.ts'

// Replies
export {
  BODY_TOO_LARGE,
  MISDIRECTED,
  NOT_FOUND,
  bodyTooLarge,
  errorReply,
  messageReply,
  reply,
  withHeaders,
  withIssues,
  withReason,
  type Reply,
  type ResponseHandler,
  type StageResult,
} from './http/reply.ts'
export { refusedResponse } from './request/forward/filtered-response.ts'
export { replyFor } from './request/forward/upstream-replies.ts'
export { httpsRedirect, httpsUrl } from './request/https-redirect.ts'
export { retryAfterHeaders, withRetryAfter } from './request/limits/retry-after.ts'

// Reading and changing messages
export {
  HttpHeaders,
  NO_HEADERS,
  encodeHeaderValue,
  headerReader,
  maySetHeader,
  type HeadersInput,
  type ReadonlyHeaders,
} from './http/headers.ts'
export {
  dropCookies,
  dropParameter,
  removeOtherSpellings,
  replaceReceivedHeaders,
} from './request/phases/header-edits.ts'
export { privateCookie } from './request/private-cookies.ts'
export { IDENTITY_FIELDS, isLoop } from './request/forward/rewrite-request.ts'
export { VIA } from './http/hop-by-hop.ts'
export { grpcStatusHeaders, isGrpcType } from './http/grpc.ts'
export { grpcWebCallOf, isRpc, type GrpcWebCall } from './http/rpc-clients.ts'
export { httpDate } from './http/http-date.ts'
export {
  HEADER_VALUE_CHARS_MAX,
  UNUSABLE_SECRET,
  compileValue,
  variableValue,
  type Value,
} from './request/phases/template-value.ts'
export { boundedBody } from './request/phases/body-filters.ts'
export { bodyRules, type BodyRules } from './request/phases/body-rules.ts'
export { isSignedForTarget } from './request/phases/signed-request.ts'
export { Preparation, whenReady, type Awaitable } from './request/phases/preparation.ts'
export { FairQueue } from './request/scheduling/fair-queue.ts'
export { callerOf } from './request/scheduling/scheduler.ts'
export { attachGuarded } from './request/phases/guarded-plugin.ts'
export { assignRequestId } from './request/request-id.ts'
export { allowedUpgrade } from './request/rewrite.ts'
export { withAddress } from './request/target-address.ts'
export { namesAddresses } from './request/forward/translate-addresses.ts'

// Callers, credentials and Secrets
export type { Consumer } from './callers/consumers/consumer.ts'
export { Consumers, type HmacSecret, type KnownKey } from './callers/consumers/consumers.ts'
export { isStricterFor, mayCall, type Entitlements } from './callers/consumers/grants.ts'
export { Identity, validityFor, type Validity } from './callers/consumers/identity.ts'
export { Referers } from './callers/consumers/referers.ts'
export { removeForged } from './request/identity-fields.ts'
export { refuseAmbiguousPath } from './request/ambiguous-path.ts'
export { RequestSecrets, secretsOf } from './callers/secrets/request-secrets.ts'
export { Authorities, clientFactsOf } from './downstream/tls/authorities.ts'
export type { AffinityMemory } from './base/affinity-key.ts'
export { catalog } from '#shared/plugins/catalog.ts'

// Counters, limits and quotas
export type { CounterMemory } from './callers/limits/counter-memory.ts'
export { Counters, PAGE_FULL } from './callers/limits/counters.ts'
export type { StoreCharge } from './callers/limits/limit-store.ts'
export type { Rule } from './callers/limits/rules.ts'
export { StoreKey } from './callers/limits/store-key.ts'
export type { QuotaOwner } from './callers/quotas/usage-book.ts'
export { countByGroups, hashGroup } from './request/limits/client-groups.ts'
export { networkText, type CompiledLimit } from './request/limits/compiled-limit.ts'
export { placeOf } from './request/limits/limit-namespace.ts'
export { MergedLimits } from './request/limits/merged-limits.ts'
export { fitsUnit, isFor } from './request/limits/limit-scope.ts'
export { rateLimit } from './request/limits/rate-limit.ts'
