// @internal For built-in plugins. It may change in any release.
// Routes, upstreams and forwarding. For plugins that choose the target of a request, or respond in its place.

// Routes
export { CurrentTable } from '#gateway/base/current-table.ts'
export type { CompiledRoute } from '#shared/routing/types.ts'
export type { Definition } from '#shared/definitions/kinds.ts'
export { getPluginEffects } from '#gateway/request/context.ts'
export { parseHost } from '#shared/routing/match/hosts.ts'
export { matchesLeniently } from '#shared/routing/match/match.ts'
export { isAmbiguousPath, toLenientPath, normalPath } from '#shared/routing/match/normal-path.ts'

// Upstreams
export type { CompiledUpstream } from '#shared/routing/types.ts'
export { upstreamsOfPlugins } from '#shared/routing/compile/plugin-rules.ts'
export { upstreamFor } from '#gateway/request/context.ts'
export { definitionKey } from '#shared/definitions/changes.ts'
export type {
  AttemptTarget,
  ChosenAddress,
  FinalRequest,
  TargetCredential,
} from '#gateway/request/context.ts'
export { withAddress } from '#gateway/request/target-address.ts'
export { isLoop } from '#gateway/request/forward/rewrite-request.ts'
export { allowedUpgrade } from '#gateway/request/rewrite.ts'

// Responding in place of the target
export type { ResponseWriter } from '#gateway/request/phases/response-writer.ts'
export { copyError, type PendingFetch, type Forwarder } from '#gateway/request/context.ts'
export type { ResponseHandler } from '#gateway/http/reply.ts'
export { effectiveStatus } from '#gateway/request/outcome.ts'
export { attachGuarded } from '#gateway/request/phases/guarded-plugin.ts'
export type { CutOff, ExchangeHandler } from '#gateway/http/exchange.ts'
export type { FetchedHead, FetchHandler } from '#gateway/request/fetch-handler.ts'
export { containsAddresses } from '#gateway/request/forward/translate-addresses.ts'
export { upstreamErrorReply } from '#gateway/request/forward/upstream-replies.ts'
