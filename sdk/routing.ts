// Routes, upstreams and forwarding. For plugins that choose the target of a request, or respond in its place.

// Routes
export { CurrentTable } from '#gateway/base/current-table.ts'
export type { CompiledRoute } from '#shared/routing/types.ts'
export type { Definition } from '#shared/definitions/kinds.ts'
export { withRules } from '#shared/plugins/sections.ts'
export { effectsOf } from '#gateway/request/context.ts'
export { parseHost } from '#shared/routing/match/hosts.ts'
export { takesAs } from '#shared/routing/match/match.ts'
export { isOdd, mostLenient, normalPath } from '#shared/routing/match/normal-path.ts'

// Upstreams
export type { CompiledUpstream } from '#shared/routing/types.ts'
export { namedUpstream } from '#gateway/request/phases/plugin.ts'
export { definitionKey } from '#shared/changes.ts'
export { tcpTargetAt } from '#shared/routing/compile/tcp-targets.ts'
export type {
  AttemptTarget,
  ChosenAddress,
  FinalRequest,
  TargetCredential,
} from '#gateway/request/context.ts'
export { withAddress } from '#gateway/request/target-address.ts'
export type { AffinityMemory } from '#gateway/base/affinity-key.ts'
export { isLoop } from '#gateway/request/forward/rewrite-request.ts'
export { allowedUpgrade } from '#gateway/request/rewrite.ts'

// Responding in place of the target
export type { ResponseWriter } from '#gateway/request/phases/response-writer.ts'
export { copyError, type Fetching, type Forwarder } from '#gateway/request/context.ts'
export type { ResponseHandler } from '#gateway/http/reply.ts'
export { effectiveStatus } from '#gateway/request/outcome.ts'
export { attachGuarded } from '#gateway/request/phases/guarded-plugin.ts'
export type { CutOff, ExchangeHandler } from '#gateway/http/exchange.ts'
export type { FetchedHead, FetchHandler } from '#gateway/request/fetch-handler.ts'
export { refusedResponse } from '#gateway/request/forward/filtered-response.ts'
export { IDENTITY_FIELDS } from '#gateway/request/forward/rewrite-request.ts'
export { namesAddresses } from '#gateway/request/forward/translate-addresses.ts'
export { replyFor } from '#gateway/request/forward/upstream-replies.ts'
